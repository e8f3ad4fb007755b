import { describe, expect, test } from 'vitest'
import { renderStatus } from '#cli/commands/audit/html/status.ts'
import { packageVersion } from '#cli/common/package.ts'
import { createController } from '#functions/controller.ts'
import { auditClusters } from '#functions/fleet/audit.ts'
import { objectAt, withMetadata } from '#shared/json/fields.ts'
import { readStatus } from '#shared/tools/fleet/status/status.ts'
import { listStatusCells, listStatusColumns } from '#shared/tools/fleet/status/table.ts'
import { forecastOutage } from '#shared/tools/fleet/verified-list/forecast/count.ts'
import { FORECAST_ANNOTATION } from '#shared/tools/fleet/verified-list/role.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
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

// A controller's refresh counts the workloads that would come back, and status shows the count.

useWorld()

const SYNCING = { controller: { sync: true, webhookTokenEnv: 'HOOK' } }
const commands = { kubectl: 'kubectl', sync: 'sync', update: 'run `sync`', doctor: 'doctor' }

/** A synced cluster with a signed workload and an unsigned one. */
async function startSynced(usual: Files = {}) {
  const [web, old] = [await world.push('web', ['release']), await world.push('old', [])]
  const cluster = await start({ web: web.pinned, old: old.pinned })
  const { platform, client } = cluster
  await cluster.deploy(usual)
  expect(await cluster.refresh({ ...usual, ...SYNCING })).toMatchObject({ errors: [] })
  cluster.requests.length = 0
  async function open(files: Files) {
    const deployment = await load(files)
    const subject = { deployment, cluster: deployment.config.clusters[0]!, hash: platform.hash }
    return { ...subject, connect: async () => client }
  }
  const status = async (files = usual) =>
    readStatus({
      ...(await open(files)),
      fetch: platform.fetch,
      signal,
      version: packageVersion(),
      readCaBundle: async () => undefined,
      commands,
      now: world.clock.now,
      timeoutMs: 60_000,
    })
  return Object.assign(cluster, {
    status,
    readCount: async (files = usual) => (await status(files)).replacements?.forecast,
    async audit() {
      const target = await open(usual)
      const { clusters } = await auditClusters(target.deployment, [target], {
        platform,
        signal,
        forecastOutage: (_, ...rest) => forecastOutage(target, ...rest),
      })
      return clusters[0]?.replacements
    },
  })
}

type Cluster = Awaited<ReturnType<typeof startSynced>>

const validating = (expression: string) => ({
  documents: [validatingDocument({ validations: [{ expression }] })],
})

testVariants<[string, Files, number]>([
  ['an image policy', {}, 1],
  ['a ValidatingPolicy that the Pods pass', validating('true'), 1],
  ['one that they fail', validating('has(object.spec.securityContext)'), 0],
  ['one that needs the functions', validating('time.now().getHours() < 24'), 0],
])(
  'with %s, status has the count of the audit, and a note if it is 0',
  async (_, files, comeBack) => {
    const cluster = await startSynced(files)
    const { replacements, problems } = await cluster.status()
    const expected = { workloads: 2, comeBack }
    expect([replacements?.forecast, await cluster.audit()]).toMatchObject([expected, expected])
    expect(problems.filter(({ type }) => type === 'replacements-none')).toEqual(
      comeBack > 0
        ? []
        : [
            {
              level: 'note',
              type: 'replacements-none',
              message: expect.stringMatching(/^0 of 2 workloads would come back/),
              fix: expect.stringContaining('countersign audit --cluster prod'),
            },
          ],
    )
  },
)

test.each<[string, 'tag' | 'pinned', object, boolean]>([
  ['a tag that admission has yet to pin fails', 'tag', { pin: 'workloads' }, true],
  ['a pinned tag does not fail', 'pinned', { pin: 'workloads' }, false],
  ['a tag that the config leaves alone does not fail', 'tag', { pin: 'pods' }, false],
])('in a template, %s the status', async (_, form, own, fails) => {
  const files = { cluster: own }
  const cluster = await startSynced(files)
  const api = await world.push('api', ['release'])
  const image = form === 'tag' ? api.pinned.split('@')[0]! : api.pinned
  cluster.put('/apis/apps/v1/deployments/api', {
    metadata: { name: 'api', namespace: 'shop', uid: 'api' },
    spec: { replicas: 1, template: { spec: { containers: [{ name: 'app', image }] } } },
  })
  await cluster.refresh(files)
  const { problems, replacements } = await cluster.status()
  expect(replacements?.forecast?.workloads).toBe(3)
  expect(problems.filter(({ type }) => type === 'replacements-unpinned')).toMatchObject(
    fails ? [{ level: 'fail', message: expect.stringMatching(/^1 workload would not/) }] : [],
  )
})

test("the table and the audit's page show the count with its time", async () => {
  const found = await (await startSynced()).status()
  const cell = `1 of 2 at ${new Date(world.clock.now).toISOString().slice(0, 16)}Z`
  expect(listStatusCells(found)[listStatusColumns([found]).indexOf('Come back')]).toBe(cell)
  expect(JSON.stringify(renderStatus({ exitCode: 0, time: '', clusters: [found] }))).toContain(cell)
})

