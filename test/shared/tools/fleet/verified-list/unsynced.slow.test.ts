import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { packageVersion } from '#cli/common/package.ts'
import { openAudit } from '#functions/fleet/audit.ts'
import { refreshCluster, syncCluster } from '#shared/tools/fleet/sync/sync.ts'
import type { RefreshPorts } from '#shared/tools/fleet/verified-list/refresh.ts'
import { TOKEN } from '#test/contract/deploy.ts'
import { policyText } from '#test/fakes/world.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { type Files, load, refuse, signal, start, useWorld, world } from './refresh-setup.ts'

// What a refresh says between a deployment and the sync that has to follow it.

useWorld()

async function startSynced(usual: Files = {}) {
  const cluster = await start({ web: (await world.push('web', ['release'])).pinned })
  const { client, platform } = cluster
  async function run(step: typeof syncCluster, files: Files, hasRefresher = true) {
    const deployment = await load({ ...usual, ...files })
    const config = deployment.config.clusters[0]!
    const target = { cluster: config, connect: async () => client }
    const refresher: RefreshPorts = {
      version: packageVersion(),
      now: platform.now,
      verify: (...call) =>
        openAudit(deployment, target, { platform, signal }).verifyEntries(...call),
    }
    const options = { ...platform, token: TOKEN, signal, settleMs: 0 }
    return step(deployment, config, client, { ...options, ...(hasRefresher && { refresher }) })
  }
  await cluster.deploy(usual)
  await run(syncCluster, {})
  const refresh = async (files: Files) => (await run(refreshCluster, files)).replacements
  return {
    cluster,
    deploy: (files: Files) => cluster.deploy({ ...usual, ...files }),
    sync: (files: Files) => run(syncCluster, files),
    /** Writes the webhooks and leaves the role alone, as a GitOps tool does. */
    apply: (files: Files) => run(syncCluster, files, false),
    refreshAsAdministrator: refresh,
    /** Refreshes with a login that has no right on webhooks. */
    async refresh(files: Files) {
      cluster.interfere = (request) => (request.includes('/admissionreg') ? refuse(403) : undefined)
      return refresh(files).finally(() => {
        cluster.interfere = () => undefined
      })
    },
  }
}

const RENAMED = { name: 'next' }
/** A URL shows no change of the settings. */
const EDITED = { config: { revocation: { mode: 'strict' } } }
const NEEDS_SYNC = {
  status: 'partial',
  needsSync: true,
  warnings: [expect.stringContaining('run `countersign sync --cluster prod`')],
  errors: [],
}
const REFRESHED = { status: 'refreshed', warnings: [], errors: [] }

test.each<[string, Files]>([
  ['a policy is replaced', RENAMED],
  ['a policy with a webhook of its own is added', { documents: [validatingDocument()] }],
])('if %s, every refresh advises a sync until one has run', async (_, files) => {
  const { deploy, refresh, refreshAsAdministrator, sync, cluster } = await startSynced()
  await deploy(files)
  expect(await refresh(files)).toMatchObject(NEEDS_SYNC)
  cluster.requests.length = 0
  expect(await refresh(files)).toMatchObject(NEEDS_SYNC)
  expect(cluster.listWrites()).toEqual([])
  expect(await refreshAsAdministrator(files)).toMatchObject(NEEDS_SYNC)
  expect(await sync(files)).toMatchObject({ status: 'synced', replacements: REFRESHED })
  cluster.requests.length = 0
  expect(await refresh(files)).toMatchObject({ ...REFRESHED, written: false })
  expect(await refreshAsAdministrator(files)).toMatchObject({ ...REFRESHED, written: false })
  expect(cluster.listWrites()).toEqual([])
})

test('if only the config regroups the policies, a refresh advises a sync until one has run', async () => {
  const spec = `  matchImageReferences: [{glob: "${world.registry.host}/*"}]\n  failurePolicy: Ignore\n`
  const open = parse(policyText(world.keys, { name: 'open', spec, attestors: ['release'] }))
  const usual = { documents: [open], cluster: { webhooks: { forceIgnore: true } } }
  const { refresh, sync } = await startSynced(usual)
  const apart = { cluster: { webhooks: { forceIgnore: false } } }
  expect([await refresh(apart), await refresh(apart)]).toMatchObject([NEEDS_SYNC, NEEDS_SYNC])
  await sync(apart)
  expect(await refresh(apart)).toMatchObject(REFRESHED)
})

test('the advice ends by itself once the webhooks from Git have followed', async () => {
  const { deploy, refresh, apply } = await startSynced()
  await deploy(RENAMED)
  expect(await refresh(RENAMED)).toMatchObject(NEEDS_SYNC)
  await apply(RENAMED)
  expect(await refresh(RENAMED)).toMatchObject(REFRESHED)
})

test('no sync is advised if the webhooks came before the refresh', async () => {
  const { deploy, refresh, apply } = await startSynced()
  await apply(RENAMED)
  await deploy(RENAMED)
  expect(await refresh(RENAMED)).toMatchObject(REFRESHED)
})

test("if the URLs cannot show that the webhooks have followed, an administrator's refresh does", async () => {
  const { deploy, refresh, refreshAsAdministrator, apply } = await startSynced()
  await deploy(EDITED)
  await apply(EDITED)
  expect(await refresh(EDITED)).toMatchObject(NEEDS_SYNC)
  expect(await refreshAsAdministrator(EDITED)).toMatchObject(REFRESHED)
  expect(await refresh(EDITED)).toMatchObject(REFRESHED)
})

test('a sync ends the advice for a login that could not see that by itself', async () => {
  const { deploy, refresh, sync } = await startSynced()
  await deploy(EDITED)
  expect(await refresh(EDITED)).toMatchObject(NEEDS_SYNC)
  await sync(EDITED)
  expect(await refresh(EDITED)).toMatchObject(REFRESHED)
})

test('the advice outlasts a sync that could not write the webhooks', async () => {
  const { deploy, refresh, sync, cluster } = await startSynced()
  await deploy(RENAMED)
  cluster.interfere = (request) => (request.startsWith('PATCH') ? refuse(403) : undefined)
  expect(await sync(RENAMED)).toMatchObject({ status: 'failed' })
  expect(await refresh(RENAMED)).toMatchObject(NEEDS_SYNC)
})

test('a sync is advised too after a refresh with outdated files has emptied the list', async () => {
  const { deploy, refresh, cluster } = await startSynced()
  await deploy(RENAMED)
  await refresh({})
  expect(cluster.getRules()).toEqual([])
  expect(await refresh(RENAMED)).toMatchObject(NEEDS_SYNC)
})

test('a controller that does not sync warns in every run', async () => {
  const { deploy, cluster } = await startSynced()
  await deploy(RENAMED)
  const warned = { errors: [], warnings: NEEDS_SYNC.warnings }
  expect([await cluster.refresh(RENAMED), await cluster.refresh(RENAMED)]).toMatchObject([
    warned,
    warned,
  ])
})
