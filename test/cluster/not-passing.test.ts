import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findController } from '#shared/admission/owner.ts'
import { IS_OWNED_WITH_TAG } from '#shared/tools/webhook/verified-list/conditions.ts'
import { findMaxItems } from '#shared/tools/webhook/verified-list/passing/items.ts'
import { Random } from '#test/generator/random.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { SEED, scale } from '#test/runner/random.ts'
import { DIGEST } from '#test/shared/tools/webhook/verified-list/filter-setup.ts'
import {
  exception,
  named,
  rule,
} from '#test/shared/tools/webhook/verified-list/passing/documents.ts'
import { POLICY } from '#test/shared/tools/webhook/verified-list/twin-fixtures.ts'
import { createContainer } from './parts/generated-pods.ts'
import type { KubeObject } from './parts/objects.ts'
import {
  COPIED,
  drawLooseSamples,
  LOOSE_PODS,
  NO_AFFINITY,
  NOT_COPIED,
} from './parts/passing/loose.ts'
import { BINDING, type Hook, observe, planSample, type Verdict } from './parts/passing/observer.ts'
import { drawObject, drawPatch, getCollection, OWNERS } from './parts/passing/requests.ts'
import {
  listLibrarySamples,
  migrate,
  migratePodSecurity,
  NAMESPACE,
  OWN_SAMPLES,
  readKyvernoLibrary,
  type Sample,
} from './parts/passing/samples.ts'
import { type Server, startServer } from './parts/passing/server.ts'
import { MISSING } from './parts/programs.ts'
import { Workspace } from './parts/workspace.ts'

const CASES = process.env.COUNTERSIGN_CASES ?? ''
const PODS = `/api/v1/namespaces/${NAMESPACE}/pods?dryRun=All`

let server: Server

/** Plans each sample by itself, and says how many of the policies on Pods have the condition. */
async function planAll(title: string, samples: readonly Sample[]) {
  const plans = []
  for (const sample of samples) plans.push(await planSample(sample))
  const hooks = plans.flatMap((plan) => plan.hooks)
  const left = plans.flatMap(({ obstacles }) => obstacles.map(({ policy }) => policy.name))
  const qualified = hooks.flatMap(({ list }) => list.members.filter(({ cause }) => !cause)).length
  process.stderr.write(`${title}: ${qualified} policies qualify, and ${left.length} do not\n`)
  return { hooks, left, qualified }
}

/** Creates, changes and deletes seeded objects, and returns what became of each request. */
async function play(hooks: readonly Hook[], objects: number, pods: readonly KubeObject[] = []) {
  const send = await observe(server, hooks)
  const random = new Random(SEED)
  const verdicts: Verdict[] = []
  for (let count = 0; count < objects; count++) {
    const drawn = drawObject(random, pods)
    const created = await send('POST', getCollection(drawn), drawn)
    // Some Pods of Kyverno's tests are not valid.
    if (created.code !== 201) continue
    verdicts.push(...created.verdicts)
    const stored: KubeObject = JSON.parse(created.text)
    const at = `${getCollection(drawn)}/${stored.metadata.name}`
    for (const patch of [1, 2, 3].map(() => drawPatch(random, stored)))
      verdicts.push(...(await send('PATCH', `${at}?dryRun=All`, patch)).verdicts)
    verdicts.push(...(await send('DELETE', `${at}?propagationPolicy=Background`)).verdicts)
    verdicts.push(...(await send('PATCH', at, { metadata: { finalizers: null } })).verdicts)
  }
  return verdicts
}

/** An update may go to the functions although they admit it. A creation of an owned object may not. */
function findFault({ fate, isAdmitted, isForetold, request }: Verdict): string | undefined {
  if (fate === 'skipped' && !isAdmitted) return 'skipped, and the functions deny'
  if (fate === 'refused' && isAdmitted) return 'refused, and the functions admit'
  if (request.operation !== 'CREATE') return undefined
  if (isForetold !== (fate === 'skipped')) return `${fate}, and an audit foretells otherwise`
  if (findController(request.object))
    return fate === 'sent' && isAdmitted ? 'sent in vain' : undefined
  return fate === 'sent' ? undefined : `${fate} without a controller`
}

