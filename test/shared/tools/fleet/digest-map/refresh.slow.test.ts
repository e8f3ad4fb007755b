import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { objectAt, stringsAt } from '#shared/json/fields.ts'
import type { JsonObject } from '#shared/json.ts'
import { readForecast } from '#shared/tools/fleet/verified-list/recorded-forecast.ts'
import { FORECAST_ANNOTATION, readList } from '#shared/tools/fleet/verified-list/role.ts'
import { formatMapRules, parseMap } from '#shared/tools/webhook/digest-map/format.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  type Files,
  load,
  passHours,
  ROLE,
  refuse,
  useWorld,
  world,
} from '../verified-list/refresh-setup.ts'
import {
  fail,
  MAP,
  pod,
  push,
  pushIndex,
  revoke,
  rewritingNatively,
  spec,
  startWithMap,
  toReference,
  WITH_TAGS,
  workload,
} from './refresh-setup.ts'

useWorld()

// Both tags have moved from `old` to `new`.
beforeAll(async () => {
  for (const image of ['web:1@bad', 'web:1@old', 'db:1@old', 'db:2@next']) await push(image)
})
beforeEach(async () => {
  await Promise.all(['web:1@new', 'db:1@new'].map(push))
})

/** Picks the rows whose names match for the default run. */
const named =
  (main: RegExp) =>
  ([name]: readonly [string, ...unknown[]]) =>
    main.test(name)

const deployment = (name: string, of: JsonObject, more = {}) => [
  workload(`Deployment/${name}`, '', of, more),
  workload(`ReplicaSet/${name}-a`, `Deployment/${name}`, of, more),
]

const web = (running: string, options = {}) => [
  ...deployment('web', spec('web:1')),
  pod('ReplicaSet/web-a', spec(running), options),
]

/** A Pod from before Countersign, whose node reports this build. */
function oldPod(image: string) {
  const containerStatuses = [{ name: 'c0', imageID: toReference(image).replace(':1@', '@') }]
  return web('web:1', { annotations: {}, status: { phase: 'Running', containerStatuses } })
}

const exception = (more: object) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'vendor', namespace: 'shop' },
  spec: { policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }], ...more },
})

