import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { JsonObject } from '#shared/json.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { changing, replacing, requiring } from '#test/fakes/native-policies.ts'
import { labelling, rewriting } from '#test/fakes/pod-mutations.ts'
import { storedNamespace } from '#test/fakes/running.ts'
import { ownedPod, storedWorkload } from '#test/fakes/workloads.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import type { Setup } from './setup.ts'
import {
  cluster,
  deployed,
  exception,
  PINNED,
  startForecasts,
  summarize,
  web,
} from './verified-list-setup.ts'

const { BARE, policy, run, signed, unsigned } = await startForecasts()

const OTHER = 'other.test/app:1'
const HAS_TEAM = 'object.metadata.?labels.?team.hasValue()'
const ADD_TEAM = "Object{metadata: Object.metadata{labels: {'team': 'a'}}}"
const TEAM = { labels: { team: 'a' } }
const PINNED_ONLY = requiring("object.spec.containers.all(c, c.image.contains('@'))")
const WEB = web(signed.pinned)
const NIGHTLY = storedWorkload('CronJob', 'nightly', [signed.pinned])
const ADDS_TEAM = labelling('adds', 'team', "'a'", { failurePolicy: 'Ignore' })

const withParam = (apiVersion: string, kind: string, paramRef: JsonObject = {}) =>
  requiring("params.metadata.labels.open == 'yes'", {
    spec: { paramKind: { apiVersion, kind } },
    binding: { paramRef: { name: 'gate', parameterNotFoundAction: 'Allow', ...paramRef } },
  })
const gate = (apiVersion: string, kind: string, open: string, namespace?: string) => ({
  apiVersion,
  kind,
  metadata: { name: 'gate', labels: { open }, ...(namespace && { namespace }) },
})
const ROLE = ['rbac.authorization.k8s.io/v1', 'ClusterRole'] as const

async function library(action: string): Promise<JsonObject[]> {
  const { out } = await countersign(['library', 'restricted', '--action', action])
  return parseAllDocuments(out).map((each) => each.toJS())
}

const start = (objects: readonly JsonObject[], setup: Setup, ...args: string[]) =>
  run(
    [BARE, ...objects],
    { policies: [policy()], ...setup, cluster: { ...cluster, ...setup.cluster } },
    ...args,
  )

/** The exit code, the kinds of finding and undecided policies, and what an outage would do. */
async function audit(objects: readonly JsonObject[], setup: Setup = {}): Promise<string> {
  const { out, err } = await start(objects, setup, '-o', 'json')
  expect(out, err).not.toBe('')
  const { exitCode, clusters }: AuditReport = JSON.parse(out)
  const { error, workloads = [], replacements, nativePolicies } = clusters[0] ?? {}
  expect(error).toBeUndefined()
  const findings = workloads.flatMap((each) => each.findings)
  const found = [
    ...new Set(findings.map(({ type, isNew }) => `${type}${isNew ? ' new' : ''}`)),
    ...(nativePolicies?.undecided.length ? ['undecided'] : []),
  ]
  const blocked = replacements?.blocked.slice(0, 1) ?? []
  const outage = replacements ? `; ${summarize({ ...replacements, blocked, atRisk: [] })}` : ''
  return `${[exitCode, ...found].join(' ')}${outage}`
}

const NO_LIST = { cluster: { replacements: undefined } }
const PASSES = '0; 1 of 1'
const REFUSED = '1 cannot-restart; 0 of 1, native-refusal native'
const UNDECIDED = '0 undecided; 0 of 1, native-unknown native'