function expectAgreement(verdicts: readonly Verdict[], ...required: string[]): void {
  const counts = new Map<string, number>()
  for (const { request, fate, isAdmitted } of verdicts) {
    const key = `${request.operation} ${fate} ${isAdmitted ? 'admitted' : 'denied'}`
    counts.set(key, (counts.get(key) ?? 0) + 1)
  }
  const summary = [...counts].map(([key, count]) => `${key} ${count}`).sort()
  process.stderr.write(`${verdicts.length} verdicts: ${summary.join(', ')}\n`)
  const faults = verdicts.flatMap((each) => {
    const { operation, object, oldObject } = each.request
    const fault = findFault(each)
    return fault
      ? `${each.policies}: ${operation} ${fault}: ${JSON.stringify({ object, oldObject }, (key, value) => (key === 'managedFields' ? undefined : value))}`
      : []
  })
  expect(faults.slice(0, 5)).toEqual([])
  expect([...counts.keys()]).toEqual(expect.arrayContaining(required))
}

const bothWays = (operation: string) => [
  `${operation} skipped admitted`,
  `${operation} sent denied`,
]

function createPod(metadata: object = {}, containers = [createContainer('app')]): object {
  const securityContext = { runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } }
  return {
    metadata: { name: 'legacy', ownerReferences: OWNERS, ...metadata },
    spec: { containers, securityContext },
  }
}

