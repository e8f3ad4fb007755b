import { describe, expect, test } from 'vitest'
import { objectsAt, stringsAt } from '#shared/json/fields.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { type Files, passHours, start, useWorld, world } from './refresh-setup.ts'

// What a change of the files does to the entries, before and after the webhooks are synced.

useWorld()

const SYNCING = { controller: { sync: true, webhookTokenEnv: 'HOOK' } }

const exempting = (repository: string, spec: object = {}) => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: repository, namespace: 'shop' },
  spec: {
    policyRefs: [{ kind: 'ImageValidatingPolicy', name: 'signed' }],
    images: [`${world.registry.host}/${repository}*`],
    ...spec,
  },
})

/** A cluster with a signed workload and an exempt one, which was synced two hours ago. */
async function startSynced() {
  const web = (await world.push('web', ['release'])).pinned
  const cluster = await start({ web, vendor: (await world.push('vendor', [])).tagged })
  const files = { documents: [exempting('vendor')] }
  await cluster.deploy(files)
  expect(await cluster.refresh({ ...files, ...SYNCING })).toMatchObject({ errors: [] })
  passHours(2)

  const listAsked = () => {
    const webhooks = [...cluster.objects.values()].flatMap((each) => objectsAt(each, 'webhooks'))
    const own = webhooks.filter(({ name }) => String(name).includes('ivpol'))
    return [...JSON.stringify(own).matchAll(/resource\('(\w+)'\)/g)].map(([, hash]) => hash!)
  }
  /** The last hour of the signed workload's entry, under each hash that a webhook asks for. */
  const findHours = () => {
    const find = (hash: string) =>
      cluster
        .getRules()
        .filter((rule) => stringsAt(rule, 'resources').includes(hash))
        .filter((rule) => stringsAt(rule, 'resourceNames').includes(`shop 1=${web} 0= 0=`))
        .map((rule) => stringsAt(rule, 'verbs').at(-1)!.slice(8))
    return [...new Set(listAsked().map((hash) => find(hash)[0] ?? 'none'))].join()
  }
  return Object.assign(cluster, { files, findHours, listAsked })
}

const listHashes = ({ getRules }: Awaited<ReturnType<typeof start>>) => [
  ...new Set(getRules().flatMap((rule) => stringsAt(rule, 'resources'))),
]