describe('a refresh maps', () => {
  type Row = [string, () => JsonObject[], string[], (() => Files)?]
  testVariants<Row>(
    [
      [
        "what a ReplicaSet's newest Pod runs",
        () => [...web('web:1@old', { hour: 2 }), pod('ReplicaSet/web-a', spec('web:1@new'))],
        ['web-a web:1@old'],
      ],
      ["today's digest if that is not signed", () => web('web:1@bad'), ['web-a web:1@new']],
      ['the digest that a node reports', () => oldPod('web:1@old'), ['web-a web:1@old']],
      ["today's if the reported one is not signed", () => oldPod('web:1@bad'), ['web-a web:1@new']],
      [
        'both ReplicaSets of a rollout, and no older one',
        () => [
          ...web('web:1@old'),
          workload('ReplicaSet/web-b', 'Deployment/web', spec('db:1')),
          workload('ReplicaSet/web-c', 'Deployment/web', spec('web:1', 'db:1'), { replicas: 0 }),
        ],
        ['web-a web:1@old', 'web-b db:1@new'],
      ],
      [
        'the ReplicaSet that a Deployment without replicas would scale up',
        () => [
          ...deployment('web', spec('web:1'), { replicas: 0 }),
          workload('ReplicaSet/web-b', 'Deployment/web', spec('db:1'), { replicas: 0 }),
        ],
        ['web-a web:1@new'],
      ],
      [
        'each revision of a StatefulSet',
        () => [
          workload('StatefulSet/db', '', spec('db:1'), {}, { updateRevision: 'c' }),
          pod('StatefulSet/db', spec('web:1@old'), { revision: 'a', hour: 1 }),
          pod('StatefulSet/db', spec('db:1@old'), { revision: 'b', hour: 2 }),
          pod('StatefulSet/db', spec('db:1@old'), { revision: 'c', hour: 3 }),
        ],
        ['db/a web:1@old', 'db/b db:1@old', 'db/c db:1@old'],
        () => ({ cluster: { ...WITH_TAGS.cluster, pin: 'pods' } }),
      ],
      [
        'a DaemonSet without Pods, a Job and a CronJob that has not run',
        () =>
          ['DaemonSet/agent', 'Job/once', 'CronJob/night'].map((id) =>
            workload(id, '', spec('db:1')),
          ),
        ['agent db:1@new', 'night db:1@new', 'once db:1@new'],
      ],
      [
        'the tags of a CronJob and of all Jobs whose names add a date to its name',
        () => [
          workload('CronJob/night', '', spec('web:1')),
          workload('Job/night-20260301', '', spec('db:1')),
          workload('Job/night-20260302', '', spec('db:2')),
        ],
        ['night db:1@new', 'night db:2@next', 'night web:1@new'],
      ],
      [
        "the sidecar of a CronJob's finished Pod",
        () => [
          workload('CronJob/night', '', spec('web:1')),
          workload(
            'Job/night-29000000',
            'CronJob/night',
            spec('web:1'),
            {},
            { conditions: [{ type: 'Complete', status: 'True' }] },
          ),
          pod('Job/night-29000000', spec('web:1@old', 'db:1@old'), {
            status: { phase: 'Succeeded' },
          }),
        ],
        ['night db:1@new', 'night web:1@new'],
      ],
      [
        "the tags of an operator's Pods, with init containers, unless it writes the digests itself",
        () => [
          pod('App/a', {
            ...spec('web:1@old'),
            initContainers: [{ name: 'init', image: toReference('db:1@old') }],
          }),
          pod('App/b', spec('web:1@old'), { annotations: {} }),
        ],
        ['a db:1@old', 'a web:1@old'],
      ],
      [
        'the tags of a Pod that got its digests from the map',
        () => [
          pod('App/a', spec('web:1@old'), {
            annotations: { 'countersign.dev/digest-map': 'used x' },
          }),
        ],
        ['a web:1@old'],
      ],
      [
        'no owner whose UID is made up of odd text',
        () => ['a', 'b c', 'd\ne', 'é'].map((uid) => pod(`App/${uid}`, spec('web:1'))),
        ['a web:1@new'],
      ],
      [
        "an injector's new tag",
        () => [
          ...deployment('web', spec('web:1')),
          ...deployment('api', spec('web:1')),
          pod('ReplicaSet/web-a', spec('web:1@old', 'db:1@old')),
          pod('ReplicaSet/api-a', spec('web:1@new', 'db:2@next'), { hour: 2 }),
        ],
        ['api-a db:2@next', 'api-a web:1@new', 'web-a db:2@next', 'web-a web:1@old'],
      ],
      [
        'an image as a MutatingPolicy rewrites it',
        () => deployment('web', spec('other.test/web:1')),
        ['web-a web:1@new'],
        () => {
          const policy = rewriting('other.test', world.registry.host)
          return { documents: [{ ...policy, spec: { ...policy.spec, failurePolicy: 'Ignore' } }] }
        },
      ],
      [
        "an image as one of the cluster's own policies rewrites it",
        () => [...rewritingNatively(), ...deployment('web', spec('other.test/web:1'))],
        ['web-a web:1@new'],
      ],
      [
        'no uncovered, exempt or pinned image',
        () => deployment('web', spec('web:1', 'other.test/proxy:1', 'db:1', 'web:1@old')),
        ['web-a web:1@new'],
        () => ({ documents: [exception({ images: [`${world.registry.host}/db*`] })] }),
      ],
      [
        'nothing for a Pod that the policy does not match',
        () => [...web('web:1'), ...deployment('db', spec('db:1'))],
        ['db-a db:1@new'],
        () => ({
          spec: `  matchConditions: [{name: not-web, expression: "object.spec.containers.all(c, !c.image.contains('/web'))"}]`,
        }),
      ],
      [
        'no tag of a Pod that has an unsigned image or a deleted tag',
        () => [
          ...deployment('web', spec('db:1', 'web:1@bad')),
          ...deployment('db', spec('db:1', 'db:gone')),
        ],
        [],
      ],
    ],
    named(/newest|without replicas|revision|not run|a date|odd text|uncovered|not match/),
  )('%s', async (_, list, mapped, getFiles) => {
    const cluster = await startWithMap(list(), { ...WITH_TAGS, ...getFiles?.() })
    const { replacements } = await cluster.run()
    expect(replacements).toMatchObject({ status: 'refreshed', warnings: [], errors: [] })
    expect(cluster.listMapped()).toEqual(mapped)
    expect(replacements?.mappedTags).toBe(mapped.length)
  })

  test("the tag's index if a node reports the image of its platform", FULL_ONLY, async () => {
    await pushIndex('web:1@old')
    const cluster = await startWithMap(oldPod('web:1@old'))
    await cluster.run()
    expect(cluster.listMapped()).toEqual(['web-a web:1@index'])
  })

  test('an image volume that the policy covers', FULL_ONLY, async () => {
    const volumes = [{ name: 'data', image: { reference: toReference('db:1') } }]
    const expression =
      'object.spec.?volumes.orValue([]).filter(v, v.?image.reference.hasValue()).map(v, v.image.reference)'
    const files = {
      ...WITH_TAGS,
      spec: `  images: [{name: volumes, expression: "${expression}"}]\n  validationConfigurations: {required: false}`,
    }
    const cluster = await startWithMap(deployment('web', { ...spec('web:1'), volumes }), files)
    await cluster.run()
    expect(cluster.listMapped()).toEqual(['web-a db:1@new', 'web-a web:1@new'])
  })
})

