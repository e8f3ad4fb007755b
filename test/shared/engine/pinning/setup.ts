import { afterAll, beforeAll, beforeEach } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import type { Engine, EngineCall } from '#shared/engine/types.ts'
import type { JsonObject } from '#shared/json.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import {
  callFor,
  createWorld,
  type PushedImage,
  patched,
  policyText,
  requestFor,
  said,
  type World,
} from '#test/fakes/world.ts'

export let world: World
export let signed: PushedImage
export let model: PushedImage
export let unsigned: PushedImage

let pushes = 0
/** A number that no other image or build has. */
export const nextNumber = () => ++pushes

/** Registers the hooks that set the exported variables. Each test file calls it once. */
export function useSignedImages(): void {
  useHeldTimers()
  beforeAll(async () => {
    world = await createWorld()
    signed = await world.push('shop/signed', ['release'])
    model = await world.push('shop/model', ['release'])
    unsigned = await world.push('shop/unsigned', [])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())
}

export const UNSIGNED = 'every image must be signed'

export const VOLUMES =
  'object.spec.?volumes.orValue([]).filter(v, has(v.image)).map(v, v.image.reference)'

/** A policy about Pods and, by autogen, their controllers, unless it names another resource. */
export function policy({
  name = 'signed',
  spec = '',
  group = '',
  resource = 'pods',
  extractor = '',
} = {}) {
  const list = extractor ? 'images.?containers.orValue([]) + images.own' : 'images.containers'
  return policyText(world.keys, {
    name,
    spec: extractor ? `${spec}\n  images: [{name: own, expression: "${extractor}"}]` : spec,
    validations: `    - {expression: "(${list}).all(i, verifyImageSignatures(i, [attestors.release]) > 0)", message: ${UNSIGNED}}`,
  }).replace(
    /- \{apiGroups.*\}/,
    `- {apiGroups: ["${group}"], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [${resource}]}`,
  )
}

const API_VERSIONS = { Pod: 'v1', Deployment: 'apps/v1', ReplicaSet: 'apps/v1', Job: 'batch/v1' }
export const metadata = { name: 'web', namespace: 'shop' }

export function workload(
  kind: keyof typeof API_VERSIONS,
  image: string,
  { volumes, ...more }: { volumes?: Record<string, string>; replicas?: number } = {},
): JsonObject {
  const spec = {
    containers: [{ name: 'app', image }],
    ...(volumes && {
      volumes: Object.entries(volumes).map(([name, reference]) => ({ name, image: { reference } })),
    }),
  }
  const own = kind === 'Pod' ? spec : { template: { spec }, ...more }
  return { apiVersion: API_VERSIONS[kind], kind, metadata, spec: own }
}

/**
 * Takes an object through both phases, with one webhook for each list of policy names. `by` is the
 * request's field manager.
 */
export async function write(
  engine: Engine,
  sent: JsonObject,
  oldObject: JsonObject | null = null,
  {
    webhooks = [[]],
    by,
    ...call
  }: Partial<EngineCall> & { webhooks?: string[][]; by?: string } = {},
) {
  const operation = oldObject === null ? 'CREATE' : 'UPDATE'
  const calls = webhooks.map((policies) => callFor({ ...call, policies }))
  const request = (object: JsonObject) => ({
    ...requestFor(object, { operation, oldObject }),
    ...(by && { options: { fieldManager: by } }),
  })
  let stored = sent
  const warnings: string[] = []
  for (const each of calls) {
    const mutated = await engine.mutate(request(stored), each)
    stored = patched(stored, mutated)
    warnings.push(...mutated.warnings)
  }
  const before = world.registry.requests.length
  const validated = await Promise.all(calls.map((each) => engine.validate(request(stored), each)))
  return {
    stored,
    spec: stored.spec,
    said: [...new Set(validated.map(said))].join(' | '),
    warnings: [...warnings, ...validated.flatMap((each) => each.warnings)],
    askedByValidate: world.registry.requests.length - before,
  }
}

/** Pushes another image under the tag, and returns its digest. */
export async function moveTag({ target }: PushedImage): Promise<string> {
  return (await pushImage(target, { text: `build ${nextNumber()}`, tag: '1.0' })).digest
}

/** Pushes another signed image under the tag. */
export async function releaseAgain(image: PushedImage): Promise<PushedImage> {
  const { target, reference, tagged } = image
  const descriptor = await pushImage(target, { text: `build ${nextNumber()}`, tag: '1.0' })
  await signImage(target, { descriptor, reference }, [world.signers.release], 'tag')
  const { digest } = descriptor
  return { ...image, descriptor, digest, pinned: `${tagged}@${digest}` }
}