function takeRegistryDown(): void {
  const failure = { kind: 'status', status: 503, headers: { 'retry-after': '0' } } as const
  world.registry.failures.add(failure, { on: /\/v2\/(web|vendor)\// })
}

const registries = (more: object) => {
  const { host } = world.registry
  return { config: { registries: { allow: [host], plainHttp: [host], ...more } } }
}
const login = () => [{ host: world.registry.host, usernameEnv: 'USER', passwordEnv: 'PASSWORD' }]
const mirror = (askOrigin: boolean) => {
  const { host } = world.registry
  return registries({
    mirrors: [{ origin: `${host}/web`, endpoints: [`${host}/copy`], askOrigin }],
  })
}

describe('while the registry is down, a listed Pod stays listed at every moment', () => {
  const audited = validatingDocument({ validationActions: ['Audit'], failurePolicy: 'Ignore' })

  testVariants<[string, () => Files]>([
    ['an exception is added', () => ({ documents: [exempting('vendor'), exempting('urgent')] })],
    [
      'an exception for its own image is added, which ends soon',
      () => ({
        documents: [exempting('vendor'), exempting('web', { expiresAt: '2026-03-01T20:00:00Z' })],
      }),
    ],
    [
      'an exception is added that has more patterns than fit',
      () => {
        const images = Array.from({ length: 300 }, (_, at) => `${world.registry.host}/team-${at}/*`)
        return { documents: [exempting('a', { images }), exempting('vendor')] }
      },
    ],
    ['another webhook gets a policy', () => ({ documents: [exempting('vendor'), audited] })],
    ['a login is added', () => registries({ credentials: login() })],
    ['a mirror is added that lacks the image', () => mirror(true)],
  ])('if %s', async (_, change) => {
    const cluster = await startSynced()
    const files = { ...cluster.files, ...change() }
    takeRegistryDown()
    await cluster.deploy(files)
    const seen = new Set<string>()
    cluster.interfere = () => void seen.add(cluster.findHours())
    await cluster.refresh(files)
    await cluster.refresh({ ...files, ...SYNCING })
    expect([...seen.add(cluster.findHours())]).toEqual(['02T11'])
    expect(listHashes(cluster)).toEqual([...new Set(cluster.listAsked())])
  })
})

test(
  'webhooks that lack an added exception keep getting their entries renewed',
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    const files = { documents: [exempting('vendor'), exempting('urgent')] }
    await cluster.deploy(files)
    expect(await cluster.refresh(files)).toMatchObject({ errors: [] })
    expect([cluster.findHours(), listHashes(cluster).length]).toEqual(['02T13', 2])
  },
)

describe('a refresh ends the entries of webhooks that let in more than the functions', () => {
  const open = () => {
    const policy = rewriting('other.test', world.registry.host)
    return { ...policy, spec: { ...policy.spec, failurePolicy: 'Ignore' } }
  }
  const inShop = { matchConditions: [{ name: 'a', expression: "request.namespace == 'shop'" }] }

  testVariants<[string, () => object[]]>([
    ['the exception is deleted', () => []],
    ['it gets an end', () => [exempting('vendor', { expiresAt: '2030-01-01T00:00:00Z' })]],
    ['it gets a namespace', () => [exempting('vendor', inShop)]],
    ['a rewrite that fails open is added', () => [exempting('vendor'), open()]],
  ])('after %s, and the sync brings back what was verified', async (_, listDocuments) => {
    const cluster = await startSynced()
    const files = { documents: listDocuments() }
    takeRegistryDown()
    await cluster.deploy(files)
    await cluster.refresh(files)
    expect(cluster.findHours()).toBe('none')
    await cluster.refresh({ ...files, ...SYNCING })
    expect(cluster.findHours()).toBe('02T11')
  })

  test('but not before the change is deployed', async () => {
    const cluster = await startSynced()
    await cluster.refresh({ documents: [] })
    expect([cluster.findHours(), listHashes(cluster).length]).toEqual(['02T11', 1])
  })
})

test('no entry outlives a change of the copies, which a block list may depend on', async () => {
  const cluster = await startSynced()
  const { host } = world.registry
  const copies = [{ prefix: `${host}/web`, origin: `${host}/original` }]
  const files = { ...cluster.files, ...registries({ copies }) }
  takeRegistryDown()
  await cluster.deploy(files)
  await cluster.refresh(files)
  expect(cluster.findHours()).toBe('none')
})

test(
  'an exception that is not deployed gets no entries, and the refresh says what that means',
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    const { warnings } = await cluster.refresh({
      documents: [exempting('vendor'), exempting('urgent')],
    })
    expect(warnings).toEqual([expect.stringContaining('no Pod can be replaced')])
    expect(listHashes(cluster)).toEqual([...new Set(cluster.listAsked())])
  },
)

test.each<[string, () => Files]>([
  [
    'its registry is no longer allowed',
    () => ({ config: { registries: { allow: ['other.test'] } } }),
  ],
  ['a mirror that lacks the image takes the place of its registry', () => mirror(false)],
])('an entry is removed although its hash stays, if %s', async (_, change) => {
  const cluster = await startSynced()
  const files = { ...cluster.files, ...change() }
  takeRegistryDown()
  await cluster.deploy(files)
  await cluster.refresh(files)
  expect(cluster.findHours()).toBe('none')
})

test('the entries under a hash that the files cannot explain are neither renewed nor copied', async () => {
  const cluster = await start({ web: (await world.push('web', ['release'])).pinned })
  await cluster.refresh()
  cluster.editRole({ rules: [{ ...cluster.getRules()[0], resources: ['0'.repeat(20)] }] })
  takeRegistryDown()
  await cluster.refresh()
  expect(cluster.getRules()).toEqual([])
})
