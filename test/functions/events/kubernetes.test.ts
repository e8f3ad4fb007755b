import { describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { findMissingVariables } from '#functions/adapters/ports.ts'
import { createSinks } from '#functions/events/sinks.ts'
import { LambdaFreezer } from '#functions/runtimes/lambda/freezer.ts'
import { KubeClient } from '#shared/cluster/kube-client.ts'
import type { PolicyEvent } from '#shared/events/event.ts'
import type { AuditedPolicy, AuditedWorkload } from '#shared/tools/fleet/audit/report.ts'
import { writeReports } from '#shared/tools/fleet/reports/write.ts'
import { FakeReportApi, status } from '#test/fakes/report-api.ts'
import { sampleRequest } from '#test/fakes/review.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import { platformWith } from './sinks-setup.ts'

const APPS = '/apis/apps/v1/namespaces/shop'
const WEB = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'uid-web' }
const SET = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web-1', uid: 'uid-set' }
const DEPLOYMENT = { ...eventWith().resource, uid: WEB.uid }
const POD = { group: '', version: 'v1', resource: 'pods', kind: 'Pod', namespace: 'shop' }
const FINDING = { status: 'fail', action: 'audit', message: 'not signed' } as const
const UPDATE = { ...FINDING, operation: 'UPDATE', resource: DEPLOYMENT } as const
const DENIAL = { ...FINDING, action: 'deny', verdict: 'deny' } as const
const SIGNED = { key: 'signed', kind: 'ImageValidatingPolicy', validationActions: ['Audit'] }

const login = (name: string) => ({
  server: `https://${name}.invalid`,
  tokenEnv: name.toUpperCase(),
})
const cluster = (name: string, more: object = { events: login(name) }) => ({
  name,
  tokens: ['a'.repeat(64)],
  ...more,
})

function configWith(events: object, clusters: object[]) {
  const outcomes = { key: { secrets: [{ id: 'a', env: 'SEAL' }] } }
  const endpoint = 'https://admission.example.com'
  return parseConfig({ policies: 'policies', endpoint, outcomes, clusters, events })
}

/** Two clusters with a login and one without. `prod` has a Deployment and its ReplicaSet. */
function start(sink: object = {}, env: Record<string, string> = { PROD: 'p', STAGING: 's' }) {
  const freezer = new LambdaFreezer(() => 0)
  const [prod, staging] = [new FakeReportApi(), new FakeReportApi()]
  prod.put(`${APPS}/deployments/web`, { metadata: WEB })
  prod.put(`${APPS}/replicasets/web-1`, {
    metadata: { ...SET, ownerReferences: [{ ...WEB, controller: true }] },
  })
  const logins = new Set<string>()
  const { platform, lines, clock } = platformWith({
    env,
    freezer,
    fetch: (url, init) => {
      logins.add(`${new URL(url).host} ${init.headers?.authorization}`)
      return (url.startsWith('https://prod.') ? prod : staging).transport(url, init)
    },
  })
  const clusters = [cluster('prod'), cluster('staging'), cluster('lab', {})]
  const config = configWith({ sinks: [{ kind: 'kubernetes', ...sink }] }, clusters)
  const sinks = createSinks(config, platform)
  const review = (event: Partial<PolicyEvent>, controller?: object) => {
    const ownerReferences = controller ? [{ ...controller, controller: true }] : []
    const request = sampleRequest({ object: { metadata: { ownerReferences } } })
    return sinks.deliver([eventWith(event)], request)
  }
  const createPod = (name: string, controller: object = SET) =>
    review({ ...FINDING, resource: { ...POD, name, uid: `uid-${name}` } }, controller)
  const audit = (workloads: AuditedWorkload[], policies: AuditedPolicy[] = [SIGNED]) =>
    writeReports(
      new KubeClient(prod.transport, new AbortController().signal),
      { name: 'prod', pods: 1, workloads },
      { time: '2026-11-30T11:00:00Z', policies },
    )
  const results = () => prod.reports.flatMap((report) => report.results)
  return { prod, staging, logins, lines, clock, freezer, sinks, review, createPod, audit, results }
}