const BOTH = ['night db:1@new', 'web-a web:1@old']

/** A Deployment that runs an old build and a CronJob, which were mapped two hours ago. */
async function startMapped(isSync = false) {
  const cluster = await startWithMap([
    ...web('web:1@old'),
    workload('CronJob/night', '', spec('db:1')),
  ])
  await cluster.run(WITH_TAGS, { isSync })
  expect(cluster.listMapped()).toEqual(BOTH)
  passHours(2)
  cluster.requests.length = 0
  return cluster
}

type Cluster = Awaited<ReturnType<typeof startMapped>>

const addJob = (it: Cluster) => it.add(workload('Job/once', '', spec('db:1')))
const removeCronJob = (it: Cluster) => it.objects.delete('/apis/batch/v1/cronjobs/night')
const answer = (it: Cluster, request: string, status: number) => {
  it.interfere = (each) => (each === request ? refuse(status) : undefined)
}

/** Somebody else changes a role just before the first write to it. */
function writeFirst(it: Cluster, path: string, change: () => void = () => undefined) {
  it.interfere = (request) => {
    if (request !== `PUT ${path}`) return undefined
    it.interfere = () => undefined
    change()
    it.put(path, it.objects.get(path) ?? {})
    return undefined
  }
}

test("a refresh lists today's digests beside those that run, and asks once for each tag", async () => {
  const cluster = await startWithMap([...web('web:1@old'), ...deployment('api', spec('web:1'))])
  await cluster.run()
  const names = cluster.getRules().flatMap((rule) => stringsAt(rule, 'resourceNames'))
  const expected = ['web:1@old', 'web:1@new'].map((each) => `shop 1=${toReference(each)} 0= 0=`)
  expect(names.toSorted()).toEqual(expected.toSorted())
  expect(cluster.listWrites()).toEqual([`PUT ${ROLE}`, `PUT ${MAP}`])
  const asked = world.registry.requests.filter(({ method }) => method !== 'PUT')
  expect(asked.filter(({ url }) => url.endsWith('/web/manifests/1'))).toHaveLength(1)
})

