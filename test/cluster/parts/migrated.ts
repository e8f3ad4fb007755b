import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { denyIf, is, kinds, oldPolicy } from '#test/cli/commands/migrate/validate/setup.ts'
import { countersign } from '#test/cli/harness.ts'
import { gadgets, withSpec } from '#test/shared/tools/apiserver/kinds/definition.ts'
import type { Namespace } from './namespace.ts'
import { type Metadata, pod, workload } from './objects.ts'
import { ns, stage } from './suite.ts'

const GOOD = 'registry.example/web:1'
const LATEST = 'registry.example/web:latest'
const BETA = 'registry.example/web:beta'
const NO_LATEST = 'Policy no-latest failed: Use a tag other than latest.'

const GADGETS = gadgets(
  withSpec({ type: 'object', properties: { plan: { type: 'string' }, size: { type: 'integer' } } }),
)
const WIDGETS = JSON.parse(
  JSON.stringify(GADGETS).replaceAll('gadget', 'widget').replace('Gadget', 'Widget'),
)

const configMap = (metadata: Metadata, data: object = {}) => ({
  apiVersion: 'v1',
  kind: 'ConfigMap',
  metadata,
  data,
})

/** What a kubelet writes when its node joins. */
const JOINING = [
  { apiVersion: 'v1', kind: 'Node', metadata: { name: 'worker' } },
  {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSINode',
    metadata: { name: 'worker' },
    spec: { drivers: [] },
  },
]

/** Migrates a file, and puts the result in force. It is given the CRD of Gadget, and not that of Widget. */
async function moveFromKyverno(file: string): Promise<void> {
  const { project, neighbours } = stage
  project.write({ policies: await migrate(file), cluster: { context: 'test' } })
  await project.deploy()
  await project.countersign('sync --cluster prod-eu --token-file cluster.token')
  await neighbours.inForce()
}

async function migrate(file: string): Promise<object[]> {
  const { workspace } = stage
  const out = path.join(workspace.folder, `migrated-${path.parse(file).name}`)
  const inputs = [file, workspace.write('gadgets.json', GADGETS)]
  const flags = ['--validate', '--kyverno-version=1.17', '--exception-namespace=*', `--out=${out}`]
  const ran = await countersign(['migrate', ...flags, ...inputs])
  expect(ran.code, ran.out + ran.err).toBe(0)
  const folder = path.join(out, 'policies')
  return readdirSync(folder).map((name) => parse(readFileSync(path.join(folder, name), 'utf8')))
}

