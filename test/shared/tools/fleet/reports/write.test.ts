import { beforeEach, describe, expect, test } from 'vitest'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { ReportApi } from '#shared/events/policy-report.ts'
import type {
  AuditedWorkload,
  AuditFinding,
  ClusterAudit,
} from '#shared/tools/fleet/audit/report.ts'
import { type WriteReportsOptions, writeReports } from '#shared/tools/fleet/reports/write.ts'
import { errorsOfReport } from '#test/cli/commands/report-schemas.ts'
import { FakeReportApi, status } from '#test/fakes/report-api.ts'

const REPORTS = '/apis/openreports.io/v1alpha1/namespaces/shop/reports'
const LATER = '2026-12-01T11:00:00Z'
const SIGNED = { key: 'signed', kind: 'ImageValidatingPolicy', validationActions: ['Audit'] }

function finding(more: Partial<AuditFinding> = {}): AuditFinding {
  const images = [{ image: 'registry.example/web:1', digest: 'sha256:aa' }]
  const about = { images, reasons: [], pods: ['web-1'] }
  return { type: 'fail', policy: 'signed', message: 'not signed', ...about, ...more }
}

function workload(name: string, more: Partial<AuditedWorkload> = {}): AuditedWorkload {
  const owner = { apiVersion: 'apps/v1', kind: 'Deployment', name, uid: `uid-${name}` }
  const found = { pods: ['web-1'], images: [], passed: [], findings: [finding()] }
  return { ...owner, namespace: 'shop', ...found, ...more }
}

let api: FakeReportApi
beforeEach(() => {
  api = new FakeReportApi()
})

function write(
  workloads: AuditedWorkload[],
  options: Partial<WriteReportsOptions> = {},
  cluster: Partial<ClusterAudit> = {},
) {
  api.requests.length = 0
  return writeReports(
    new KubeClient(api.transport, new AbortController().signal),
    { name: 'prod', pods: 1, workloads, ...cluster },
    {
      time: '2026-12-01T10:00:00Z',
      policies: [{ ...SIGNED, category: 'Supply chain', severity: 'High' }],
      ...options,
    },
  )
}

describe('the report of a top owner', () => {
  test.each<[ReportApi[], ReportApi | 'auto', ReportApi]>([
    [['openreports'], 'auto', 'openreports'],
    [['policyreport'], 'auto', 'policyreport'],
    [['policyreport', 'openreports'], 'auto', 'openreports'],
    [['policyreport', 'openreports'], 'policyreport', 'policyreport'],
  ])('with the CRDs %j and the choice %s is in the API %s', async (served, choice, used) => {
    api.served = served
    expect(await write([workload('web')], { api: choice })).toMatchObject({ api: used, created: 1 })
    const [{ metadata, ...report }] = api.reports as [(typeof api.reports)[number]]
    const { name, namespace, ownerReferences } = metadata
    expect(errorsOfReport(used, { ...report, metadata: { name, namespace } })).toEqual([])
    expect(ownerReferences).toEqual([
      { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'uid-web' },
    ])
    expect(report.results).toMatchObject([
      { policy: 'signed', result: 'fail', category: 'Supply chain', severity: 'high' },
    ])
  })

  test('has one result for each policy and type of finding', async () => {
    const findings = [
      finding({ message: 'b' }),
      finding({ message: 'a' }),
      finding({ type: 'unknown' }),
      finding({ type: 'cannot-restart', policy: 'other' }),
      finding({ type: 'not-covered', policy: undefined }),
    ]
    await write([workload('web', { passed: ['other'], findings })])
    const { results = [], summary } = api.reports[0] ?? {}
    expect(summary).toEqual({ pass: 1, fail: 1, warn: 1, error: 1, skip: 1 })
    expect(results.find(({ result }) => result === 'fail')?.message).toBe('a; b')
    expect(new Set(results.map(({ properties }) => properties?.resultID)).size).toBe(5)
  })

  test('is not written again for another time, other Pods or another order', async () => {
    const findings = [finding(), finding({ type: 'unknown' })]
    await write([workload('web', { findings })])
    const again = findings.toReversed().map((each) => ({ ...each, pods: ['web-2'] }))
    const written = await write([workload('web', { findings: again })], { time: LATER })
    expect([written.unchanged, api.writes]).toEqual([1, []])
  })

  test('keeps its resultID when the message changes', async () => {
    await write([workload('web')])
    const resultID = api.reports[0]?.results[0]?.properties?.resultID
    await write([workload('web', { findings: [finding({ message: 'other' })] })])
    expect(api.reports[0]?.results).toMatchObject([{ message: 'other', properties: { resultID } }])
  })

  test('is not overwritten or removed by an older audit', async () => {
    await write([workload('web'), workload('new')], { time: LATER })
    await write([workload('web', { findings: [], passed: ['signed'] })])
    expect(api.writes).toEqual([])
  })

  test.each<[string, Partial<AuditedWorkload>]>([
    ['no policy is about it', { findings: [] }],
    ['it has no uid to be owned by', { uid: undefined }],
  ])('is not written if %s', async (_, more) => {
    await write([workload('web', more)])
    expect(api.writes).toEqual([])
  })
})

