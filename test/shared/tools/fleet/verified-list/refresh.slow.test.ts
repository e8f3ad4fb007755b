import { describe, expect, test } from 'vitest'
import { createController } from '#functions/controller.ts'
import type { JsonObject } from '#shared/json.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { hashOf } from '#test/fakes/review.ts'
import { allowTimeout } from '#test/fakes/timers.ts'
import type { KeyName } from '#test/fakes/world.ts'
import { configWith, newKey } from '#test/functions/policy-bundle/setup.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SYNC_SAYS } from '#test/sentences/sync.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import {
  BINDING,
  type Files,
  load,
  passHours,
  ROLE,
  refuse,
  signal,
  start,
  useWorld,
  world,
} from './refresh-setup.ts'

useWorld()

// The clock starts on day 01 at 12:00, so an entry's last hour is 02T11, and 02T13 two hours later.
const OLD = ['db 02T11', 'web 02T11']
const RENEWED = ['db 02T13', 'web 02T13']
const SYNCING = { controller: { sync: true, webhookTokenEnv: 'HOOK' } }

async function push(name: string, by: KeyName[] = ['release']) {
  return (await world.push(name, by)).pinned
}

/** A cluster whose two workloads were listed two hours ago. */
async function startListed(files?: Files) {
  const cluster = await start({ web: await push('web'), db: await push('db') })
  expect(await cluster.refresh(files)).toMatchObject({ errors: [] })
  expect(cluster.listEntries()).toEqual(OLD)
  passHours(2)
  cluster.requests.length = 0
  return cluster
}

type Cluster = Awaited<ReturnType<typeof startListed>>

function fail(name: string, status: number) {
  const on = new RegExp(`/v2/${name}/.*(\\.sig|referrers/.*)$`)
  const code = status === 404 ? 'MANIFEST_UNKNOWN' : 'DENIED'
  const body = JSON.stringify({ errors: [{ code }] })
  const headers = { 'content-type': 'application/json', 'retry-after': '0' }
  return world.registry.failures.add({ kind: 'status', status, body, headers }, { on })
}

const isForSignature = ({ url }: { url: string }) => /\/web\/.*\.sig$/.test(url)

const deleteSignature = (name: string) => fail(name, 404)

test('only signed images with a digest are listed, from the previous hour on', async () => {
  const web = await push('web')
  const tag = (await world.push('tag', ['release'])).tagged
  const cluster = await start({ web, tag, unsigned: await push('unsigned', []) })
  const run = await cluster.refresh()
  expect(run).toMatchObject({ errors: [], replacements: { entries: 1, secondsLeft: 24 * 3600 } })
  const hours = Array.from({ length: 25 }, (_, at) => new Date(Date.UTC(2026, 2, 1, 11 + at)))
  expect(cluster.getRules()).toEqual([
    {
      apiGroups: ['verified.countersign.dev'],
      resources: [expect.stringMatching(/^[0-9a-f]+$/)],
      verbs: ['pinned', ...hours.map((each) => each.toISOString().slice(0, 13))],
      resourceNames: [`shop 1=${web} 0= 0=`],
    },
  ])
  expect(cluster.listWrites().filter((each) => each.includes('webhook'))).toEqual([])
})

test('a second refresh in the same hour writes nothing', FULL_ONLY, async () => {
  const cluster = await startListed()
  await cluster.refresh()
  passHours(0.9)
  expect(await cluster.refresh()).toMatchObject({ errors: [] })
  expect(cluster.listWrites()).toEqual([`PUT ${ROLE}`])
})