/** The requests that Kyverno's CLI cannot play, under migrated ClusterPolicies. They stay synced, so this is the last block of its file. */
export function describeMigrated(): void {
  describe('that were migrated from ClusterPolicies', () => {
    let older: Namespace
    let idle: Namespace
    beforeAll(async () => {
      const { plane } = stage
      for (const definition of [GADGETS, WIDGETS])
        await plane.api(
          'POST',
          '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
          definition,
        )
      older = await stage.namespace('older')
      await older.kubectl('label namespace older stage=production')
      await older.kubectl('create -f -', configMap({ name: 'unowned', labels: { shared: 'yes' } }))
      await older.create(workload('Deployment', BETA, {}, { replicas: 2 }))
      idle = await stage.namespace('idle')
      await idle.create(workload('Deployment', LATEST, {}, { replicas: 0 }))
      await vi.waitUntil(async () => (await older.list('Pod')).length === 2, 60_000)
      await moveFromKyverno(path.join(import.meta.dirname, 'cluster-policies.yaml'))
    })

    test('a new Pod costs one call, and its ReplicaSet none', async () => {
      await ns.create(workload('Deployment', GOOD))
      await expect.poll(() => ns.images('Pod')).toEqual([GOOD])
      const created = ns.calls().filter(({ request }) => request?.operation === 'CREATE')
      const sent = created.map(({ request }) => request?.kind.kind)
      expect(sent.filter((kind) => kind !== 'ConfigMap')).toEqual(['Deployment', 'Pod'])
    })

    test("a new violation is denied with the rule's message, unless a precondition is false", async () => {
      for (const kind of ['Pod', 'Deployment', 'CronJob'] as const)
        expect(await ns.refusal('create -f -', workload(kind, LATEST))).toContain(NO_LATEST)
      await ns.create(workload('Deployment', LATEST, { name: 'sandbox' }))
      await expect.poll(() => ns.images('Pod')).toEqual([LATEST])
    })

    test('a compliant Deployment cannot be made to violate', async () => {
      await ns.create(workload('Deployment', GOOD))
      expect(await ns.refusal(`set image deployment/web app=${LATEST}`)).toContain(NO_LATEST)
    })

    test('an older Deployment is scaled, updated and deleted while it violates', async () => {
      await older.kubectl('scale deployment/web --replicas=1')
      await expect.poll(() => older.images('Pod')).toEqual([BETA])
      await older.kubectl('label deployment/web team=shop')
      await older.kubectl('set image deployment/web app=registry.example/other:beta')
      // What the controllers create for the new template is a new violation.
      await expect.poll(() => older.events()).toContain('Use a released tag.')
      await older.kubectl('delete deployment/web --cascade=foreground')
      expect(await older.versions()).toEqual([])
    })

    test('as in Kyverno, a rule with preconditions denies the update of an older object', async () => {
      expect(await idle.refusal('label deployment/web team=shop')).toContain(NO_LATEST)
    })

    test('without allowExistingViolations, an unrelated update of an older object is denied', async () => {
      expect(await older.refusal('annotate configmap/unowned a=b')).toContain('Name the owner.')
      await older.kubectl('patch configmap/unowned -p {"data":{"owner":"shop"}}')
      await older.kubectl('annotate configmap/unowned a=b')
    })

    test('a rule applies only where both of its selectors do', async () => {
      const shared = configMap({ name: 'shared', labels: { shared: 'yes' } })
      expect(await older.refusal('create -f -', shared)).toContain('Name the owner.')
      await older.kubectl('create configmap private')
      await ns.kubectl('create -f -', shared)
    })

    test('an ephemeral container is judged', async () => {
      await ns.create(pod(GOOD))
      expect(await ns.refusal(`debug web --profile=general --image=${LATEST}`)).toContain(NO_LATEST)
      await ns.kubectl(`debug web --profile=general --image=${GOOD}`)
      expect(await ns.images('Pod')).toEqual([GOOD, GOOD])
    })

    test('a deletion is denied by the labels of the old object', async () => {
      await ns.kubectl('create -f -', configMap({ name: 'ledger', labels: { keep: 'yes' } }))
      expect(await ns.refusal('delete configmap/ledger')).toContain('ledger has to stay.')
      await ns.kubectl('label configmap/ledger keep-')
      await ns.kubectl('delete configmap/ledger')
    })

    test('kubectl exec is denied by its command', async () => {
      await ns.create(pod(GOOD))
      expect(await ns.refusal('exec web -- sh')).toContain('No shell in web.')
      // The API server looks for the Pod's node after admission.
      expect(await ns.refusal('exec web -- date')).toContain('does not have a host assigned')
    })

    test('a field that is compared with the old object cannot change', async () => {
      await ns.kubectl('create -f -', configMap({ name: 'site' }, { region: 'eu' }))
      await ns.kubectl('patch configmap/site -p {"data":{"zone":"a"}}')
      for (const region of ['"us"', 'null']) {
        expect(await ns.refusal(`patch configmap/site -p {"data":{"region":${region}}}`)).toContain(
          'The region cannot change.',
        )
      }
    })

    test('a cluster-scoped kind is denied, except to the excluded subjects', async () => {
      const create = (verb: string, flags: string) =>
        `create clusterrole a --verb=${verb} --resource=roles --dry-run=server --as-group=system:masters ${flags}`
      const installer = (namespace: string) => `--as=system:serviceaccount:${namespace}:installer`
      expect(await ns.refusal(create('escalate', installer('older')))).toContain(
        'A role may not escalate.',
      )
      await ns.kubectl(create('get', '--as=ann'))
      await ns.kubectl(create('escalate', '--as=ann --as-group=platform'))
      await ns.kubectl(create('escalate', installer('default')))
    })

    test.each([
      ['with', 'Gadget'],
      ['without', 'Widget'],
    ])('a custom kind is judged %s its CRD in the input', async (_, kind) => {
      const create = (spec: object) =>
        stage.plane.send(
          'POST',
          `/apis/example.com/v1/namespaces/${ns.name}/${kind.toLowerCase()}s?dryRun=All`,
          { apiVersion: 'example.com/v1', kind, metadata: { name: 'a' }, spec },
        )
      expect((await create({ size: 4 })).text).toContain('The size is at most 3.')
      expect(await create({ size: 3 })).toMatchObject({ code: 201 })
      expect(await create({ size: 4, plan: 'large' })).toMatchObject({ code: 201 })
    })

    test('an exception exempts a Deployment and its Pods, and only the kinds that it names', async () => {
      await ns.create(workload('Deployment', LATEST, { name: 'legacy' }))
      await expect.poll(() => ns.images('Pod')).toEqual([LATEST])
      const job = workload('Job', LATEST, { name: 'legacy' })
      expect(await ns.refusal('create -f -', job)).toContain(NO_LATEST)
    })

    test('an override makes one namespace audit', async () => {
      const lab = await stage.namespace('lab-1')
      await lab.create(workload('Deployment', LATEST))
      await expect.poll(() => lab.images('Pod')).toEqual([LATEST])
      await expect.poll(() => lab.audited()).toContain('Use a tag other than latest.')
    })

    test("a Pod's deletion can be finished while the functions are down", async () => {
      const shared = is('{{ request.object.spec.hostPID || `false` }}', 'Equals', true)
      await moveFromKyverno(stage.workspace.write('isolated.json', oldPolicy(denyIf(shared))))
      for (const name of ['ending', 'running'])
        await ns.create(pod(GOOD, { name }, { nodeName: 'worker' }))
      await ns.kubectl('delete pod/ending --wait=false')
      await stage.functions.while({ validate: 'down' }, async () => {
        expect(await ns.refusal('delete pod/running')).toContain('failed calling webhook')
        await ns.kubectl('delete pod/ending --force')
      })
    })

    test('under a rule for every kind, a node joins even while the functions are down', async () => {
      const rule = { match: kinds('*'), exclude: kinds('ConfigMap') }
      const owned = oldPolicy({ pattern: { metadata: { labels: { owner: '?*' } } } }, rule)
      await moveFromKyverno(stage.workspace.write('owned.json', owned))
      const kubelet = '--as=system:node:worker --as-group=system:nodes --as-group=system:masters'
      expect(await ns.refusal('create -f -', JOINING[1])).toContain('Policy old failed')
      await stage.functions.while({ validate: 'down' }, async () => {
        expect(await ns.refusal('create -f -', JOINING[1])).toContain('failed calling webhook')
        for (const object of JOINING) await ns.kubectl(`create -f - ${kubelet}`, object)
        await ns.kubectl('label node/worker zone=a')
      })
    })
  })
}
