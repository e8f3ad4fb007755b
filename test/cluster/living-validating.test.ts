// @module-tag full

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { describeVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { describeExport } from './parts/exported.ts'
import { describeMigrated } from './parts/migrated.ts'
import { type KubeObject, type Metadata, pod, type Workload, workload } from './parts/objects.ts'
import { describeCluster, installed, ns, stage } from './parts/suite.ts'
import { validatingPolicy } from './parts/validating.ts'
import { succeeded } from './parts/workspace.ts'

const IMAGE = 'registry.example/web:1'
const NO_IPC = 'object.spec.?hostIPC.orValue(false) == false'
const DENIED = 'Policy no-ipc failed: hostIPC is not allowed'
const FIX = '--type=merge -p {"spec":{"template":{"spec":{"hostIPC":false}}}}'
const EXEMPT = "request.namespace in resource.Get('v1', 'configmaps', 'default', 'exempt').data"

const noIpc = (expression: string, spec: object = {}) =>
  validatingPolicy({ name: 'no-ipc' }, [expression, 'hostIPC is not allowed'], spec)

/** An object whose Pods violate the policy. */
function violating(kind: Workload, metadata: Metadata = {}, spec: object = {}): KubeObject {
  const object = workload(kind, IMAGE, metadata, { ...spec })
  const { template = object } = object.spec.jobTemplate?.spec ?? object.spec
  template.spec.hostIPC = true
  return object
}

/** Creates objects that have so many Pods before Countersign is turned on. */
function createOlder(objects: KubeObject[], pods: number): Promise<void> {
  return stage.beforeWebhooks(async () => {
    for (const object of objects) await ns.create(object)
    await expect.poll(() => ns.list('Pod')).toHaveLength(pods)
  })
}

const listHostIpc = async () => (await ns.list('Pod')).map(({ spec }) => spec.hostIPC ?? false)

describeCluster('objects under ValidatingPolicies', () => {
  let cluster: object
  beforeAll(async () => {
    const { plane, functions, workspace } = stage
    for (const line of [
      'create configmap exempt --from-literal=lab=yes',
      'create secret generic key --from-literal=key=Tr0ub4dor',
      'create serviceaccount reader',
      'create role reader --verb=get --resource=configmaps,secrets',
      'create rolebinding reader --role=reader --serviceaccount=default:reader',
    ])
      succeeded(await plane.kubectl(`--namespace=default ${line}`))
    const token = succeeded(await plane.kubectl('--namespace=default create token reader'))
    functions.env.API_TOKEN = token.stdout.trim()
    const kubeconfig = parse(readFileSync(path.join(workspace.folder, '.kube/config'), 'utf8'))
    const { server } = kubeconfig.clusters[0].cluster
    cluster = { api: { server, tokenEnv: 'API_TOKEN', caFile: 'ca.pem' } }
  })

  describeExport()

  describeVariants([
    ['the user', noIpc(`${NO_IPC} || request.userInfo.username == 'installer'`)],
    [
      'a ConfigMap',
      noIpc(NO_IPC, { matchConditions: [{ name: 'not-exempt', expression: `!(${EXEMPT})` }] }),
    ],
    ['the old object', noIpc(`${NO_IPC} && (oldObject == null || oldObject.kind == object.kind)`)],
  ])('that read %s', (_, policy) => {
    installed(() => ({ policies: [policy], cluster }))

    test('a Deployment rolls away from its violation, and back only to what complies', async () => {
      await createOlder([violating('Deployment', {}, { replicas: 2 })], 2)
      await ns.rollOut()
      await ns.kubectl(`patch deployment/web ${FIX}`)
      await ns.rollOut()
      expect(await ns.refusal('rollout undo deployment/web')).toContain(DENIED)
      await ns.kubectl(`set image deployment/web app=${IMAGE}.1`)
      await ns.rollOut()
      await ns.kubectl('rollout undo deployment/web')
      await ns.rollOut()
      await ns.atRest()
      expect(await ns.images('Pod')).toEqual([IMAGE, IMAGE])
      expect(await listHostIpc()).toEqual([false, false])
    })

    test('a violating Deployment shrinks, does not grow, and can then be fixed', async () => {
      await createOlder([violating('Deployment', {}, { replicas: 3 })], 3)
      await ns.rollOut()
      await ns.kubectl('scale deployment/web --replicas=1')
      await expect.poll(listHostIpc).toEqual([true])
      await ns.kubectl('scale deployment/web --replicas=2')
      await expect
        .poll(() => ns.calls().some(({ response }) => response?.allowed === false))
        .toBe(true)
      await ns.atRest()
      expect(await listHostIpc()).toEqual([true])
      // The Deployment controller starts no rollout while it cannot finish scaling.
      await ns.kubectl('scale deployment/web --replicas=1')
      await ns.kubectl(`patch deployment/web ${FIX}`)
      await ns.rollOut()
      await expect.poll(listHostIpc).toEqual([false])
    })

    test('a violating Job completes, and no new one is admitted', async () => {
      await createOlder([violating('Job'), violating('CronJob', { name: 'nightly' })], 1)
      await ns.runPods({ phase: 'Succeeded' })
      await ns.kubectl('wait job/web --for=condition=Complete --timeout=60s')
      expect(await ns.refusal('create job now --from=cronjob/nightly')).toContain(DENIED)
      await ns.atRest()
      expect((await ns.list('Pod')).map(({ metadata }) => metadata.finalizers)).toEqual([undefined])
    })

    test('violating objects are deleted in the foreground and lose their finalizers', async () => {
      const kinds = ['Deployment', 'ReplicaSet', 'StatefulSet', 'Job', 'Pod'] as const
      const finalizers = ['example.com/hold']
      const names = kinds.map((kind) => `${kind}/${kind.toLowerCase()}`).join(' ')
      await createOlder(
        kinds.map((kind) => violating(kind, { name: kind.toLowerCase(), finalizers })),
        kinds.length,
      )
      await ns.kubectl(`delete ${names} --cascade=foreground --wait=false`)
      for (const kind of kinds) {
        const getFinalizers = async () =>
          (await ns.get(kind, kind.toLowerCase())).metadata.finalizers
        await expect.poll(getFinalizers).toEqual(finalizers)
      }
      await ns.kubectl(`patch ${names} --type=merge -p {"metadata":{"finalizers":null}}`)
      await expect.poll(() => ns.versions()).toEqual([])
    })
  })

  describe('with exceptions, subresources and Secrets', () => {
    const decode = (secret: string) => `string(base64.decode(${secret}.data.key))`
    const quoting = (secret: string): [string, string] => [
      `{'a': true}[${decode(secret)}]`,
      'not a',
    ]
    const policies = [
      noIpc(NO_IPC),
      {
        apiVersion: 'policies.kyverno.io/v1',
        kind: 'PolicyException',
        metadata: { name: 'legacy', namespace: 'default' },
        spec: {
          policyRefs: [{ kind: 'ValidatingPolicy', name: 'no-ipc' }],
          matchConditions: [
            { name: 'image', expression: "object.spec.containers.all(c, c.image == 'legacy')" },
          ],
        },
      },
      validatingPolicy(
        { name: 'no-scale' },
        ["request.kind.kind != 'Scale'", 'do not scale by hand'],
        {},
        { apiGroups: ['apps'], resources: ['deployments', 'deployments/scale'] },
      ),
      validatingPolicy(
        { name: 'quotes' },
        quoting('object'),
        { validationActions: ['Audit'] },
        { resources: ['secrets'] },
      ),
      validatingPolicy(
        { name: 'fetches' },
        quoting("resource.Get('v1', 'secrets', 'default', 'key')"),
        {},
        { resources: ['services'] },
      ),
    ]
    installed(() => ({ policies, cluster }))

    test('an exception for Pods lets their workloads run, and stops no others', async () => {
      const exempt = (kind: Workload) =>
        JSON.parse(JSON.stringify(violating(kind)).replace(IMAGE, 'legacy'))
      await ns.create(exempt('Deployment'))
      await ns.create(exempt('CronJob'))
      await ns.create(workload('Deployment', IMAGE, { name: 'good' }))
      expect(await ns.refusal('create -f -', violating('CronJob', { name: 'bad' }))).toContain(
        DENIED,
      )
      await expect.poll(async () => (await ns.images('Pod')).sort()).toEqual(['legacy', IMAGE])
    })

    test('kubectl scale is denied by a policy that forbids it', async () => {
      await ns.create(workload('Deployment', IMAGE))
      expect(await ns.refusal('scale deployment/web --replicas=2')).toContain(
        'do not scale by hand',
      )
    })

    test('a violating mirror Pod is admitted with a warning from a node, and from nobody else', async () => {
      const annotations = { 'kubernetes.io/config.mirror': 'a1' }
      const mirror = pod(IMAGE, { annotations }, { hostIPC: true, nodeName: 'one' })
      expect(await ns.refusal('create -f -', mirror)).toContain(DENIED)
      const node = '--as=system:node:one --as-group=system:nodes --as-group=system:masters'
      expect((await ns.kubectl(`${node} create -f -`, mirror)).stderr).toContain(DENIED)
      await expect.poll(() => ns.audited()).toContain(ADMISSION_SAYS.staticPod)
    })

    test("no denial, audit log or function's log has a Secret's value", async () => {
      await ns.kubectl('create secret generic db --from-literal=key=Tr0ub4dor')
      const denial = await ns.refusal('create service clusterip web --tcp=80')
      const listOutputs = () => [
        denial,
        JSON.stringify(stage.plane.audit()),
        stage.functions.get('validate').lines.join(),
      ]
      const withheld = (policy: string) =>
        expect.stringMatching(`Policy ${policy} error: .{1,200} ${ADMISSION_SAYS.couldQuoteSecret}`)
      await expect
        .poll(listOutputs)
        .toEqual([withheld('fetches'), withheld('quotes'), withheld('fetches')])
      expect(listOutputs().join()).not.toContain('Tr0ub4dor')
    })
  })

  describeMigrated()
})