// The match condition `not-passing` lets the API server admit what passes the ValidatingPolicies.
describe.skipIf(MISSING.length > 0)('the API server and the functions agree', () => {
  let workspace: Workspace
  beforeAll(async () => {
    workspace = new Workspace()
    server = await startServer(workspace)
  })
  afterAll(() => workspace.close())

  test('on seeded requests under our samples', async () => {
    const { hooks } = await planAll('our samples', OWN_SAMPLES)
    const verdicts = await play(hooks, scale(16))
    expectAgreement(verdicts, ...['CREATE', 'UPDATE', 'DELETE'].flatMap(bothWays))
  })

  test(
    'on seeded requests under our samples, libraries and migrated rules',
    FULL_ONLY,
    async () => {
      const library = listLibrarySamples(['restricted', 'good-practices'])
      const migrated = await migrate(path.join(import.meta.dirname, 'parts/cluster-policies.yaml'))
      const alone = await planAll('our policies', [...OWN_SAMPLES, ...library, migrated])
      // This policy reads the object of a deletion, so only its deletions go to the functions.
      expect(alone.left).toEqual(['deleted'])
      const together = await planAll('the same in shared webhooks', [
        OWN_SAMPLES.flat(),
        library.flat(),
      ])
      const shared = together.hooks.filter(({ list }) => list.policies.length > 1)
      expect(shared.length).toBeGreaterThan(1)
      const verdicts = await play([...alone.hooks, ...shared], scale(16))
      expectAgreement(verdicts, ...['CREATE', 'UPDATE', 'DELETE'].flatMap(bothWays))
    },
  )

  test('on seeded requests under loosely typed expressions', FULL_ONLY, async () => {
    const toSamples = (prefix: string, expressions: readonly string[]) =>
      expressions.map((each, at) => [rule(each, {}, `${prefix}-${at}`)])
    const copied = await planAll('loose policies', [
      ...toSamples('copied', COPIED),
      [rule('variables.a', named('variables', NO_AFFINITY), 'variable')],
      [rule('false', named('matchConditions', NO_AFFINITY), 'condition')],
      [rule('false', {}, 'exempt'), exception(NO_AFFINITY, {}, 'exempt')],
    ])
    const others = await planAll('loose policies that differ', toSamples('left', NOT_COPIED))
    const drawn = await planAll('drawn policies', drawLooseSamples(new Random(SEED), scale(30)))
    const hooks = [copied, others, drawn]
      .flatMap((each) => each.hooks)
      .filter(({ list }) => list.members.every(({ cause }) => !cause))
    expectAgreement(await play(hooks, scale(10), LOOSE_PODS), ...bothWays('CREATE'))
    expect([copied.left, others.qualified]).toEqual([[], 0])
  })

  test("on a policy's own match condition that compares a struct with a string", async () => {
    const { hooks } = await planSample([rule('false', named('matchConditions', NO_AFFINITY))])
    const own = hooks.map((hook) => {
      const condition = hook.webhook.matchConditions!.find(({ name }) => name === 'autogen-a')!
      return { ...hook, condition }
    })
    const send = await observe(server, own)
    const outcomes = []
    for (const { spec } of LOOSE_PODS) {
      const { verdicts } = await send('POST', PODS, { metadata: { name: 'web' }, spec })
      outcomes.push(...verdicts.map(({ fate, isAdmitted }) => [fate, isAdmitted]))
    }
    expect(outcomes).toEqual([
      ['sent', false],
      ['skipped', true],
      ['skipped', true],
    ])
  })

  test('on pinned names, under a ban of latest and in the twin of a block', async () => {
    const ban = rule("object.spec.containers.all(c, !c.image.endsWith(':latest'))", {}, 'ban')
    const { hooks } = await planSample([POLICY, ban])
    const condition = { name: 'for-twin', expression: IS_OWNED_WITH_TAG }
    const send = await observe(server, [...hooks, ...hooks.map((hook) => ({ ...hook, condition }))])
    const fates = []
    for (const image of [`app:1${DIGEST}`, `app:latest${DIGEST}`, `app${DIGEST}`, 'app:1']) {
      const pod = createPod({}, [{ ...createContainer('app'), image }])
      fates.push((await send('POST', PODS, pod)).verdicts.map(({ fate }) => fate).join())
    }
    expect(fates).toEqual(['skipped,skipped', 'sent,skipped', 'skipped,skipped', 'skipped,sent'])
  })

  // CI counts a skipped test as a failure, and says by itself that it has no public cases.
  if (CASES !== '')
    test("on seeded requests under Kyverno's library", FULL_ONLY, async () => {
      const { validating, migrated, pods } = await readKyvernoLibrary(CASES)
      const written = await planAll("Kyverno's ValidatingPolicies", validating)
      const translated = await planAll("Kyverno's migrated rules", migrated)
      for (const { qualified, left } of [written, translated])
        expect(qualified).toBeGreaterThan(4 * left.length)
      const verdicts = await play([...written.hooks, ...translated.hooks], scale(8), pods)
      expectAgreement(verdicts, ...['CREATE', 'UPDATE'].flatMap(bothWays))
    })

  test('on an ended exception with a backdated timestamp, and without the binding', async () => {
    const until = (expiresAt: string) =>
      planSample([rule('false'), exception("object.metadata.name == 'legacy'", { expiresAt })])
    const plans = [await until('2021-01-01T00:00:00Z'), await until('2099-01-01T00:00:00Z')]
    const send = await observe(
      server,
      plans.flatMap(({ hooks }) => hooks),
    )
    const pod = createPod({ creationTimestamp: '2020-06-01T09:00:00Z' })
    const listFates = async () => (await send('POST', PODS, pod)).verdicts.map(({ fate }) => fate)
    expect(await listFates()).toEqual(['sent', 'skipped'])
    await server.plane.send('DELETE', BINDING)
    await expect.poll(listFates).toEqual(['sent', 'sent'])
  })

  test('on a new and an existing violation of migrated Pod Security', async () => {
    const { hooks } = await planAll('Pod Security', [await migratePodSecurity()])
    const send = await observe(server, hooks)
    const decide = async (...request: Parameters<typeof send>) =>
      (await send(...request)).verdicts.map(({ fate, isAdmitted }) => [fate, isAdmitted])
    const ports = [{ containerPort: 80, hostPort: 80 }]
    const violator = createPod({ name: 'on-node' }, [{ ...createContainer('app'), ports }])
    const stored = `/api/v1/namespaces/${NAMESPACE}/pods`
    expect(await decide('POST', PODS, createPod())).toEqual([['skipped', true]])
    // The observer admits everything, so this Pod is stored.
    expect(await decide('POST', stored, violator)).toEqual([['sent', false]])
    const labelled = { metadata: { labels: { team: 'shop' } } }
    expect(await decide('PATCH', `${stored}/on-node`, labelled)).toEqual([['skipped', true]])
  })

  test('on a Pod of 200 containers, and on the largest that is evaluated', FULL_ONLY, async () => {
    const pairs =
      'object.spec.containers.all(a, object.spec.containers.exists_one(b, a.name == b.name))'
    const restricted = listLibrarySamples(['restricted'])
    const { hooks } = await planAll('costly policies', [[rule(pairs)], restricted.flat()])
    const send = await observe(server, hooks)
    const create = async (count: number) => {
      const containers = Array.from({ length: count }, (_, at) => createContainer(`app-${at}`))
      const { verdicts } = await send('POST', PODS, createPod({}, containers))
      expect(verdicts.map(({ isAdmitted }) => isAdmitted)).toEqual(hooks.map(() => true))
      return verdicts.map(({ fate }) => fate)
    }
    // The first policy compares each container with each, which costs too much for so many.
    expect(await create(200)).toEqual(hooks.map((_, at) => (at === 0 ? 'sent' : 'skipped')))
    const largest = findMaxItems(hooks[0]!.list.members.map(({ copy }) => copy))
    expect((await create(largest))[0]).toBe('skipped')
    expect((await create(largest + 1))[0]).toBe('sent')
  })
})
