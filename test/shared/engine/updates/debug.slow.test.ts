import { describe, expect, test } from 'vitest'
import type { EngineCall } from '#shared/engine/types.ts'
import { objectAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { callFor, patched, policyText, requestFor, type World } from '#test/fakes/world.ts'
import {
  exception,
  labelled,
  objectOf,
  other,
  signed,
  unsigned,
  useSignedImages,
  world,
} from './setup.ts'

useSignedImages()

const SIGNED = 'verifyImageSignatures(i, [attestors.release]) > 0'
const NOT_REQUIRED = '  validationConfigurations: {required: false}'

const policy = (expression?: string, spec = '', name = 'signed') =>
  policyText(world.keys, {
    name,
    spec,
    ...(expression && { validations: `    - expression: ${JSON.stringify(expression)}` }),
  })

function withSpec(pod: JsonObject, members: JsonObject): JsonObject {
  return { ...pod, spec: { ...objectAt(pod, 'spec'), ...members } }
}

/** A Pod that runs an unsigned image in each kind of container, and in a volume. */
const running = () =>
  objectOf(
    'Pod',
    { app: unsigned.tagged },
    {
      spec: {
        initContainers: [{ name: 'init', image: unsigned.pinned }],
        ephemeralContainers: [{ name: 'earlier', image: unsigned.pinned }],
        volumes: [{ name: 'data', image: { reference: unsigned.pinned } }],
      },
    },
  )

interface Options {
  policies?: string[]
  old?: JsonObject
  /** What else the request changes. */
  change?: (pod: JsonObject) => JsonObject
  subResource?: string
  call?: Partial<EngineCall>
  engine?: Parameters<World['engine']>[1]
}

/** Both phases of `kubectl debug`. */
async function debug(image: string, options: Options = {}) {
  const { old = running(), change = (pod) => pod, subResource = 'ephemeralcontainers' } = options
  const engine = await world.engine(options.policies ?? [policy()], options.engine)
  const earlier = objectAt(old, 'spec').ephemeralContainers ?? []
  const sent = change(
    withSpec(old, { ephemeralContainers: [earlier, { name: 'new', image }].flat() }),
  )
  const request = (object: JsonObject) => ({
    ...requestFor(object, { operation: 'UPDATE', oldObject: old }),
    ...(subResource && { subResource }),
  })
  const call = { ...callFor(), ...options.call }
  const mutated = await engine.mutate(request(sent), call)
  const { allowed } = await engine.validate(request(patched(sent, mutated)), call)
  return { allowed, pinned: mutated.patch.map(({ path }) => path) }
}

const VOLUMES = `  images:
    - name: volumes
      expression: object.spec.?volumes.orValue([]).map(v, v.image.reference)`
const OWN_LIST = `  images:
    - name: own
      expression: (object.spec.containers + object.spec.ephemeralContainers).map(c, c.image).distinct()`
const EVERY_LIST = `images.map(name, images[name]).flatten().all(i, ${SIGNED})`
const STALE = { selector: '', hasOtherSelectors: false }

describe.each<[string, () => Options]>([
  ['a policy about all containers', () => ({})],
  ['onMissing: deny', () => ({ engine: { outcomes: { onMissing: 'deny', lifetimeMs: 120_000 } } })],
  ['pin: pods', () => ({ call: { pin: 'pods' } })],
  ['audit mode, which keeps tags', () => ({ call: { pin: 'nothing' } })],
  ['a stale webhook', () => ({ call: { policies: ['renamed'], stale: STALE } })],
  ['an extractor of volumes', () => ({ policies: [policy(EVERY_LIST, VOLUMES)] })],
  [
    'an extractor of containers',
    () => ({ policies: [policy(`images.own.all(i, ${SIGNED})`, `${OWN_LIST}\n${NOT_REQUIRED}`)] }),
  ],
  [
    'a policy that relies on the evidence of another',
    () => ({ policies: [policy(), policy('true', '', 'relying')] }),
  ],
  [
    'such a policy that needs all images',
    () => ({ policies: [policy(), policy('size(images.containers) == 1', '', 'relying')] }),
  ],
  [
    'an exception for another image',
    () => ({ policies: [policy(), exception('true', [other.tagged])] }),
  ],
  [
    'the metadata that the API server writes',
    () => ({
      change: (pod) => ({
        ...pod,
        metadata: { ...objectAt(pod, 'metadata'), generation: 2, managedFields: [{}] },
      }),
    }),
  ],
])('with %s', (_, options) => {
  test('a signed container is added, and nobody asks about the running images', async () => {
    expect((await debug(signed.tagged, options())).allowed).toBe(true)
    expect(world.registry.requests.filter(({ url }) => url.includes('unsigned'))).toEqual([])
  })

  test('an unsigned container is denied, although the Pod runs that image', async () => {
    expect((await debug(unsigned.tagged, options())).allowed).toBe(false)
    expect((await debug(unsigned.pinned, options())).allowed).toBe(false)
  })
})

test('only the added container is pinned, also if another has its tag', async () => {
  const old = objectOf('Pod', { app: signed.tagged })
  expect(await debug(signed.tagged, { old })).toEqual({
    allowed: true,
    pinned: ['/spec/ephemeralContainers/0/image'],
  })
})

test('the added container needs a digest', async () => {
  const policies = [policy(undefined, '  validationConfigurations: {mutateDigest: false}')]
  expect((await debug(signed.tagged, { policies })).allowed).toBe(false)
  expect((await debug(signed.pinned, { policies })).allowed).toBe(true)
})

test('`required` denies an added container that no policy verifies', async () => {
  const policies = [policy(`images.containers.all(i, ${SIGNED})`)]
  expect((await debug(signed.pinned, { policies })).allowed).toBe(false)
})

test('an exception covers the added container', async () => {
  const policies = [policy(), exception('true', [unsigned.tagged])]
  const old = objectOf('Pod', { app: `${world.registry.host}/gone:1` })
  expect((await debug(unsigned.tagged, { policies, old })).allowed).toBe(true)
})

test('while the registry is down, only an image that no policy covers is added', async () => {
  const policies = [
    policy(undefined, `  matchImageReferences: [{glob: "${world.registry.host}/*"}]`),
  ]
  world.registry.failures.add({ kind: 'status', status: 503 })
  expect((await debug('tools.example/shell:1', { policies })).allowed).toBe(true)
  expect((await debug(signed.pinned, { policies })).allowed).toBe(false)
})

test.each<[string, () => Options]>([
  ['changes a label', () => ({ change: labelled })],
  [
    'changes another field',
    () => ({ change: (pod) => withSpec(pod, { activeDeadlineSeconds: 5 }) }),
  ],
  [
    'changes the image of a container',
    () => ({
      change: (pod) => withSpec(pod, { containers: [{ name: 'app', image: other.pinned }] }),
    }),
  ],
  [
    'changes an earlier ephemeral container',
    () => ({
      change: (pod) =>
        withSpec(pod, {
          ephemeralContainers: [
            { name: 'earlier', image: unsigned.pinned, command: ['sh'] },
            { name: 'new', image: signed.pinned },
          ],
        }),
    }),
  ],
  ['is an update of the Pod itself', () => ({ subResource: '' })],
])('a request that also %s is evaluated with all images', async (_, options) => {
  expect((await debug(signed.pinned, options())).allowed).toBe(false)
})

test.each([
  [
    'a condition on the running images',
    `!images.containers.exists(i, i.contains('shop')) || images.ephemeralContainers.all(i, ${SIGNED})`,
    false,
  ],
  ['a limit on the number of containers', 'size(images.ephemeralContainers) < 2', false],
  [
    'a rule that allows the running images',
    'images.ephemeralContainers.all(i, i in images.initContainers)',
    true,
  ],
  ['a rule that reads the Pod', `object.spec.containers[0].name == 'app'`, true],
  [
    'a verification of what it reads from the Pod',
    `object.spec.initContainers.map(c, c.image).all(i, ${SIGNED})`,
    false,
  ],
])('a policy with %s still sees the whole Pod', async (_, expression, allowed) => {
  const policies = [policy(expression, NOT_REQUIRED)]
  expect((await debug(unsigned.pinned, { policies })).allowed).toBe(allowed)
})

test.each(['vpol', 'ivpol'] as const)(
  'a ValidatingPolicy sees the whole Pod on a stale route of %s',
  async (scope) => {
    const validating = JSON.stringify({
      apiVersion: 'policies.kyverno.io/v1',
      kind: 'ValidatingPolicy',
      metadata: { name: 'no-init' },
      spec: {
        matchConstraints: {
          resourceRules: [
            {
              apiGroups: [''],
              apiVersions: ['v1'],
              operations: ['UPDATE'],
              resources: ['pods/ephemeralcontainers'],
            },
          ],
        },
        validations: [{ expression: '!has(object.spec.initContainers)' }],
      },
    })
    const options = { policies: [policy(), validating], call: { scope, stale: STALE } }
    expect((await debug(signed.pinned, options)).allowed).toBe(false)
    const old = objectOf('Pod', { app: unsigned.pinned })
    expect((await debug(signed.pinned, { ...options, old })).allowed).toBe(true)
  },
)