describe('the kubernetes sink', () => {
  test('makes an Event of a denial, in the cluster that asked, and no report', async () => {
    const { prod, logins, review } = start()
    await review({ ...DENIAL, resource: DEPLOYMENT })
    expect([...logins]).toEqual(['prod.invalid Bearer p'])
    expect(prod.writes).toEqual(['POST /apis/events.k8s.io/v1/namespaces/shop/events'])
    expect(prod.events).toMatchObject([
      {
        action: 'Resource Blocked',
        note: `Deployment: ${ADMISSION_SAYS.blocked('signed')}: not signed`,
      },
    ])
  })

  const of = (group: string, kind: string) => ({
    ...DENIAL,
    resource: { ...DEPLOYMENT, group, kind },
  })
  test.each<[string, Partial<PolicyEvent>]>([
    ['a dry run', { ...UPDATE, dryRun: true }],
    ['a creation that passes', { resource: DEPLOYMENT }],
    ['an exception', { ...UPDATE, status: 'skip' }],
    ['the mutate phase', { ...UPDATE, phase: 'mutate' }],
    ['an ImageReview', { ...DENIAL, phase: 'image-review' }],
    ['an object without a name', { ...DENIAL, resource: POD }],
    ['a cluster without a login', { ...DENIAL, cluster: 'lab' }],
    ['an Event', of('events.k8s.io', 'Event')],
    ['an Event of the core group', of('', 'Event')],
    ['an OpenReport', of('openreports.io', 'Report')],
    ['a PolicyReport', of('wgpolicyk8s.io', 'PolicyReport')],
  ])('calls nobody for %s', async (_, event) => {
    const { logins, review } = start()
    await review(event)
    expect([...logins]).toEqual([])
  })

  const SERVICE = { ...POD, resource: 'services', kind: 'Service', name: 'web', uid: WEB.uid }
  const NODE = {
    group: '',
    version: 'v1',
    resource: 'nodes',
    kind: 'Node',
    name: 'web',
    uid: WEB.uid,
  }
  test.each<[string, Partial<PolicyEvent>, string[]]>([
    ['a Service', { resource: SERVICE }, ['Report']],
    ['a Node', { resource: NODE }, ['ClusterReport']],
    ['a DELETE', { resource: SERVICE, operation: 'DELETE' }, []],
    ['a subresource', { resource: { ...SERVICE, subresource: 'status' } }, []],
    ['a Secret', { resource: { ...SERVICE, resource: 'secrets', kind: 'Secret' } }, []],
  ])(
    "a ValidatingPolicy's finding about %s makes an Event, and these reports",
    async (_, event, kinds) => {
      const { prod, review } = start()
      for (const each of ['nodes', 'namespaces/shop/services', 'namespaces/shop/secrets'])
        prod.put(`/api/v1/${each}/web`, { metadata: WEB })
      await review({
        ...UPDATE,
        policyKind: 'ValidatingPolicy',
        validationIndex: 0,
        images: [],
        ...event,
      })
      const result = {
        source: 'KyvernoValidatingPolicy',
        properties: { 'cel.validationIndex': '0' },
      }
      expect(prod.events).toHaveLength(1)
      expect(prod.reports).toMatchObject(kinds.map((kind) => ({ kind, results: [result] })))
    },
  )

  const via = (resource: string, subresource: string, kind: string, more: object = {}) => ({
    ...POD,
    ...{ name: 'web', resource, subresource, kind, ...more },
  })
  const SCALE = via('deployments', 'scale', 'Scale', { group: 'apps' })
  const EXEC = via('pods', 'exec', 'PodExecOptions')
  test.each<[PolicyEvent['operation'], PolicyEvent['resource'], string, string | undefined]>([
    ['UPDATE', SCALE, 'Deployment', 'uid-of-scale'],
    ['UPDATE', via('rollouts', 'scale', 'Scale', { group: 'x.test' }), 'Rollout', 'uid-of-scale'],
    ['CONNECT', EXEC, 'Pod', WEB.uid],
    ['CONNECT', { ...EXEC, namespace: 'closed' }, 'Pod', undefined],
    ['CONNECT', via('pods', 'proxy', 'PodProxyOptions', { name: 'http:web:80' }), 'Pod', WEB.uid],
    ['CREATE', via('pods', 'eviction', 'Eviction', { uid: 'forged' }), 'Pod', WEB.uid],
  ])('the Event about a %s of %j regards the %s', async (operation, resource, kind, uid) => {
    const { prod, sinks } = start()
    prod.put('/api/v1/namespaces/shop/pods/web', { metadata: WEB })
    prod.intercept = (request) => {
      if (request.includes('closed/pods')) return status(403, 'forbidden')
      const resources = [{ name: 'rollouts', kind: 'Rollout' }]
      return request === 'GET /apis/x.test/v1' ? Response.json({ resources }) : undefined
    }
    const oldObject = operation === 'UPDATE' ? { metadata: { uid: 'uid-of-scale' } } : null
    const event = eventWith({ ...FINDING, policyKind: 'ValidatingPolicy', operation, resource })
    await sinks.deliver([event], sampleRequest({ oldObject }))
    const note = `${resource.resource}/${resource.subresource}: policy signed fail: not signed`
    expect(prod.events).toMatchObject([{ note }])
    const apiVersion = resource.group === '' ? 'v1' : `${resource.group}/v1`
    const regarding = { apiVersion, kind, namespace: resource.namespace, name: 'web', uid }
    expect([prod.events[0]?.regarding, prod.reports]).toEqual([regarding, []])
  })

  test('a scale that passes does not end a finding about the Deployment', async () => {
    const { review, results, sinks } = start()
    await review(UPDATE)
    const passed = eventWith({ ...UPDATE, status: 'pass', action: 'allow', resource: SCALE })
    await sinks.deliver([passed], sampleRequest({ oldObject: { metadata: WEB } }))
    expect(results()).toMatchObject([{ result: 'fail' }])
  })

  test('a ValidatingPolicy that passes does not end the finding of an image policy of its name', async () => {
    const { review, results } = start()
    await review(UPDATE)
    await review({ ...UPDATE, policyKind: 'ValidatingPolicy', status: 'pass', action: 'allow' })
    expect(results()).toMatchObject([{ result: 'fail', source: 'countersign' }])
  })

  test('cuts a note to the bytes that the API server takes', async () => {
    const { prod, review } = start()
    await review({ ...DENIAL, message: '語'.repeat(1000) })
    expect(Buffer.byteLength(String(prod.events[0]?.note))).toBeLessThanOrEqual(1024)
  })

  test('writes one Event and one report, on the top owner, for all Pods of a controller', async () => {
    const { prod, createPod } = start()
    for (const name of ['a', 'b', 'c']) await createPod(name)
    expect(prod.writes).toHaveLength(2)
    expect(prod.events).toMatchObject([{ regarding: SET, related: { name: 'a' } }])
    expect(prod.reports).toMatchObject([{ metadata: { ownerReferences: [WEB] } }])
  })

  test.each([
    ['that is not stored', { ...SET, name: 'gone' }],
    ['with another uid', { ...SET, uid: 'other' }],
    ['of a kind that it cannot look up', { ...SET, apiVersion: 'example.com/v1' }],
  ])('writes no report for a controller %s', async (_, controller) => {
    const { prod, lines, createPod } = start()
    await createPod('a', controller)
    expect([prod.events.length, prod.reports, lines]).toEqual([1, [], []])
  })

  test('needs nothing but Events under reports: none', async () => {
    const { prod, createPod } = start({ reports: 'none' })
    await createPod('a')
    expect(prod.requests).toEqual(['POST /apis/events.k8s.io/v1/namespaces/shop/events'])
  })

  test('ends its finding when an update passes, and creates no report for a pass', async () => {
    const { prod, review, results } = start()
    await review({ ...UPDATE, status: 'pass' })
    expect(prod.writes).toEqual([])
    for (const status of ['fail', 'pass', 'fail'] as const) {
      await review({ ...UPDATE, status })
      expect(results()).toMatchObject([{ result: status }])
    }
  })

  test(
    'writes the report of a new object with the next request if it was frozen meanwhile',
    FULL_ONLY,
    async () => {
      const { prod, clock, freezer, review } = start()
      const reviewed = review({ ...FINDING, resource: DEPLOYMENT })
      await expect.poll(() => prod.writes.length, { interval: 1 }).toBe(1)
      clock.now += 60_000
      await freezer.resume()
      expect(prod.reports).toHaveLength(1)
      await reviewed
      expect(prod.writes).toHaveLength(2)
    },
  )

  test('merges again if another instance wrote the report meanwhile', async () => {
    const { prod, review, results } = start()
    await review(UPDATE)
    let conflicts = 1
    prod.intercept = (request) =>
      request.startsWith('PATCH') && conflicts-- > 0 ? status(409, 'conflict') : undefined
    await review({ ...UPDATE, policy: 'second' })
    expect(results().map(({ policy }) => policy)).toEqual(['signed', 'second'])
  })

  test("leaves somebody else's report alone", async () => {
    const { prod, review } = start()
    const name = 'countersign-uid-web'
    const path = `/apis/openreports.io/v1alpha1/namespaces/shop/reports/${name}`
    const theirs = prod.put(path, { metadata: { name } })
    await review(UPDATE)
    expect(prod.reports).toEqual([theirs])
  })

  test('bounds the rate for each cluster, and logs what it drops', async () => {
    const { prod, staging, lines, clock, review } = start({ perMinute: 2 })
    const deny = (name: string, cluster = 'prod') =>
      review({ ...DENIAL, cluster, resource: { ...POD, name } })
    for (const name of ['a', 'b', 'c', 'd', 'e']) await deny(name)
    await deny('a', 'staging')
    expect([prod.events.length, staging.events.length]).toEqual([2, 1])
    clock.now += 60_000
    await deny('e')
    expect([prod.events.length, lines.map(({ dropped }) => dropped)]).toEqual([3, [1, 2]])
  })

  test('goes on in other clusters while one is down, and never logs a network error', async () => {
    const { prod, staging, lines, review } = start()
    prod.intercept = () => {
      throw new TypeError('invalid header: Bearer p')
    }
    await review(DENIAL)
    await review({ ...DENIAL, cluster: 'staging' })
    expect(staging.events).toHaveLength(1)
    expect(lines).toMatchObject([{ sink: 'kubernetes prod events', reason: 'no answer' }])
  })

  test('writes Events where the CRD is missing, and says what to install', async () => {
    const { prod, lines, review } = start()
    prod.served = []
    await review(UPDATE)
    expect(prod.events).toHaveLength(1)
    expect(lines).toMatchObject([{ reason: expect.stringContaining('install reports.openrep') }])
  })

  test('names its variable if that is not set', async () => {
    const { lines, review } = start({}, {})
    await review(DENIAL)
    expect(lines).toMatchObject([{ reason: expect.stringContaining('variable PROD is not set') }])
  })
})

