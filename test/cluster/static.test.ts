import { readFileSync, rmSync } from 'node:fs'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Document } from 'yaml'
import type { ClusterStatus } from '#shared/tools/fleet/status/report.ts'
import { labelling } from '#test/fakes/pod-mutations.ts'
import { hashOf } from '#test/fakes/review.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import type { ControlPlane } from './parts/control-plane.ts'
import { type Outage, TOO_OLD } from './parts/functions.ts'
import { readBlocks } from './parts/guide.ts'
import { pod } from './parts/objects.ts'
import { MISSING } from './parts/programs.ts'
import { guardBreakGlass, waitForRbac } from './parts/rbac.ts'
import {
  addWorkspace,
  GUARD,
  openStaticProject,
  PODS,
  type StaticProject,
  tryCreating,
} from './parts/static.ts'
import { ADMISSION } from './parts/sync.ts'
import { owned } from './parts/verified-list/objects.ts'
import { SERVER_MINOR } from './parts/version.ts'
import { succeeded, Workspace } from './parts/workspace.ts'

const VALIDATING = `${ADMISSION}/validatingwebhookconfigurations`
const FLAVOUR = ['clusters', 0, 'webhooks', 'flavour']
const DOWN = { mutate: 'down', validate: 'down' } as const

let project: StaticProject
let plane: ControlPlane

/** This machine does not trust the endpoint's certificate. */
const listProblems = ({ problems }: Pick<ClusterStatus, 'problems'>) =>
  problems.filter(({ type }) => type !== 'certificate').map(({ level, type }) => `${level} ${type}`)

async function listStored(): Promise<string[]> {
  const lists = ['mutating', 'validating'].map(async (phase) =>
    JSON.parse(await plane.api('GET', `${ADMISSION}/${phase}webhookconfigurations`)),
  )
  return (await Promise.all(lists))
    .flatMap(({ items }) => items)
    .map(({ metadata }) => metadata.name)
}

const tryUnsigned = (server = plane) =>
  tryCreating(server, pod(project.images.unsigned.tag, { name: 'unsigned' }))