describe('two hours after a refresh', () => {
  type Row = [string, (cluster: Cluster) => unknown, string[], (RegExp | undefined)?, Files?]
  const addWorkload = async (cluster: Cluster) => {
    cluster.images.shop = await push('shop')
  }
  const failList = (cluster: Cluster) => {
    cluster.images = {}
    cluster.interfere = (request) => (request.endsWith('/deployments') ? refuse(403) : undefined)
  }
  const otherTokens = { cluster: { tokens: [TOKEN, 'b'.repeat(40)].map(hashOf) } }

  testVariants<Row>(
    [
      ['a pass renews', () => undefined, RENEWED],
      ['a new workload is added', addWorkload, [...RENEWED, 'shop 02T13']],
      ['a deleted signature removes', () => deleteSignature('web'), ['db 02T13']],
      ['an absent Pod keeps its hours', (it) => delete it.images.web, ['db 02T13', 'web 02T11']],
      ['its entry runs out', (it) => [delete it.images.web, passHours(22)], ['db 03T11']],
      ['it is still revoked', (it) => [delete it.images.web, deleteSignature('web')], ['db 02T13']],
      [
        'it fails no refresh if its registry is gone too',
        (it) => [delete it.images.web, fail('web', 503)],
        ['db 02T13', 'web 02T11'],
      ],
      ['no rule stays without an entry', () => deleteSignature('(web|db)'), []],
      [
        'a registry that is down keeps, and does not extend',
        () => fail('web', 503),
        ['db 02T13', 'web 02T11'],
        /1 entry could not be verified/,
      ],
      [
        'an entry that is kept still expires',
        () => [fail('web', 503), passHours(22)],
        ['db 03T11'],
      ],
      [
        'a registry that refuses the login removes, and is no success',
        () => fail('web', 403),
        ['db 02T13'],
        /has the same access to them as the functions/,
      ],
      [
        'it keeps while the functions are down, and a deleted signature still removes',
        (it) => [Object.assign(it, { isDown: true }), fail('web', 401), deleteSignature('db')],
        ['web 02T11'],
        /has the same access to them as the functions/,
      ],
      ['an incomplete listing removes nothing for absence', failList, OLD, /deployments/],
      [
        'an incomplete listing still revokes',
        (it) => [failList(it), deleteSignature('web')],
        ['db 02T11'],
        /deployments/,
      ],
      [
        'while the functions are down, a refresh only removes',
        (it) => [Object.assign(it, { isDown: true }), deleteSignature('web'), addWorkload(it)],
        ['db 02T11'],
        /nothing was added or renewed, because the functions are down: .*\/<token>\//,
      ],
      [
        'so does a sync that fails on them',
        (it) => [Object.assign(it, { isDown: true }), deleteSignature('web'), addWorkload(it)],
        ['db 02T11'],
        /^sync: .*does not answer.*replacements: .*functions are down/s,
        SYNCING,
      ],
      [
        'files that are not deployed leave the list alone',
        () => undefined,
        OLD,
        /the functions run policy set \w+, and the files have/,
        { name: 'next' },
      ],
      ['so do settings that are not deployed', addWorkload, OLD, /settings differ/, otherTokens],
      [
        'outdated files remove what the functions have replaced, and add nothing',
        (it) => [it.deploy({ key: 'other' }), addWorkload(it)],
        [],
        /update these files if they are outdated/,
      ],
      ['outdated settings do the same', (it) => it.deploy(otherTokens), [], /settings differ/],
      [
        'a deployed key that has signed nothing empties the list',
        (it) => it.deploy({ key: 'other' }),
        [],
        undefined,
        { key: 'other' },
      ],
      [
        'a renamed policy gets new entries in place of the old',
        (it) => it.deploy({ name: 'next' }),
        RENEWED,
        undefined,
        { name: 'next' },
      ],
      [
        'a deployment during the verification lets nothing be renewed',
        (it) => {
          it.interfere = async (request) =>
            void (request === 'GET /api/v1/pods' && (await it.deploy({ key: 'other' })))
        },
        [],
        /the functions run policy set/,
      ],
      [
        'functions that do not say what they run confirm nothing',
        (it) => {
          it.interfere = (request) =>
            /^POST .*pods$/.test(request) ? Response.json({}) : undefined
        },
        OLD,
        /did not report which policies they run: .*no dry-run Pod reached them/,
      ],
      [
        'neither do functions that this login cannot ask',
        (it) => {
          const message = 'cannot create resource "pods"'
          it.interfere = (request) =>
            /^POST .*pods$/.test(request) ? refuse(403, message) : undefined
        },
        OLD,
        /countersign rbac --test-namespace/,
      ],
      [
        'a login without the right says so',
        (it) => Object.assign(it, { mayUpdate: false }),
        OLD,
        /this login may not refresh ClusterRole countersign-verified/,
      ],
      [
        "another cluster's role is left alone",
        (it) => it.editRole({ metadata: { labels: { 'countersign.dev/cluster': 'lab' } } }),
        OLD,
        /belongs to cluster lab/,
      ],
    ],
    (_, at) => [0, 2, 8, 10, 14, 18, 22, 26].includes(at),
  )('%s', async (_, change, entries, error, files) => {
    const cluster = await startListed()
    await Promise.all([change(cluster)].flat())
    const { errors } = await cluster.refresh(files)
    expect(errors.join('\n')).toMatch(error ?? /^$/)
    expect(cluster.listEntries()).toEqual(entries.toSorted())
    for (const rule of cluster.getRules()) expect(rule.resourceNames).not.toHaveLength(0)
    expect(JSON.stringify(cluster.logged)).not.toContain(TOKEN)
  })
})