describe('two hours after a refresh', () => {
  type Row = [string, (cluster: Cluster) => unknown, string[], RegExp?]
  testVariants<Row>(
    [
      ['a tag that has moved is followed', () => push('db:1@next'), ['night db:1@next', BOTH[1]!]],
      ['unless the new build is not signed', () => push('db:1@bad'), [BOTH[1]!]],
      ['a deleted workload leaves', removeCronJob, [BOTH[1]!]],
      ['a revoked image leaves', () => revoke('db'), [BOTH[1]!]],
      [
        'a registry that is down keeps, and adds nothing',
        (it) => [fail(/\/v2\/db\//, 503), addJob(it)],
        BOTH,
        /1 entry could not be verified/,
      ],
      [
        'a new build that cannot be verified replaces nothing',
        async () => [await push('db:1@next'), fail(/\/v2\/db\/.*\.sig$/, 503)],
        BOTH,
        /1 entry could not be verified/,
      ],
      [
        'an entry that expires takes its tag along',
        () => [fail(/\/v2\/db\//, 503), passHours(22)],
        [BOTH[1]!],
      ],
      [
        'while the functions are down, a refresh only removes',
        (it) => [Object.assign(it, { isDown: true }), revoke('web'), addJob(it)],
        [BOTH[0]!],
        /the functions are down/,
      ],
      [
        'a listing that fails removes no owner, and still revokes',
        (it) => [answer(it, 'GET /api/v1/pods', 403), removeCronJob(it), revoke('web')],
        [BOTH[0]!],
        /were not listed/,
      ],
      [
        'a list that cannot be written keeps no revoked image in the map',
        (it) => [answer(it, `PUT ${ROLE}`, 422), revoke('web')],
        [BOTH[0]!],
        /refused/,
      ],
      [
        'a lost write of the list still revokes',
        (it) => [writeFirst(it, ROLE), revoke('web')],
        [BOTH[0]!],
      ],
      [
        'a lost write of the map adds nothing that the other refresh has revoked',
        (it) => [addJob(it), writeFirst(it, MAP, () => it.editRole({ rules: [] }))],
        [],
      ],
      [
        'what no refresh has written is removed',
        (it) => {
          const tag = {
            namespace: 'shop',
            owner: 'x',
            tag: 'a:1',
            digest: `sha256:${'0'.repeat(64)}`,
          }
          it.put(MAP, { ...it.objects.get(MAP), rules: formatMapRules([tag]) })
        },
        BOTH,
      ],
    ],
    named(/is down|are down|listing|lost write of the map/),
  )('%s', async (_, change, mapped, error) => {
    const cluster = await startMapped()
    await change(cluster)
    const { replacements } = await cluster.run()
    expect(replacements?.errors.join('\n')).toMatch(error ?? /^$/)
    expect(cluster.listMapped()).toEqual(mapped)
  })

  test('an unchanged map is not written, and a dry run and a check write nothing', async () => {
    const cluster = await startMapped()
    await cluster.run()
    addJob(cluster)
    const dry = await cluster.run(WITH_TAGS, { mode: 'dry-run' })
    const checked = await cluster.run(WITH_TAGS, { mode: 'check' })
    expect([dry, checked].map((each) => each.replacements?.mappedTags)).toEqual([3, 2])
    expect(cluster.listWrites()).toEqual([`PUT ${ROLE}`])
  })

  test('a refresh without time keeps the map, and the controller fills it', async () => {
    const cluster = await startMapped()
    addJob(cluster)
    const { replacements } = await cluster.run(WITH_TAGS, { limit: AbortSignal.abort() })
    expect(replacements).toMatchObject({ status: 'failed', mappedTags: 2 })
    expect(await cluster.refresh(WITH_TAGS)).toMatchObject({ errors: [] })
    expect(cluster.listMapped()).toEqual([...BOTH, 'once db:1@new'].sort())
  })

  test('a tag that cannot be resolved is named', FULL_ONLY, async () => {
    const cluster = await startMapped()
    cluster.add(workload('Job/once', '', spec('down:1')))
    fail(/\/v2\/down\//, 503)
    expect((await cluster.run()).replacements).toMatchObject({
      status: 'partial',
      unverified: [{ workloads: ['shop/Job/once'] }],
    })
  })

  testVariants<[string, (cluster: Cluster) => unknown, RegExp]>([
    ['is missing', (it) => it.objects.delete(MAP), /clusters add prod --with replacements/],
    ['may not be read', (it) => answer(it, `GET ${MAP}`, 403), /countersign rbac --cluster prod/],
    [
      'may not be written',
      (it) => answer(it, `PUT ${MAP}`, 403),
      /countersign rbac --cluster prod/,
    ],
    ['keeps changing', (it) => answer(it, `PUT ${MAP}`, 409), /keeps changing/],
  ])('a map that %s is an error, and the list is renewed and revoked', async (_, change, error) => {
    const cluster = await startMapped()
    change(cluster)
    revoke('web')
    const { replacements } = await cluster.run()
    expect(replacements?.errors).toEqual([expect.stringMatching(error)])
    expect(cluster.listEntries()).toEqual(['db 02T13'])
  })

  testVariants<[string, Files]>([
    ['without the key', {}],
    ['in audit mode', { cluster: { ...WITH_TAGS.cluster, mode: 'audit' } }],
    ['without `replacements`', { isOff: true }],
  ])('a sync %s empties the map', async (_, files) => {
    const cluster = await startMapped(true)
    await cluster.deploy(files)
    const result = await cluster.run(files, { isSync: true })
    expect(result.status).toBe('synced')
    expect(cluster.listMapped()).toEqual([])
  })
})

test('a StatefulSet keeps its digests if its Pod comes back while the registry is down', async () => {
  const cluster = await startWithMap([
    workload('StatefulSet/db', '', spec('db:1'), {}, { updateRevision: 'a' }),
  ])
  await cluster.run()
  cluster.add(pod('StatefulSet/db', spec('db:1@new'), { revision: 'a' }))
  fail(/\/v2\/db\//, 503)
  await cluster.run()
  expect(cluster.listMapped()).toEqual(['db db:1@new'])
  world.reset()
  await cluster.run()
  expect(cluster.listMapped()).toEqual(['db/a db:1@new'])
})

test(
  'a refresh that has no time for the MutatingPolicies keeps the tags that they write',
  FULL_ONLY,
  async () => {
    const policy = rewriting('other.test', world.registry.host)
    const documents = [{ ...policy, spec: { ...policy.spec, failurePolicy: 'Ignore' } }]
    const files = { ...WITH_TAGS, documents }
    const cluster = await startWithMap(deployment('web', spec('other.test/web:1')), files)
    await cluster.run()
    await cluster.run(files, { limit: AbortSignal.abort() })
    expect(cluster.listMapped()).toEqual(['web-a web:1@new'])
  },
)

test('the recorded count holds only for the map that it was made with', FULL_ONLY, async () => {
  const { objects, platform, client } = await startMapped()
  const deployment = await load(WITH_TAGS)
  const now = world.clock.now
  const subject = { deployment, cluster: deployment.config.clusters[0]!, hash: platform.hash, now }
  const files = await findVerifiedLists(subject)
  const list = (await readList(client, { validHours: 24, now }))!
  const tags = parseMap(objects.get(MAP)!)
  expect(readForecast(subject, files, list, tags)).toMatchObject({ workloads: 2, comeBack: 2 })
  expect(readForecast(subject, files, list, tags.slice(1))).toBeUndefined()
})

test('a refresh that cannot reach the registry keeps the count, as an upper bound', async () => {
  const cluster = await startMapped()
  const readCount = () =>
    objectAt(cluster.objects.get(ROLE), 'metadata', 'annotations')[FORECAST_ANNOTATION]
  expect(readCount()).toMatch(/ workloads=2 comeBack=2 until=/)
  fail(/\/v2\//, 503)
  expect((await cluster.run()).replacements).toMatchObject({ status: 'failed' })
  expect(readCount()).toMatch(/ workloads=2 comeBack=2 isUpperBound=true /)
})

test('a full map makes the refresh partial, and records how many owners it lacks', async () => {
  const owners = ['a', 'b'].map((letter) => `App/${letter.repeat(600_000)}`)
  const cluster = await startWithMap(owners.map((owner) => pod(owner, spec('web:1@new'))))
  expect((await cluster.run()).replacements).toMatchObject({
    status: 'partial',
    mappedTags: 1,
    warnings: [expect.stringContaining('the digest map is full, and lacks the tags of 1 owner')],
  })
  expect(objectAt(cluster.objects.get(MAP), 'metadata', 'annotations')).toEqual({
    'countersign.dev/owners-left-out': '1',
  })
})

test('without the key, a sync does not ask for the map', async () => {
  const cluster = await startWithMap(web('web:1@old'), {})
  const { replacements } = await cluster.run({}, { isSync: true })
  expect(replacements).toMatchObject({ status: 'refreshed', entries: 1 })
  expect(replacements).not.toHaveProperty('mappedTags')
  expect(cluster.requests.filter((each) => each.includes('digests'))).toEqual([])
})