// These tell one story, in their order.
describe.skipIf(MISSING.length > 0 || SERVER_MINOR < 37)('static webhooks', () => {
  const workspace = new Workspace()
  beforeAll(async () => {
    project = await openStaticProject(workspace)
    plane = await project.startServer(workspace)
    await vi.waitFor(() => plane.api('GET', '/api/v1/namespaces/default'), 60_000)
    await guardBreakGlass(plane.api)
  })
  afterEach(() => project.restoreConfig())
  afterAll(() => workspace.close())

  test('deny an unsigned Pod, and pin a signed one', async () => {
    const { signed } = project.images
    expect(await tryUnsigned()).toBe('denied')
    const stored = JSON.parse(await plane.api('POST', PODS, pod(signed.tag)))
    expect(stored.spec.containers[0].image).toBe(signed.pinned)
  })

  test('status, audit and sync agree that they answer, and sync adds no second set', async () => {
    const status = await project.status()
    expect({ ...status, problems: listProblems(status) }).toMatchObject({
      code: 0,
      status: 'protected',
      webhooks: 'static',
      coverage: { images: 1, denying: 1 },
      problems: [],
    })
    expect(await project.audit()).toMatchObject({
      code: 0,
      webhooks: 'static',
      coverage: { images: 1, denying: 1, auditing: 0 },
    })
    expect(await project.sync()).toMatchObject({
      code: 0,
      status: 'unchanged',
      changes: [],
      tested: true,
      functions: 'current',
    })
    expect(await listStored()).toEqual([])
  })

  testVariants<[string, Outage, number, string]>([
    ['are down', { validate: 'down' }, 1, 'fail functions-down'],
    ['are too old', TOO_OLD, 2, 'unknown functions-too-old'],
  ])('status finds them although the functions %s', async (_, outage, code, problem) => {
    const found = await project.functions.while(outage, () => project.status())
    expect([found.code, found.webhooks, listProblems(found)]).toEqual([code, 'static', [problem]])
  })

  test('status advises the key to a config without it', FULL_ONLY, async () => {
    project.editConfig((config) => config.deleteIn(FLAVOUR))
    const found = await project.status()
    expect([found.code, listProblems(found)]).toEqual([0, ['note webhooks-flavour']])
  })

  test('an audit whose login may not create a Pod cannot tell', FULL_ONLY, async () => {
    const rules = '--verb=get,list --resource=*.*'
    succeeded(await plane.kubectl(`create clusterrole reader ${rules}`))
    succeeded(
      await plane.kubectl('create clusterrolebinding reader --clusterrole=reader --user=reader'),
    )
    await waitForRbac(plane.api)
    const admin = JSON.parse(readFileSync(`${workspace.folder}/.kube/config`, 'utf8'))
    const users = [{ name: 'test', user: { ...admin.users[0].user, as: 'reader' } }]
    const login = workspace.write('reader.json', { ...admin, users })
    expect(await project.audit(`--kubeconfig ${login}`)).toMatchObject({
      pods: 1,
      webhooks: 'unknown',
    })
  })

  test('the check of deploy keeps the cluster able to call', FULL_ONLY, async () => {
    const deploy = await project.openLambda()
    const tokens = ['clusters', 0, 'tokens']
    const changes: [(config: Document) => unknown, number][] = [
      [(config) => config.setIn(tokens, [hashOf('next')]), 1],
      // Under another name the cluster has left the config, and only a dry-run Pod shows its calls.
      [(config) => config.setIn(['clusters', 0, 'name'], 'renamed'), 1],
      [(config) => config.addIn(tokens, hashOf('next')), 0],
    ]
    for (const [change, code] of changes) {
      project.restoreConfig()
      project.editConfig(change)
      const { said, ...result } = await deploy()
      expect(result, said).toEqual({ code, hasMoved: code === 0 })
    }
  })

  test(
    "a stored set stays until the guide's steps remove it, and no Pod gets in meanwhile",
    FULL_ONLY,
    async () => {
      const { out } = await project.run('webhooks --cluster prod-eu --flavour url')
      succeeded(await plane.kubectl('apply -f -', out))
      expect(await project.sync()).toMatchObject({ code: 1, status: 'drift', changes: [] })
      expect(listProblems(await project.status())).toEqual(['fail webhooks-drifted'])
      expect(await listStored()).toHaveLength(2)
      const [ask, remove = ''] = readBlocks('api-server.md', 'Replace stored webhooks', 'sh')
      expect(
        succeeded(await project.project.shell(ask))
          .stdout.trim()
          .split('\n'),
      ).toHaveLength(2)
      succeeded(await project.project.shell(remove))
      expect([await listStored(), await tryUnsigned()]).toEqual([[], 'denied'])
    },
  )

  test(
    'an API server that emulates 1.36 counts as that version, and loads them behind the gate',
    FULL_ONLY,
    async () => {
      const own = addWorkspace(workspace)
      onTestFinished(() => own.close())
      const gate = '--feature-gates=ManifestBasedAdmissionControlConfig=true'
      const older = await project.startServer(own, '--emulated-version=1.36', gate)
      await expect.poll(() => tryUnsigned(older)).toBe('denied')
      const look = async () => {
        const found = await project.status(`--kubeconfig ${own.folder}/.kube/config`)
        return [found.webhooks, listProblems(found).includes('note kubernetes-version')]
      }
      expect(await look()).toEqual(['static', true])
      project.editConfig((config) => config.setIn(['clusters', 0, 'kubernetes'], '1.36'))
      expect(await look()).toEqual(['static', false])
    },
  )

  test('an API server that emulates 1.35 does not start with the files', FULL_ONLY, async () => {
    const started = project.startServer(addWorkspace(workspace), '--emulated-version=1.35')
    await expect(started).rejects.toThrow(/ManifestBasedAdmissionControlConfig/)
  })

  test(
    'are read again, and get requests about webhook configurations, which an outage then stops',
    FULL_ONLY,
    async () => {
      const create = (name: string) => tryCreating(plane, { metadata: { name } }, VALIDATING)
      await project.install(GUARD)
      await expect.poll(() => create('forbidden')).toBe('denied')
      expect(await create('other')).toBe('admitted')
      expect(await project.functions.while(DOWN, () => create('other'))).toContain(
        'failed calling webhook',
      )
    },
  )

  test('once their files are deleted, no command believes the config', async () => {
    const leave = () => project.run('clusters remove prod-eu --dry-run')
    expect((await leave()).code).toBe(2)
    for (const phase of ['validating', 'mutating'])
      rmSync(`${project.serverFolder}/${phase}-webhooks/countersign.yaml`)
    const { signed } = project.images
    const tryPinning = async () =>
      (await plane.send('POST', `${PODS}?dryRun=All`, pod(signed.tag, { name: 'next' }))).text
    await expect.poll(() => tryUnsigned()).toBe('admitted')
    await expect.poll(tryPinning).toContain(`"${signed.tag}"`)
    expect(await project.status()).toMatchObject({ code: 1, webhooks: 'missing' })
    expect(await project.audit()).toMatchObject({ webhooks: 'missing', coverage: { denying: 0 } })
    expect(await project.sync()).toMatchObject({ code: 1, status: 'drift', tested: false })
    expect([await listStored(), (await leave()).code]).toEqual([[], 0])
  })

  // The cluster has stored webhooks from here on, because static ones cannot use the verified list.
  test(
    'a MutatingAdmissionPolicy in place of a MutatingPolicy lets a listed Pod start in an outage',
    FULL_ONLY,
    async () => {
      const { signed, unsigned } = project.images
      const policy = labelling('team', 'team', "'shop'")
      const release = async (policies: string | object) => {
        workspace.write('policies/all.yaml', policies)
        await project.project.deploy()
        expect(await project.sync()).toMatchObject({ code: 0, status: 'synced' })
        await waitForRbac(plane.api)
        return (await project.status()).replacements?.obstacles
      }
      const replace = () => plane.send('POST', `${PODS}?dryRun=All`, owned(signed.pinned))
      project.editConfig((config) => config.deleteIn(FLAVOUR))
      await plane.api('POST', PODS, owned(signed.pinned))
      expect(await project.run('clusters add prod-eu --with replacements --yes')).toMatchObject({
        code: 0,
      })
      expect(await release(policy)).toMatchObject([{ reason: 'mutating-policy' }])
      expect((await project.functions.while(DOWN, replace)).text).toContain(
        'failed calling webhook',
      )

      const { metadata } = policy
      const spec = { ...policy.spec, reinvocationPolicy: 'Never' }
      await plane.api('POST', `${ADMISSION}/mutatingadmissionpolicies`, { metadata, spec })
      await plane.api('POST', `${ADMISSION}/mutatingadmissionpolicybindings`, {
        metadata,
        spec: { policyName: metadata.name },
      })
      expect(await release('')).toEqual([])
      await project.functions.while(DOWN, async () => {
        await expect
          .poll(async () => JSON.parse((await replace()).text).metadata.labels)
          .toMatchObject({ team: 'shop' })
        expect(await tryCreating(plane, owned(unsigned.pinned))).toContain('failed calling webhook')
      })
    },
  )
})