test("a controller that lacks a login's variable neither removes nor renews", async () => {
  const { host } = world.registry
  const secrets = [{ name: 'regcred', dockerConfigEnv: 'REGCRED' }]
  const files = {
    spec: '  credentials: {secrets: [regcred]}',
    config: { registries: { allow: [host], plainHttp: [host], secrets } },
  }
  const cluster = await start({ web: await push('web'), db: await push('db') })
  const auths = { [host]: { auth: btoa('shop:password') } }
  Object.assign(cluster.platform.env, { REGCRED: JSON.stringify({ auths }) })
  await cluster.deploy(files)
  expect(await cluster.refresh(files)).toMatchObject({ errors: [] })
  passHours(2)
  cluster.platform.env = Object.assign({ ...cluster.platform.env }, { REGCRED: '' })
  const { errors, warnings } = await cluster.refresh(files)
  expect(errors).toEqual([expect.stringContaining('2 entries could not be verified')])
  expect(warnings.join()).toContain('variable REGCRED is not set')
  expect(cluster.listEntries()).toEqual(OLD)
})

test(
  'a login that verifies nothing keeps failing, although uncovered Pods are listed',
  FULL_ONLY,
  async () => {
    const cluster = await start({ web: await push('web'), other: 'other.example.com/other:1' })
    fail('web', 403)
    const { errors, warnings } = await cluster.refresh()
    expect(errors).toEqual([expect.stringContaining('1 entry could not be verified')])
    expect(warnings).toEqual([expect.stringMatching(/not verified: shop\/App\/web: .*403/)])
    expect(cluster.getRules()).toMatchObject([{ resourceNames: ['shop 0= 0= 0='] }])
  },
)

test(
  'an entry that runs out sets off no alarm, also while the functions are down',
  FULL_ONLY,
  async () => {
    const cluster = await startListed()
    delete cluster.images.web
    passHours(20)
    for (const isDown of [false, true]) {
      cluster.isDown = isDown
      const { replacements } = await cluster.refresh()
      expect(replacements).toMatchObject({ entries: 2, secondsLeft: 24 * 3600 })
    }
  },
)

test('outdated files keep what a newer refresh has written, and do not renew it', async () => {
  const cluster = await startListed()
  await cluster.deploy({ name: 'next' })
  await cluster.refresh({ name: 'next' })
  passHours(2)
  expect((await cluster.refresh()).errors).toHaveLength(1)
  expect(cluster.listEntries()).toEqual(RENEWED)
})

test.each([
  [
    'role',
    ROLE,
    new RegExp(`ClusterRole ${SYNC_SAYS.listMissing}: run \`countersign clusters add prod`),
  ],
  ['binding', BINDING, /ClusterRoleBinding countersign-verified is missing.*clusters add prod/],
])('a deleted %s is not created again, and the list has no time left', async (_, path, error) => {
  const cluster = await startListed(SYNCING)
  cluster.objects.delete(path)
  const { errors, replacements } = await cluster.refresh(SYNCING)
  expect([errors, replacements?.secondsLeft]).toEqual([[expect.stringMatching(error)], 0])
  expect(cluster.objects.has(path)).toBe(false)
})

