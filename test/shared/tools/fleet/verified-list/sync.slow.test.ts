import { describe, expect, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import type { PinnedKeys } from '#shared/deployment/config.ts'
import { objectsAt, stringsAt } from '#shared/json/fields.ts'
import { refreshCluster, removeWebhooks, syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { SyncOptions } from '#shared/tools/fleet/sync/types.ts'
import type { RefreshPorts } from '#shared/tools/fleet/verified-list/refresh.ts'
import { describeEntries } from '#shared/tools/fleet/verified-list/result.ts'
import type { EntryResult } from '#shared/tools/fleet/verified-list/verdicts.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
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

const OFF = { isOff: true }

interface Options extends Pick<SyncOptions, 'mode'>, Partial<RefreshPorts> {
  step?: typeof syncCluster
}

/** A cluster that was synced two hours ago, and `sync` as the command calls it. */
async function startSynced() {
  const cluster = await start({ web: (await world.push('web', ['release'])).pinned })
  const { client, platform } = cluster
  async function sync(files?: Files, { step = syncCluster, mode, ...ports }: Options = {}) {
    const deployment = await load(files)
    const config = deployment.config.clusters[0]!
    const target = { cluster: config, connect: async () => client }
    const refresher: RefreshPorts = {
      version: packageVersion(),
      now: platform.now,
      isOptional: step === syncCluster,
      verify: (...call) =>
        openAudit(deployment, target, { platform, signal }).verifyEntries(...call),
      ...ports,
    }
    const options = { ...platform, token: TOKEN, signal, settleMs: 0, refresher }
    return step(deployment, config, client, { ...options, ...(mode && { mode }) })
  }
  expect(await sync()).toMatchObject({ status: 'synced', replacements: { status: 'refreshed' } })
  passHours(2)
  cluster.requests.length = 0
  return Object.assign(cluster, { sync })
}

type Cluster = Awaited<ReturnType<typeof startSynced>>

const listHashes = ({ getRules }: Cluster) => getRules().flatMap((it) => stringsAt(it, 'resources'))

test('the entries of a new hash come before its webhooks, and no write leaves the old ones', async () => {
  const cluster = await startSynced()
  const [old] = listHashes(cluster)
  await cluster.deploy({ name: 'next' })
  const seen: string[] = []
  cluster.interfere = (request) => {
    if (request.startsWith('PATCH')) seen.push(...listHashes(cluster))
    return undefined
  }
  const { replacements } = await cluster.sync({ name: 'next' })
  expect(replacements).toMatchObject({ status: 'refreshed', added: 1, removed: 1 })
  const [hash] = listHashes(cluster)
  expect([hash === old, [...new Set(seen)]]).toEqual([false, [hash]])
  const webhooks = [...cluster.objects.values()].flatMap((each) => objectsAt(each, 'webhooks'))
  expect(JSON.stringify(webhooks)).toContain(hash)
})

test('a sync that cannot write the webhooks still removes what the functions have replaced', async () => {
  const cluster = await startSynced()
  await cluster.deploy({ key: 'other' })
  cluster.interfere = (request) => (request.startsWith('PATCH') ? refuse(403) : undefined)
  expect(await cluster.sync({ key: 'other' })).toMatchObject({ status: 'failed' })
  expect(cluster.getRules()).toEqual([])
})

test('a repair of the webhooks does not wait for the refresh', FULL_ONLY, async () => {
  const cluster = await startSynced()
  await cluster.sync({ cluster: { webhooks: { forceIgnore: true } } })
  expect(cluster.listWrites().map((each) => each.split(' ')[0])).toEqual([
    ...cluster.listWrites().slice(1).fill('PATCH'),
    'PUT',
  ])
})

test.each<[string, Options, object]>([
  ['--check', { mode: 'check' }, { status: 'skipped', entries: 1 }],
  ['--dry-run', { mode: 'dry-run' }, { status: 'skipped', entries: 1 }],
  ['--refresh-only --dry-run', { mode: 'dry-run', step: refreshCluster }, { added: 1, renewed: 1 }],
])('%s writes nothing, and a changed list is not drift', async (_, options, replacements) => {
  const cluster = await startSynced()
  cluster.images.db = (await world.push('db', ['release'])).pinned
  expect(await cluster.sync({}, options)).toMatchObject({ status: 'unchanged', replacements })
  expect(cluster.listWrites()).toEqual([])
})

describe('a plain sync only warns, where --refresh-only fails', () => {
  test.each<[string, (cluster: Cluster) => unknown, RegExp, Files?, Options?]>([
    ['before the deployment', () => undefined, /the functions run policy set/, { name: 'next' }],
    ['with another version', () => undefined, /do not run version 0.0.1/, {}, { version: '0.0.1' }],
    ['without the right', (it) => Object.assign(it, { mayUpdate: false }), /may not refresh/],
    ['without the binding', (it) => it.objects.delete(BINDING), /ClusterRoleBinding/],
  ])('%s', async (_, change, message, files, options) => {
    const cluster = await startSynced()
    change(cluster)
    const said = [expect.stringMatching(message)]
    expect(await cluster.sync(files, { ...options, step: refreshCluster })).toMatchObject({
      status: 'failed',
      replacements: { errors: said },
    })
    const { replacements } = await cluster.sync(files, options)
    const effect = files?.name ? [expect.stringContaining('no Pod can be replaced')] : []
    expect(replacements).toMatchObject({ warnings: [...said, ...effect], errors: [] })
  })
})

describe('functions with pinned keys', () => {
  const inKms = (spki: string, keyId = 'alias/release'): PinnedKeys => ({
    fetchedAt: '',
    keys: [
      {
        keyId,
        region: 'eu-west-1',
        spki,
        keySpec: 'ECC_NIST_P256',
        keyUsage: 'SIGN_VERIFY',
        signingAlgorithms: [],
      },
    ],
  })
  const inCloud = (...versions: string[]): PinnedKeys => ({
    fetchedAt: '',
    keys: [],
    cloud: versions.map((spki, at) => ({
      key: 'release',
      version: spki,
      algorithms: [],
      spki,
      ...(at === 0 && { isLatest: true }),
    })),
  })
  const many = inCloud(...Array.from({ length: 61 }, (_, at) => `${at}`))
  const OTHER = /keys that are pinned in the functions differ/

  test.each<[string, PinnedKeys, PinnedKeys | Error | undefined, RegExp?]>([
    ['confirm the same key', inKms('a'), inKms('a')],
    ['confirm a key that they fetch themselves', inKms('a'), inKms('b', 'alias/other')],
    ['confirm fewer versions', inCloud('b', 'a'), inCloud('b')],
    ['do not confirm a rotated key', inKms('a'), inKms('b'), OTHER],
    ['nor a new version', inCloud('a'), inCloud('b', 'a'), OTHER],
    ['nor a return to an older version', inCloud('b', 'a'), inCloud('a'), OTHER],
    ['nor more keys than they can report', many, many, OTHER],
    ['nor a controller of another build', inKms('a'), undefined, OTHER],
    ['nor keys that cannot be fetched', inKms('a'), new Error('down'), /could not be compared/],
  ])('%s', async (_, pinned, live, refusal) => {
    const cluster = await startSynced()
    await cluster.pin(pinned)
    const fetchKeys = async () => (live instanceof Error ? Promise.reject(live) : live!)
    const options = { step: refreshCluster, ...(live && { fetchKeys }) }
    const { replacements } = await cluster.sync({}, options)
    expect([replacements?.errors, cluster.listEntries()]).toEqual(
      refusal ? [[expect.stringMatching(refusal)], ['web 02T11']] : [[], ['web 02T13']],
    )
  })
})

test(
  'the functions are called directly if the login may create no dry-run Pod',
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    cluster.interfere = (request) => (/^POST .*pods$/.test(request) ? refuse(403) : undefined)
    const { replacements } = await cluster.sync({}, { step: refreshCluster })
    expect(replacements).toMatchObject({ status: 'refreshed', renewed: 1 })
  },
)

test('a new workload that cannot be verified is named, and fails no refresh', async () => {
  const cluster = await startSynced()
  cluster.images.db = (await world.push('db', ['release'])).pinned
  world.registry.failures.add({ kind: 'status', status: 503 }, { on: /\/v2\/db\// })
  const { replacements } = await cluster.sync({}, { step: refreshCluster })
  expect(replacements).toMatchObject({ status: 'partial', entries: 1, errors: [] })
  expect(describeEntries(replacements!)).toEqual([
    expect.stringMatching(/^not verified: shop\/App\/db: policy signed: .*503/),
  ])
})

test.each([
  ['a plain sync keeps', syncCluster, ['web 02T11']],
  ['--refresh-only removes', refreshCluster, []],
])('%s what a registry does not show to its login, and fails', async (_, step, entries) => {
  const cluster = await startSynced()
  world.registry.failures.add({ kind: 'status', status: 401 }, { on: /\/v2\/web\// })
  const { replacements } = await cluster.sync({}, { step })
  expect([replacements?.status, cluster.listEntries()]).toEqual(['failed', entries])
})

test('workloads past the size of the list are named', FULL_ONLY, async () => {
  const cluster = await startSynced()
  cluster.editRole({ rules: [] })
  const verify: RefreshPorts['verify'] = async ([list]) => {
    const entries = Array.from({ length: 111 }, (_, at) => ({
      hash: list!.hash,
      name: `${100 + at}`.padEnd(10_000, 'x'),
      workloads: [`shop/App/${at}`],
      verdict: { status: 'pass' } as const,
    }))
    return { entries, isComplete: true, gaps: [] }
  }
  const { replacements } = await cluster.sync({}, { step: refreshCluster, verify })
  expect(replacements).toMatchObject({ status: 'partial', entries: 99, leftOut: { length: 12 } })
  expect(describeEntries(replacements!).slice(-2)).toEqual([
    'left out, because the verified list is full: shop/App/108',
    expect.stringMatching(/2 more, which `countersign sync --refresh-only --dry-run -o json`/),
  ])
  const again = await cluster.sync({}, { step: refreshCluster, verify, mode: 'dry-run' })
  expect(again.replacements?.leftOut).toEqual(replacements?.leftOut)
})

test(
  'every revoked entry is named at once, since the next refresh no longer has it',
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    const refresh = async (verdict: EntryResult['verdict']) => {
      const verify: RefreshPorts['verify'] = async ([list]) => {
        const entries = Array.from({ length: 12 }, (_, at) => ({
          hash: list!.hash,
          name: `shop 1=app-${at} 0= 0=`,
          workloads: [`shop/App/${at}`],
          verdict,
        }))
        return { entries, isComplete: true, gaps: [] }
      }
      return (await cluster.sync({}, { step: refreshCluster, verify })).replacements!
    }
    const rejected = { status: 'rejected', policy: 'signed', message: 'not signed' } as const
    await refresh({ status: 'pass' })
    const result = await refresh(rejected)
    expect(describeEntries(result)).toEqual(
      Array.from({ length: 12 }, (_, at) => `revoked: shop/App/${at}: policy signed: not signed`),
    )
    expect(describeEntries(result, { isForLog: true }).slice(10)).toEqual([
      'revoked: 2 more, which you can find with `countersign audit --verbose`',
    ])
    expect((await refresh(rejected)).revoked).toEqual([])
  },
)

test('turning the key off empties the list, and later syncs ask nothing about it', async () => {
  const cluster = await startSynced()
  await cluster.deploy(OFF)
  const { status, warnings } = await cluster.sync(OFF)
  expect([status, cluster.getRules()]).toEqual(['synced', []])
  expect(warnings).toContainEqual(expect.stringContaining('kubectl delete clusterrolebinding/'))
  cluster.requests.length = 0
  expect(await cluster.sync(OFF)).not.toHaveProperty('replacements')
  expect(cluster.requests.filter((each) => each.includes('rbac'))).toEqual([])
})

describe('a removal', () => {
  const step = removeWebhooks

  test.each([
    ['with the key', {}],
    ['without it', OFF],
  ])('deletes the binding and the role after the webhooks, %s', async (_, files) => {
    const cluster = await startSynced()
    const preview = await cluster.sync(files, { step, mode: 'dry-run' })
    expect(cluster.listWrites()).toEqual([])
    expect(await cluster.sync(files, { step })).toEqual({ ...preview, status: 'synced' })
    expect(cluster.listWrites().slice(-2)).toEqual([`DELETE ${BINDING}`, `DELETE ${ROLE}`])
    expect(cluster.objects.size).toBe(0)
  })

  test('says how to delete what its login may not', async () => {
    const cluster = await startSynced()
    cluster.interfere = (request) => (request === `DELETE ${BINDING}` ? refuse(403) : undefined)
    const { changes, warnings } = await cluster.sync({}, { step })
    expect(changes.filter(({ kind }) => kind.startsWith('ClusterRole'))).toEqual([])
    expect(warnings).toEqual([
      expect.stringMatching(/was not deleted .*kubectl delete clusterrolebinding/),
    ])
  })

  test("leaves another cluster's role", async () => {
    const cluster = await startSynced()
    cluster.editRole({
      metadata: { name: 'countersign-verified', labels: { 'countersign.dev/cluster': 'lab' } },
    })
    await cluster.sync({}, { step })
    expect(cluster.objects.has(ROLE)).toBe(true)
  })
})