describe('a stale report', () => {
  beforeEach(() => write([workload('old')]))

  test('is removed, and those of others are not', async () => {
    const labels = { 'app.kubernetes.io/managed-by': 'countersign' }
    api.put(`${REPORTS}/theirs`, { metadata: { name: 'theirs', namespace: 'shop', labels } })
    await write([])
    expect(api.writes).toEqual([`DELETE ${REPORTS}/countersign-uid-old`])
  })

  test('stays if the audit was incomplete', async () => {
    expect((await write([], {}, { error: 'forbidden' })).removed).toBe(0)
    expect(api.reports).toHaveLength(1)
  })

  test('in the other API is removed', async () => {
    api.served = ['policyreport', 'openreports']
    await write([workload('old')], { api: 'policyreport' })
    expect(api.reports.map(({ kind }) => kind)).toEqual(['PolicyReport'])
  })
})

describe('writing reports', () => {
  test("leaves somebody else's report of the same name alone", async () => {
    const name = 'countersign-uid-web'
    const theirs = api.put(`${REPORTS}/${name}`, { metadata: { name, namespace: 'shop' } })
    const { warnings } = await write([workload('web')])
    expect([api.reports, warnings]).toEqual([
      [theirs],
      [expect.stringContaining('another tool owns it')],
    ])
  })

  test('names the CRD that is missing', async () => {
    await expect(write([], { api: 'policyreport' })).rejects.toThrow(
      'the cluster has no CRD for reports: install policyreports.wgpolicyk8s.io (v1alpha2)',
    )
  })

  test('reports a refusal once for a namespace, and goes on with the others', async () => {
    api.intercept = (request) => (request === `POST ${REPORTS}` ? status(403, 'no') : undefined)
    const all = [workload('a'), workload('b'), workload('c', { namespace: 'blog' })]
    expect(await write(all)).toMatchObject({
      created: 1,
      errors: [expect.stringContaining('needs list, create, patch, delete on reports.open')],
    })
  })

  test('only warns of a namespace that is being deleted', async () => {
    const refusal = 'unable to create new content in namespace shop because it is being terminated'
    api.intercept = (request) => (request === `POST ${REPORTS}` ? status(403, refusal) : undefined)
    expect(await write([workload('a'), workload('b')])).toMatchObject({
      warnings: ['namespace shop is being deleted and gets no reports'],
      errors: [],
    })
  })

  test('stops at an outage, and removes nothing', async () => {
    await write([workload('old')])
    api.intercept = (request) => (request.startsWith('POST') ? status(503, 'down') : undefined)
    const many = Array.from({ length: 50 }, (_, index) => workload(`web-${index}`))
    await expect(write(many)).rejects.toThrow('down (503)')
    expect([api.writes.length < 20, api.reports.length]).toEqual([true, 1])
  })
})