describe('a role that somebody has edited keeps nothing of that while the registry is down', () => {
  const later = ({ verbs }: JsonObject) =>
    (verbs as string[]).map((verb) => verb.replace('2026', '2036'))
  const hours = (count: number) =>
    Array.from({ length: count }, (_, at) =>
      new Date(Date.UTC(2026, 2, 1, 11 + at)).toISOString().slice(0, 13),
    )

  test.each<[string, (rule: JsonObject) => JsonObject, string[]]>([
    ['a foreign rule', (rule) => ({ rules: [rule, { ...rule, apiGroups: [''] }] }), OLD],
    ['a rule without names', ({ resourceNames: _, ...rule }) => ({ rules: [rule] }), []],
    ['a wildcard verb', (rule) => ({ rules: [{ ...rule, verbs: ['*'] }] }), []],
    ['a wildcard hash', (rule) => ({ rules: [{ ...rule, resources: ['*'] }] }), []],
    ['the name unlisted', (rule) => ({ rules: [{ ...rule, resourceNames: ['unlisted'] }] }), []],
    ['hours in ten years', (rule) => ({ rules: [{ ...rule, verbs: later(rule) }] }), []],
    ['too many hours', (rule) => ({ rules: [{ ...rule, verbs: ['pinned', ...hours(99)] }] }), []],
    ['an aggregation rule', () => ({ aggregationRule: { clusterRoleSelectors: [] } }), []],
  ])('%s', async (_, edit, entries) => {
    const cluster = await startListed()
    cluster.editRole(edit(cluster.getRules()[0]!))
    fail('(web|db)', 503)
    const { warnings } = await cluster.refresh()
    expect(warnings).toContainEqual(expect.stringContaining('which a refresh removes'))
    expect([cluster.listEntries(), cluster.getRules().length > 0]).toEqual([
      entries,
      entries.length > 0,
    ])
    expect(cluster.objects.get(ROLE)).not.toHaveProperty('aggregationRule')
  })
})

describe('refreshes at the same time', () => {
  /** Runs `other` when a refresh has its verdicts, and is about to ask the functions. */
  function interrupt(cluster: Cluster, other: () => Promise<unknown>, times = 1) {
    let left = times
    let isInside = false
    cluster.interfere = async (request) => {
      if (isInside || !/^POST .*pods$/.test(request) || left-- <= 0) return
      isInside = true
      await other()
      isInside = false
    }
  }

  test('an older one does not restore what a newer one has revoked', async () => {
    const cluster = await startListed()
    const seen: string[] = []
    interrupt(cluster, async () => {
      deleteSignature('web')
      await cluster.refresh()
      cluster.interfere = () => void seen.push(...cluster.listEntries())
    })
    expect(await cluster.refresh()).toMatchObject({ errors: [] })
    expect([...new Set([...seen, ...cluster.listEntries()])]).toEqual(['db 02T13'])
  })

  test('a slow one gets its revocation in, however often it is overtaken', FULL_ONLY, async () => {
    const cluster = await startListed()
    deleteSignature('web')
    interrupt(cluster, async () => cluster.editRole({}), Number.POSITIVE_INFINITY)
    const { errors } = await cluster.refresh()
    expect(errors).toEqual([expect.stringContaining('keeps changing')])
    expect(cluster.listEntries()).toEqual(['db 02T11'])
  })

  test('a rejection also removes what an older one has added meanwhile', async () => {
    const cluster = await startListed()
    await cluster.refresh()
    cluster.images.shop = await push('shop')
    const restore = deleteSignature('shop')
    interrupt(cluster, async () => {
      restore()
      await cluster.refresh()
      expect(cluster.listEntries()).toContain('shop 02T13')
    })
    expect(await cluster.refresh()).toMatchObject({ errors: [] })
    expect(cluster.listEntries()).toEqual(RENEWED)
  })

  test('one that has lost starts over with new verdicts', FULL_ONLY, async () => {
    const cluster = await startListed()
    interrupt(cluster, async () => [deleteSignature('web'), cluster.editRole({})])
    expect(await cluster.refresh()).toMatchObject({ errors: [] })
    expect(cluster.listEntries()).toEqual(['db 02T13'])
  })
})