describe('the sink and the audit', () => {
  const found = { policy: 'signed', message: 'runs', images: [], reasons: [], pods: [] }
  const running = { ...WEB, namespace: 'shop', pods: [], images: [], passed: [] }
  const failing: AuditedWorkload = { ...running, findings: [{ type: 'fail', ...found }] }

  test('share one report and one resultID, and come to rest', async () => {
    const { prod, review, audit, results } = start()
    await review(UPDATE)
    const resultID = results()[0]?.properties?.resultID
    await audit([failing])
    const atRest = structuredClone(prod.reports)
    await review(UPDATE)
    await review({ ...UPDATE, status: 'pass' })
    await audit([failing])
    expect(prod.reports).toEqual(atRest)
    expect(results()).toMatchObject([{ message: 'runs', properties: { resultID } }])
  })

  test('keep the report of a workload without Pods for as long as its policy', async () => {
    const { review, audit } = start()
    await review(UPDATE)
    expect((await audit([])).removed).toBe(0)
    expect((await audit([], [])).removed).toBe(1)
  })

  test('keep the finding of a policy that the audit skips', async () => {
    const { review, audit, results } = start()
    await review({ ...UPDATE, policy: 'by-user' })
    const policies = [SIGNED, { ...SIGNED, key: 'by-user', skipped: 'it reads the user' }]
    await audit([failing], policies)
    expect(results().map(({ policy }) => policy)).toEqual(['signed', 'by-user'])
    expect((await audit([failing], policies)).unchanged).toBe(1)
  })
})

describe('the config of the kubernetes sink', () => {
  const sinks = [{ kind: 'kubernetes' }]
  const prod = cluster('prod')

  test.each<[string, object, object[], string]>([
    ['a sink without a login', { sinks }, [cluster('prod', {})], 'events.sinks[0]'],
    ['a login without a sink', {}, [prod], 'clusters[0].events'],
    ['two sinks', { sinks: [...sinks, ...sinks] }, [prod], 'events.sinks[1]'],
    ['phases without validate', { sinks, phases: ['mutate'] }, [prod], 'events.phases'],
    [
      'a token that policies can use',
      { sinks },
      [prod, cluster('lab', { api: login('prod') })],
      'clusters[0].events.tokenEnv',
    ],
  ])('refuses %s', (_, events, clusters, path) => {
    expect(() => configWith(events, clusters)).toThrow(`invalid config:\n${path}: `)
  })

  test('counts its variable among those that must be set', () => {
    expect(findMissingVariables(configWith({ sinks }, [prod]), { SEAL: 'x' })).toEqual(['PROD'])
  })
})
