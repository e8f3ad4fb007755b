import { readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, describe, expect, test, vi } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { REPORT_APIS, type ReportApi, type toReportObject } from '#shared/events/policy-report.ts'
import {
  type RbacRule,
  SINK_EVENTS_RULES,
  SINK_REPORTS_RULES,
  WRITE_REPORTS_RULES,
} from '#shared/tools/fleet/reports/rights.ts'
import { requireTeam } from '#test/fakes/validating.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { pod, workload } from './parts/objects.ts'
import { UNSIGNED } from './parts/policies.ts'
import { createLogin, installReportCrd } from './parts/reports.ts'
import { describeCluster, images, ns, stage } from './parts/suite.ts'

const READ_RULES: RbacRule[] = [
  { apiGroups: [''], resources: ['pods', 'namespaces'], verbs: ['list'] },
  { apiGroups: ['apps'], resources: ['replicasets'], verbs: ['list'] },
  { apiGroups: ['batch'], resources: ['jobs'], verbs: ['list'] },
]

const STRICT = { matchLabels: { strict: 'true' } }
const ANNOTATIONS = {
  'policies.kyverno.io/category': 'Supply chain',
  'policies.kyverno.io/severity': 'high',
}

function readKubeconfig() {
  return parse(readFileSync(path.join(stage.workspace.folder, '.kube/config'), 'utf8'))
}

/** Writes a kubeconfig file of this name, for a service account with exactly these rights. */
async function writeKubeconfig(name: string, rules: readonly RbacRule[]): Promise<void> {
  const config = readKubeconfig()
  config.users[0].user = { token: await createLogin(stage.plane, name, rules) }
  stage.workspace.write(name, config)
}

/** The exit code and all output of `audit --write-reports`. */
async function audit(login = 'auditor', api = '') {
  const line = `audit --kubeconfig ${login} --write-reports ${api}`
  const { code, stdout, stderr } = await stage.project.run(line)
  return { code, output: stdout + stderr }
}

async function reports(
  api: ReportApi = 'openreports',
): Promise<ReturnType<typeof toReportObject>[]> {
  return JSON.parse(await stage.plane.api('GET', reportsPath(api))).items
}

function reportsPath(api: ReportApi): string {
  const { apiVersion, resource } = REPORT_APIS[api]
  return `/apis/${apiVersion}/namespaces/${ns.name}/${resource}`
}

async function events(): Promise<{ regarding: { kind: string }; action: string }[]> {
  const where = `/apis/events.k8s.io/v1/namespaces/${ns.name}/events`
  const list = await stage.plane.api('GET', `${where}?fieldSelector=reason=PolicyViolation`)
  return JSON.parse(list).items
}

/**
 * Lambda freezes a function 200 ms after its verdict, and a write that takes longer waits for the
 * next review. A test that sends none has to keep the functions awake.
 */
function whileAwake(work: () => Promise<void>): Promise<void> {
  const { get } = stage.functions
  return get('mutate').whileAwake(() => get('validate').whileAwake(work))
}

/** The rules that `countersign rbac` prints for the project's cluster. */
async function printRules(tasks: string): Promise<RbacRule[]> {
  const config = readFileSync(path.join(stage.workspace.folder, 'countersign.yaml'), 'utf8')
  const line = `countersign rbac --cluster ${parse(config).clusters[0].name} --for ${tasks}`
  const objects = parseAllDocuments((await stage.project.shell(line)).stdout).map((each) =>
    each.toJS(),
  )
  return objects.find(({ kind }) => kind === 'ClusterRole').rules
}