describe('the controller', () => {
  test('uses no verdict of its earlier run', async () => {
    const cluster = await startListed()
    const run = createController(await load(), cluster.platform)
    await run('prod', signal)
    deleteSignature('web')
    const { warnings } = await run('prod', signal)
    expect(warnings).toEqual([expect.stringMatching(/^replacements: revoked: shop\/App\/web: /)])
    expect(cluster.listEntries()).toEqual(['db 02T13'])
  })

  test.each([
    ['without', {}],
    ['with', SYNCING.controller],
  ])('lists and verifies once for a refresh and an audit, %s a sync', async (_, tasks) => {
    const cluster = await startListed()
    world.registry.requests.length = 0
    const run = await cluster.refresh({ controller: { ...tasks, audit: true } })
    expect(run).toMatchObject({ errors: [], audit: { pods: 2 }, replacements: { entries: 2 } })
    const asked = world.registry.requests.map(({ method, url }) => `${method} ${url}`)
    expect(asked).toEqual([...new Set(asked)])
    expect(cluster.requests.filter((each) => each === 'GET /api/v1/pods')).toHaveLength(1)
  })

  test('reports the time that is left after a refresh that failed', FULL_ONLY, async () => {
    const cluster = await startListed()
    cluster.isDown = true
    await cluster.refresh()
    expect(cluster.logged.at(-1)).toMatchObject({
      controllerSuccess: 0,
      functionsUnhealthy: 1,
      replacementsSecondsLeft: 22 * 3600,
    })
  })

  test('writes nothing without its policy bundle, and still reports that time', async () => {
    const cluster = await startListed()
    const deployment = await load()
    const { policyBundle } = configWith({ url: `${world.registry.url}/none` }, newKey())
    const config = { ...deployment.config, policyBundle: policyBundle! }
    const run = await createController({ ...deployment, config }, cluster.platform)('prod', signal)
    expect(run.errors).toEqual([expect.stringContaining('/none: answered 404')])
    expect([run.replacements?.secondsLeft, cluster.listWrites()]).toEqual([22 * 3600, []])
  })

  test('writes a revocation although another registry uses up its time', async () => {
    const cluster = await startListed()
    deleteSignature('web')
    world.registry.failures.add({ kind: 'stall' }, { on: /\/v2\/db\// })
    const run = createController(await load(), cluster.platform)('prod', signal, 2000)
    // The time runs out only once the registry has answered all that it will.
    let asked = world.registry.requests.length
    const before = asked
    const isQuiet = () => {
      const last = asked
      asked = world.registry.requests.length
      return asked === last && world.registry.requests.slice(before).some(isForSignature)
    }
    await expect.poll(isQuiet, { interval: 200, timeout: 20_000 }).toBe(true)
    allowTimeout(1600)
    expect((await run).errors).toEqual([expect.stringMatching(/1 entry .* ran out of time/)])
    expect(cluster.listEntries()).toEqual(['db 02T11'])
  })

  test('goes on refreshing while the webhooks are paused', FULL_ONLY, async () => {
    const cluster = await startListed(SYNCING)
    for (const object of cluster.objects.values())
      if (object.webhooks) Object(object.metadata).annotations['countersign.dev/paused'] = 'true'
    deleteSignature('web')
    expect(await cluster.refresh(SYNCING)).toMatchObject({ errors: [], sync: { isPaused: true } })
    expect([cluster.listEntries(), cluster.listWrites()]).toEqual([['db 02T13'], [`PUT ${ROLE}`]])
  })
})

test.each<[string, boolean, string[]]>([
  ['leaves the list', false, []],
  ['keeps its expiry while the functions are down', true, ['web 02T11']],
])('an entry whose renewal would outlast a time limit %s', async (_, isDown, entries) => {
  const end = new Date(world.clock.now + 25 * 3_600_000).toISOString()
  const validations = [{ expression: `time.now() < timestamp('${end}')` }]
  const spec = { validations, validationConfigurations: { required: false } }
  const files = { documents: [policyDocument(spec, 'ending')] }
  const cluster = await start({ web: await push('web') })
  await cluster.deploy(files)
  await cluster.refresh(files)
  expect(cluster.listEntries()).toEqual(['web 02T11'])
  passHours(2)
  cluster.isDown = isDown
  await cluster.refresh(files)
  expect(cluster.listEntries()).toEqual(entries)
})