test(
  "the count is an upper bound if the cluster's own admission policies were not read",
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    cluster.interfere = (request) => (request === 'GET /apis' ? refuse(403) : undefined)
    await cluster.refresh()
    const found = await cluster.status()
    expect(found.replacements?.forecast).toMatchObject({ comeBack: 1, ignoresNativePolicies: true })
    expect(listStatusCells(found)).toContainEqual(expect.stringMatching(/^up to 1 of 2 at /))
  },
)

test(
  'a refresh writes the role only for another count, or together with a renewal',
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    const first = await cluster.readCount()
    world.clock.now += 60_000
    await cluster.refresh()
    expect([cluster.listWrites(), await cluster.readCount()]).toEqual([[], first])
    cluster.images.other = (await world.push('other', [])).pinned
    await cluster.refresh()
    expect(await cluster.readCount()).toMatchObject({ workloads: 3, comeBack: 1 })
    passHours(1)
    await cluster.refresh()
    expect(Date.parse((await cluster.readCount())!.time)).toBe(world.clock.now)
    expect(cluster.listWrites()).toEqual([`PUT ${ROLE}`, `PUT ${ROLE}`])
  },
)

test(
  'a login that cannot read the webhooks keeps an equal count, and records another as an upper bound',
  FULL_ONLY,
  async () => {
    const cluster = await startSynced()
    async function refreshAndCount() {
      cluster.interfere = (request) => (request.includes('/admissionreg') ? refuse(403) : undefined)
      await cluster.refresh()
      cluster.interfere = () => undefined
      return cluster.readCount()
    }
    const first = await cluster.readCount()
    world.clock.now += 60_000
    expect(await refreshAndCount()).toEqual(first)
    cluster.images.other = (await world.push('other', [])).pinned
    expect(await refreshAndCount()).toMatchObject({ workloads: 3, isUpperBound: true })
  },
)

test('while the functions are down, status has the last count, and the cluster fails closed', async () => {
  const cluster = await startSynced()
  const first = await cluster.readCount()
  cluster.isDown = true
  passHours(2)
  await cluster.refresh()
  const { status, failsClosed, replacements } = await cluster.status()
  expect([status, failsClosed, replacements?.forecast]).toEqual(['not-protected', true, first])
})

describe('status shows no count', () => {
  const annotate = ({ objects }: Cluster, edit: (text: string) => string) => {
    const role = objects.get(ROLE)!
    const annotations = objectAt(role, 'metadata', 'annotations')
    const text = edit(String(annotations[FORECAST_ANNOTATION]))
    objects.set(
      ROLE,
      withMetadata(role, { annotations: { ...annotations, [FORECAST_ANNOTATION]: text } }),
    )
  }

  testVariants<[string, (cluster: Cluster) => unknown, Files?]>(
    [
      ['if the list has expired', () => passHours(24)],
      ['if the binding is gone', ({ objects }) => objects.delete(BINDING)],
      [
        'if an earlier version has rewritten the rules and kept the annotation',
        (it) => it.editRole({ rules: [{ ...it.getRules()[0], resourceNames: ['shop 0= 0= 0='] }] }),
      ],
      [
        'if the annotation has no number',
        (it) => annotate(it, (text) => text.replace('=1 ', '=x ')),
      ],
      ['if it counts more than all', (it) => annotate(it, (text) => text.replace('=1 ', '=3 '))],
      [
        'if the files have a further policy',
        () => undefined,
        validating('time.now().getHours() < 24'),
      ],
      [
        'if the webhooks ask for the hashes of earlier policies',
        async (it) => {
          await it.deploy({ name: 'next' })
          await it.refresh({ name: 'next' })
        },
        { name: 'next' },
      ],
      [
        'if a refresh could not list every workload',
        async (it) => {
          it.interfere = (request) => (request.endsWith('/cronjobs') ? refuse(403) : undefined)
          await it.refresh()
        },
      ],
      [
        'if a refresh was cut short',
        async ({ platform }) =>
          createController(await load(), { ...platform, maxVerifyingRequests: 1 })('prod', signal),
      ],
      [
        'if the count would take more CPU than the platform has',
        async ({ platform }) => {
          const control = createController(await load(), { ...platform, maxCountedChecks: 1 })
          expect(await control('prod', signal)).toMatchObject({ errors: [] })
        },
      ],
      [
        'if a refresh without a confirmation has revoked an entry',
        async (it) => {
          it.isDown = true
          await it.refresh({ config: { registries: { allow: ['other.test'] } } })
        },
      ],
    ],
    (_, at) => [0, 7].includes(at),
  )('%s', async (_, change, files) => {
    const cluster = await startSynced()
    expect(await cluster.readCount()).toMatchObject({ comeBack: 1 })
    await change(cluster)
    expect(await cluster.readCount(files)).toBeUndefined()
  })
})