describeCluster('reports and Events', () => {
  beforeAll(async () => {
    const { plane, functions } = stage
    const rules = [...SINK_EVENTS_RULES, ...SINK_REPORTS_RULES]
    functions.env.EVENTS_TOKEN = await createLogin(plane, 'sink', rules)
    await writeKubeconfig('auditor', [...READ_RULES, ...WRITE_REPORTS_RULES])
    await writeKubeconfig('reader', READ_RULES)
    const { server } = readKubeconfig().clusters[0].cluster
    const resourceRules = [
      {
        apiGroups: [''],
        apiVersions: ['v1'],
        operations: ['CREATE', 'UPDATE'],
        resources: ['pods'],
      },
    ]
    await stage.install({
      policies: [
        {
          ...stage.policy('signed', { validationActions: ['Audit'] }),
          metadata: { name: 'signed', annotations: ANNOTATIONS },
        },
        stage.policy('strict', { matchConstraints: { resourceRules, objectSelector: STRICT } }),
      ],
      events: { sinks: [{ kind: 'kubernetes' }] },
      cluster: { context: 'test', events: { server, tokenEnv: 'EVENTS_TOKEN', caFile: 'ca.pem' } },
    })
  })

  test('the audit names the CRDs that are missing', async () => {
    expect(await audit()).toEqual({
      code: 2,
      output: expect.stringMatching(/CRD.* reports\.openreports\.io/),
    })
  })

  describe('with the CRDs', () => {
    beforeAll(async () => {
      await installReportCrd(stage.plane, 'openreports')
      await installReportCrd(stage.plane, 'policyreport')
    })

    test('a denial makes an Event and no report, and a dry run makes nothing', () =>
      whileAwake(async () => {
        const labels = STRICT.matchLabels
        await ns.refusal(
          'create --dry-run=server -f -',
          pod(images.unsigned.tag, { name: 'dry', labels }),
        )
        await ns.kubectl(
          'create --dry-run=server -f -',
          workload('Deployment', images.unsigned.tag),
        )
        await ns.refusal('create -f -', pod(images.unsigned.tag, { labels }))
        const blocked = async () =>
          (await events()).filter(({ action }) => action.endsWith('Blocked'))
        await expect.poll(blocked).toMatchObject([
          {
            regarding: { kind: 'Pod', name: 'web' },
            action: 'Resource Blocked',
            note: expect.stringContaining(`${ADMISSION_SAYS.blocked('strict')}: ${UNSIGNED}`),
          },
        ])
        // The webhook of `signed` does not know that another one denies.
        for (const { regarding } of await events())
          expect(regarding).toMatchObject({ kind: 'Pod', name: 'web' })
        expect(await reports()).toEqual([])
      }))

    // A trial adds no digest, and no kubelet reports one here, so the audited workloads name theirs.
    test('an admitted Deployment gets one report, which the audit takes over', () =>
      whileAwake(async () => {
        const made = await ns.create(
          workload('Deployment', images.unsigned.pinned, {}, { replicas: 3 }),
        )
        const owner = { kind: 'Deployment', name: 'web', uid: made.metadata.uid }
        const result = {
          policy: 'signed',
          result: 'fail',
          category: 'Supply chain',
          severity: 'high',
        }
        await expect.poll(() => ns.list('Pod')).toHaveLength(3)
        await expect
          .poll(() => reports())
          .toMatchObject([
            { metadata: { ownerReferences: [owner] }, scope: owner, results: [result] },
          ])
        await expect
          .poll(async () => (await events()).map(({ regarding }) => regarding.kind).sort())
          .toEqual(['Deployment', 'ReplicaSet'])
        const resultID = (await reports())[0]?.results[0]?.properties?.resultID
        const properties = { resultID, process: 'background scan' }
        await vi.waitFor(async () => {
          expect((await audit()).code).toBe(1)
          expect(await reports()).toMatchObject([{ results: [{ ...result, properties }] }])
        }, 60_000)
        const atRest = await reports()
        await ns.kubectl('scale deployment/web --replicas=4')
        await expect.poll(() => ns.list('Pod')).toHaveLength(4)
        expect((await audit()).output).toContain('0 created, 0 updated')
        expect(await reports()).toEqual(atRest)
      }))

    test('the audit says which rights it lacks', async () => {
      expect(await audit('reader')).toEqual({
        code: 2,
        output: expect.stringMatching(/list, create, patch, delete.* reports\.openreports\.io/),
      })
    })

    test(
      "the audit removes its stale reports, moves to another API, and keeps others' reports",
      FULL_ONLY,
      async () => {
        await ns.create(workload('Deployment', images.signed.pinned))
        await ns.create(pod(images.signed.pinned, { name: 'bare' }))
        await expect.poll(() => ns.list('Pod')).toHaveLength(2)
        const theirs = { apiVersion: REPORT_APIS.openreports.apiVersion, kind: 'Report' }
        await stage.plane.api('POST', reportsPath('openreports'), {
          ...theirs,
          metadata: { name: 'theirs' },
        })
        await audit()
        expect(await reports()).toHaveLength(3)
        await ns.kubectl('scale deployment/web --replicas=0')
        await expect.poll(() => ns.list('Pod')).toHaveLength(1)
        await audit()
        expect(await reports()).toHaveLength(2)
        await audit('auditor', 'policyreport')
        expect(await reports()).toMatchObject([{ metadata: { name: 'theirs' } }])
        expect(await reports('policyreport')).toMatchObject([
          { scope: { name: 'bare' }, summary: { pass: 1, fail: 0 } },
        ])
      },
    )

    test('a namespace that is being deleted is a warning', FULL_ONLY, async () => {
      await ns.create(pod(images.signed.pinned))
      // No namespace controller runs here, so the Pod stays.
      await stage.plane.send('DELETE', `/api/v1/namespaces/${ns.name}`)
      const { code, output } = await audit()
      expect(output).toMatch(new RegExp(`warning: .*${ns.name}.* deleted`))
      expect(code).not.toBe(2)
    })

    test("a Pod's own report is collected with the Pod", FULL_ONLY, async () => {
      await ns.create(pod(images.unsigned.tag))
      const afterNextReview = async () => {
        // Lambda is frozen by the time that the Pod is stored.
        await ns.create(pod(images.signed.tag, { generateName: 'next-' }))
        return reports()
      }
      await expect
        .poll(afterNextReview, { interval: 2000 })
        .toMatchObject([{ scope: { kind: 'Pod', name: 'web' } }])
      await ns.kubectl('delete pod/web')
      await expect.poll(() => reports()).toEqual([])
    })

    test(
      'ValidatingPolicies report on any object, under the rights that rbac prints',
      FULL_ONLY,
      async () => {
        const { plane, project, functions } = stage
        const { server } = readKubeconfig().clusters[0].cluster
        const matchConditions = [
          { name: 'ours', expression: "object.metadata.name == 'ownerless'" },
        ]
        const resources = ['configmaps', 'clusterroles.rbac.authorization.k8s.io']
        const setup = {
          policies: [requireTeam('team', resources, { spec: { matchConditions } })],
          events: { sinks: [{ kind: 'kubernetes' }] },
          cluster: {
            context: 'test',
            events: { server, tokenEnv: 'EVENTS_TOKEN', caFile: 'ca.pem' },
          },
        }
        project.write(setup)
        functions.env.EVENTS_TOKEN = await createLogin(
          plane,
          'any-sink',
          await printRules('events'),
        )
        await writeKubeconfig('any-auditor', await printRules('audit reports'))
        await installReportCrd(plane, 'openreports', 'Cluster')
        await stage.install(setup)

        const result = (process: string) => ({
          result: 'fail',
          source: 'KyvernoValidatingPolicy',
          category: 'Ownership',
          severity: 'low',
          properties: { process, 'cel.validationIndex': '1' },
        })
        const all = async () => [
          ...(await reports()),
          ...JSON.parse(await plane.api('GET', '/apis/openreports.io/v1alpha1/clusterreports'))
            .items,
        ]
        const both = (process: string) =>
          ['ConfigMap', 'ClusterRole'].map((kind) => ({
            scope: { kind },
            results: [result(process)],
          }))
        await ns.kubectl('create configmap ownerless')
        await ns.kubectl('create clusterrole ownerless --verb=get --resource=pods')
        const afterNextReview = async () => {
          await ns.kubectl(`label --overwrite configmap/ownerless at=${Date.now()}`)
          return all()
        }
        await expect
          .poll(afterNextReview, { interval: 1000 })
          .toMatchObject(both('admission review'))
        await whileAwake(() =>
          expect.poll(events).toMatchObject([{ regarding: { kind: 'ConfigMap' } }]),
        )

        expect(await audit('any-auditor')).toMatchObject({ code: 1 })
        expect(await all()).toMatchObject(both('background scan'))
        // A login that may not list them cannot tell, and leaves their reports.
        const line = 'countersign audit --kubeconfig auditor --write-reports -o json'
        const { code, stdout } = await project.shell(line)
        expect(code).toBe(2)
        expect(JSON.parse(stdout).clusters[0].unlisted).toContainEqual(
          expect.objectContaining({ type: 'unknown', resource: 'configmaps', policies: ['team'] }),
        )
        expect(await all()).toHaveLength(2)
        await ns.kubectl('label clusterrole/ownerless team=a')
        expect((await audit('any-auditor')).output).toContain('0 created, 1 updated')
      },
    )

    test(
      'kubectl describe shows the Event about a subresource, under the rights that rbac prints',
      FULL_ONLY,
      async () => {
        const { plane, project, functions } = stage
        const { server } = readKubeconfig().clusters[0].cluster
        const resources = [
          'deployments/scale',
          'pods/attach',
          'pods/eviction',
          'serviceaccounts/token',
        ]
        const rule = { apiGroups: ['', 'apps'], apiVersions: ['v1'], operations: ['*'], resources }
        const spec = {
          validationActions: ['Deny'],
          matchConstraints: { resourceRules: [rule] },
          validations: [{ expression: "request.name != 'web'", message: 'hands off' }],
        }
        const setup = {
          policies: [requireTeam('frozen', [], { spec })],
          events: { sinks: [{ kind: 'kubernetes', reports: 'none' }] },
          cluster: { events: { server, tokenEnv: 'EVENTS_TOKEN', caFile: 'ca.pem' } },
        }
        project.write(setup)
        functions.env.EVENTS_TOKEN = await createLogin(plane, 'parents', await printRules('events'))
        await stage.install(setup)
        await ns.create(workload('Deployment', images.signed.tag, {}, { replicas: 0 }))
        await ns.create(pod(images.signed.tag))
        await ns.kubectl('create serviceaccount web')
        const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: 'web' } }
        const evict = `create --raw /api/v1/namespaces/${ns.name}/pods/web/eviction -f -`
        for (const [line, parent, via] of [
          ['scale deployment/web --replicas=2', 'deployment', 'deployments/scale'],
          ['attach web', 'pod', 'pods/attach'],
          [evict, 'pod', 'pods/eviction'],
          ['create token web', 'serviceaccount', 'serviceaccounts/token'],
        ] as const) {
          // Lambda writes what is left of an Event in its next review.
          const describeAfterRefusal = async () => {
            expect(await ns.refusal(line, line === evict ? eviction : undefined)).toContain(
              'hands off',
            )
            return (await ns.kubectl(`describe ${parent}/web`)).stdout
          }
          await expect
            .poll(describeAfterRefusal)
            .toContain(`${via}: ${ADMISSION_SAYS.blocked('frozen')}`)
        }
      },
    )
  })
})