// biome-ignore format: one row per line
testVariants<[string, JsonObject[], string, Setup?]>([
  ['a policy that the Pod passes', [web(signed.pinned, TEAM), ...requiring(HAS_TEAM)], PASSES],
  ['a policy that refuses it', [WEB, ...requiring(HAS_TEAM)], REFUSED],
  ['that policy in a cluster without a list', [WEB, ...requiring(HAS_TEAM)], '1 cannot-restart', { cluster: { replacements: undefined } }],
  ['a policy that ends in an error', [WEB, ...requiring("object.spec.hostname == 'a'")], REFUSED],
  ['a binding that only warns', [WEB, ...requiring('false', { binding: { validationActions: ['Warn'] } })], PASSES],
  ['a binding for other namespaces', [WEB, ...requiring('false', { binding: { matchResources: { namespaceSelector: { matchLabels: { a: 'b' } } } } })], PASSES],
  ['a policy that break-glass suspends', [storedNamespace('open', { 'countersign.dev/break-glass': 'true' }), web(signed.pinned, { namespace: 'open' }), ...(await library('Deny'))], '1 not-covered; 0 of 1, native-refusal countersign-drop-capabilities'],
  ['the library under Warn', [WEB, ...(await library('Warn'))], PASSES],
  ["a policy that refuses a CronJob's Job", [NIGHTLY, ...requiring('false', { resource: 'jobs' })], REFUSED],
  ["a policy that refuses an operator's Pod", [ownedPod('db', [signed.pinned]), ...requiring(HAS_TEAM)], REFUSED],
  ['a label that another webhook adds', [...deployed(signed.pinned, [signed.pinned], TEAM), ...requiring(HAS_TEAM)], PASSES],
  ['a refusal of what another webhook adds', [...deployed(signed.pinned, [signed.pinned], TEAM), ...requiring(`!${HAS_TEAM}`)], UNDECIDED],
  ['a label that a MutatingAdmissionPolicy adds', [WEB, ...changing(ADD_TEAM), ...requiring(HAS_TEAM)], PASSES],
  ['a label that is not added in an outage', [WEB, ...requiring(HAS_TEAM)], '0; 0 of 1, native-refusal native', { policies: [policy(), ADDS_TEAM] }],
  ['a digest that is not added in an outage', [...deployed(OTHER, [`${OTHER}@${signed.digest}`]), ...PINNED_ONLY], '0; 0 of 1, native-refusal native'],
  ["an exempt sidecar's digest that is not added in an outage", [...deployed(signed.pinned, [signed.pinned, `${unsigned.tagged}@${unsigned.digest}`], PINNED), ...PINNED_ONLY], '0 skip; 0 of 1, native-refusal native', { policies: [policy(), exception({ images: [`${unsigned.reference}*`] })] }],
  ['a digest that no policy adds', [web(OTHER), ...PINNED_ONLY], REFUSED],
  ['a digest that admission adds', [web(signed.tagged), ...PINNED_ONLY], '0', NO_LIST],
  ['a digest that another webhook adds', [...deployed(OTHER, [`${OTHER}@${signed.digest}`], PINNED), ...PINNED_ONLY], '0', NO_LIST],
  ['a digest that an operator writes during a trial', [ownedPod('db', [signed.pinned], PINNED), ...PINNED_ONLY], '0', { ...NO_LIST, policies: [policy({ validationActions: ['Audit'] })] }],
  ['no digest where the webhooks are left out', [storedNamespace('kube-system'), web(signed.tagged, { namespace: 'kube-system' }), ...PINNED_ONLY], '1 not-covered cannot-restart', NO_LIST],
  ['a rewrite to a signed image', [web(unsigned.pinned), ...replacing(unsigned.pinned, signed.pinned)], PASSES],
  ['a rewrite to an unsigned image', [NIGHTLY, ...replacing(signed.pinned, unsigned.pinned)], '1 fail; 0 of 1, rejected signed'],
  ["a rewrite of an operator's running Pod", [ownedPod('db', [signed.pinned]), ...replacing(signed.pinned, OTHER)], '0 undecided; 0 of 1, native-unknown'],
  ['two rewrites in a random order', [WEB, ...replacing(signed.pinned, OTHER, { name: 'a' }), ...replacing(OTHER, signed.pinned)], UNDECIDED],
  ['a mutation that ends in an error', [WEB, ...changing("Object{spec: Object.spec{hostname: object.spec.subdomain}}")], REFUSED],
  ['a ClusterRole as a parameter that admits', [WEB, gate(...ROLE, 'yes'), ...withParam(...ROLE)], PASSES],
  ['one that refuses', [WEB, gate(...ROLE, 'no'), ...withParam(...ROLE)], REFUSED],
  ["a custom resource in the Pod's namespace", [WEB, gate('shop.test/v1', 'Gate', 'no', 'shop'), ...withParam('shop.test/v1', 'Gate')], REFUSED],
  ['a parameter that was not read', [WEB, ...withParam('v1', 'ConfigMap', { namespace: 'a' })], UNDECIDED],
  ['one of an unknown kind', [WEB, ...withParam('shop.test/v1', 'Gate')], UNDECIDED],
  ['a Secret as a parameter', [WEB, gate('v1', 'Secret', 'yes', 'shop'), ...withParam('v1', 'Secret')], UNDECIDED],
  ['a question to the authorizer', [WEB, ...requiring("!authorizer.group('').resource('pods').check('get').allowed()")], UNDECIDED],
  ['a function that the model lacks', [WEB, ...requiring('object.isNewer()')], UNDECIDED],
  ["a controller's user", [WEB, ...requiring("request.userInfo.username.startsWith('system:')")], PASSES],
  ["an operator's user", [ownedPod('db', [signed.pinned]), ...requiring("request.userInfo.username.startsWith('system:')")], UNDECIDED],
  ['a refusal that a what-if does not bring', [WEB, ...requiring(HAS_TEAM)], '0 cannot-restart', { proposed: [policy()] }],
  ['one that it brings, although the running Pod passes', [...deployed(signed.pinned, [signed.pinned], TEAM), ...requiring(HAS_TEAM)], '1 cannot-restart new', { policies: [policy(), ADDS_TEAM], proposed: [policy()] }],
  ['a what-if of a rewritten image', [web(OTHER), ...replacing(OTHER, unsigned.pinned)], '1 fail new', { policies: [policy({ validationActions: ['Audit'] })], proposed: [policy()] }],
], oneIn(3))('the audit applies %s', async (...[, objects, expected, setup]) => {
  expect(await audit(objects, setup)).toBe(expected)
})

test.each([
  ['Never', '0'],
  ['IfNeeded', '1 fail new'],
])(
  "under %s, a rewrite of a MutatingPolicy's image gives %s",
  async (reinvocationPolicy, expected) => {
    const native = replacing(OTHER, unsigned.pinned, { spec: { reinvocationPolicy } })
    const proposed = [policy(), rewriting('first.test', 'other.test')]
    expect(await audit([web('first.test/app:1'), ...native], { proposed })).toBe(expected)
  },
)

test('the error of a variable is told in plain words', async () => {
  const spec = { variables: [{ name: 'host', expression: 'object.spec.hostname' }] }
  const { out } = await start([WEB, ...requiring("variables.host == 'a'", { spec })], {})
  expect(out).toContain('resulted in error: variable host: no such key: hostname')
})

test.each(['text', 'html', 'csv'])('%s says what was not read or decided', async (format) => {
  const objects = [WEB, ...withParam('v1', 'ConfigMap', { namespace: 'a' })]
  const { out, err, code } = await start(objects, {}, '-o', format)
  expect(code).toBe(0)
  expect(out + err).toContain(
    'MutatingAdmissionPolicies were not read, and may refuse or change new Pods: the dump lacks them',
  )
  expect(out + err).toContain(
    'ValidatingAdmissionPolicy native may refuse or change the new Pods of 1 workload (shop/Deployment/web), but the audit cannot tell: its parameter, of kind ConfigMap, was not read',
  )
  expect(/would come back in an outage, .*unless the cluster/.test(out)).toBe(format !== 'csv')
})
