import { describe, expect, test } from 'vitest'
import { objectsAt } from '#shared/json/fields.ts'
import { getWebhooks } from '#shared/tools/fleet/inspect/cluster/objects.ts'
import { generateObjects } from '#shared/tools/fleet/inspect/wanted.ts'
import { toWebhookOptions } from '#shared/tools/webhook/cluster-options.ts'
import { generateWebhooks } from '#shared/tools/webhook/generate.ts'
import { getRoute } from '#shared/tools/webhook/url.ts'
import { findVerifiedLists } from '#shared/tools/webhook/verified-list/cluster.ts'
import { isWithin } from '#shared/tools/webhook/verified-list/list-hash.ts'
import { NOT_PASSING } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { tracing } from '#test/fakes/pod-mutations.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { imagePolicy, type Settings, subjectOf } from '../setup.ts'
import { exception, matching, named, rule } from './documents.ts'

const API = { api: { server: 'https://127.0.0.1', tokenEnv: 'A' } }
const IS_WEB = "object.metadata.name == 'web'"
const WEB = rule(IS_WEB)
const AUDITED = { evaluation: { admission: { enabled: false } } }

type Files = [documents: object[], cluster?: object, config?: object]

const plan = async (...[documents, cluster, config = {}]: Files) =>
  findVerifiedLists(await subjectOf(documents, { config, cluster: { ...API, ...cluster } }))

/** The policies of each webhook, with a star if it has the condition. */
async function listWebhooks(documents: object[], settings?: Settings): Promise<string[]> {
  const { wanted } = await generateObjects(await subjectOf(documents, settings), 'token', undefined)
  const describeWebhook = (webhook: ReturnType<typeof getWebhooks>[number]) => {
    const names = objectsAt(webhook, 'matchConditions').map(({ name }) => name)
    return `${getRoute(webhook).slice(2).join('+')}${names.includes(NOT_PASSING) ? '*' : ''}`
  }
  return wanted.flatMap(getWebhooks).map(describeWebhook).sort()
}

/** An expression of about so many characters. */
const long = (chars: number) => `object.metadata.name != '${'a'.repeat(chars)}'`
const NESTED = `${[...'abcd'].map((name) => `object.spec.containers.all(${name}, `).join('')}true))))`
const TIMED = 'time.now().getHours() < 18'
const [ALWAYS, DELETING] = [matching({ operations: ['*'] }), matching({ operations: ['DELETE'] })]
const TEMPLATES = matching({ apiGroups: ['apps'], resources: ['deployments'] })

describe('a policy that does not qualify is named, and the advice removes the obstacle:', () => {
  // biome-ignore format: one row per line
  testVariants<[string, Files, RegExp, Files]>([
    ['the time', [[rule(TIMED)]], /reads the time in spec.validations\[0\].expression.*: move that check to a policy with evaluation.admission.enabled: false/, [[WEB, rule(TIMED, AUDITED, 'later')]]],
    ['the time in an image policy', [[imagePolicy({ validations: [{ expression: TIMED }] })]], /reads time .*: move that check to a policy with evaluation.admission.enabled: false/, [[imagePolicy(), rule(TIMED, AUDITED, 'later')]]],
    ['the cluster', [[rule('variables.a', named('variables', "has(resource.Get('v1', 'configmaps', 'a', 'b').data)"))]], /reads the cluster in spec.variables\[0\].*: write the value into the policy/, [[rule('variables.a', named('variables', 'true'))]]],
    ['the namespace', [[rule('true', named('matchConditions', 'has(namespaceObject.metadata.labels.a)'))]], /reads namespaceObject in spec.matchConditions\[0\].*: select the namespaces with namespaceSelector/, [[rule('true', matching({}, { namespaceSelector: { matchLabels: { a: 'b' } } }))]]],
    ['an audit annotation', [[rule('true', { auditAnnotations: [{ key: 'k', valueExpression: 'string(time.now())' }] })]], /reads the time in spec.auditAnnotations\[0\]/, [[rule('true')]]],
    ['allowed values', [[rule('object.metadata.name in exceptions.allowedValues')]], /reads exceptions .*keep those conditions in an exception that skips the whole policy/, [[rule('false'), exception(IS_WEB)]]],
    ["Kyverno's functions", [[rule("image('a').tag() != 'latest'")]], /undeclared reference to 'image'.*the functions of Kubernetes alone/, [[rule("!'a'.endsWith(':latest')")]]],
    ['a newer function', [[rule("object.metadata.labels.all(k, v, v != '')")]], /only from Kubernetes 1.33 on: set the cluster's kubernetes/, [[rule("object.metadata.labels.all(k, v, v != '')")], { kubernetes: '1.33' }]],
    ['a plain orValue', [[rule('object.spec.hostPID.orValue(false) == false')]], /calls orValue .*select the field with .\?/, [[rule('object.spec.?hostPID.orValue(false) == false')]]],
    ['a constant that cannot be converted', [[rule(`${IS_WEB} || int(variables.a) > 0`, named('variables', "'x'"))]], /does not accept \(.*conversion/, [[WEB]]],
    ['a hidden name', [[rule('[1].all(request, request > 0)')]], /named request .*rename the loop variable/, [[rule('[1].all(each, each > 0)')]]],
    ['a test for a variable', [[rule('has(variables.a)', named('variables', '1'))]], /write variables.NAME/, [[rule('variables.a == 1', named('variables', '1'))]]],
    ['its length', [[rule('', { validations: [long(60_000), long(60_001)].map((expression) => ({ expression })) })]], /too long or too costly.*among several policies/, [[rule(long(60_000)), rule(long(60_001), {}, 'q')]]],
    ['its cost', [[rule(NESTED)]], /too long or too costly.*nest fewer loops/, [[rule('object.spec.containers.all(a, object.spec.containers.all(b, true))')]]],
    ['an exception', [[WEB, exception("object.metadata.name.split('-')[0] == 'a'")]], /has the exception default\/p-e.*startsWith/, [[WEB, exception("object.metadata.name.startsWith('a-')")]]],
    ['an exception with an index on an optional list', [[WEB, exception('object.spec.?containers[0].hasValue()')]], /has the exception default\/p-e/, [[WEB, exception('size(object.spec.containers) > 0')]]],
    ["a namespaced policy's selector", [[rule('true', matching({}, { namespaceSelector: { matchLabels: { a: 'b' } } }), 'shop/p')]], /remove the namespaceSelector/, [[rule('true', {}, 'shop/p')]]],
    ['audit mode', [[WEB], { mode: 'audit' }], /audit mode.*forceIgnore: true/, [[WEB], { mode: 'audit', webhooks: { forceIgnore: true } }]],
    ['an image policy for deletions', [[imagePolicy(ALWAYS)]], /^fails closed on the deletion of Pods.*: take DELETE out of the operations for pods.*CREATE, UPDATE and CONNECT/, [[imagePolicy(matching({ operations: ['CREATE', 'UPDATE', 'CONNECT'] }))]]],
    ['the same until a match condition leaves them out', [[imagePolicy(ALWAYS)]], /deletion of Pods/, [[imagePolicy({ ...ALWAYS, ...named('matchConditions', "request.operation != 'DELETE'") })]]],
    ['the time of a deletion', [[rule(TIMED, DELETING)]], /reads the time .*deletion of Pods.*, or move that check/, [[rule(TIMED, { ...DELETING, ...AUDITED }), rule('true', DELETING, 'q')]]],
    ['the object of a deletion', [[rule(IS_WEB, ALWAYS)]], /reads a field of object.*deletion of Pods.*that read object, and no others.*request.operation == 'DELETE' \|\|$/, [[rule(`request.operation == 'DELETE' || ${IS_WEB}`, ALWAYS)]]],
    ['mutating Pods', [[tracing('m')]], /MutatingPolicy .*templates of Deployments.*all other Pods unchanged/, [[{ ...tracing('m'), spec: { ...tracing('m').spec, ...TEMPLATES } }]]],
  ], oneIn(4))('%s', async (_, before, text, after) => {
    const said = (await plan(...before)).obstacles.map(({ message, fix }) => `${message}: ${fix}`)
    expect(said).toEqual([expect.stringMatching(text)])
    expect(said.join()).not.toContain('failurePolicy')
    expect((await plan(...after)).obstacles).toEqual([])
  })
})

const PAIRS =
  'object.spec.containers.all(a, object.spec.containers.all(b, a.image.startsWith(b.name)))'
const IN_SHOP = named('matchConditions', "request.namespace == 'shop'")

// biome-ignore format: one row per line
test.each<[string, object[], string[], Settings?]>([
  ['policies that qualify', [WEB, rule('true', {}, 'q')], ['p+q*']],
  ['the same without replacements', [WEB, rule('true', {}, 'q')], ['p+q'], { cluster: { replacements: undefined } }],
  ['a policy that fails open', [rule(IS_WEB, { failurePolicy: 'Ignore' })], ['p']],
  ['a policy that does not qualify', [rule(TIMED)], ['p']],
  ['a policy about Services', [rule(IS_WEB, matching({ resources: ['services'] }))], ['p']],
  ['a policy whose message reads the time', [rule('', { validations: [{ expression: IS_WEB, messageExpression: 'string(time.now())' }] })], ['p*']],
  ['policies that are too long together', ['p', 'q', 'r'].map((name, at) => rule(long(15_000 + at), {}, name)), ['p+q*', 'r*']],
  ['policies that are too costly together', [WEB, rule(PAIRS, {}, 'q'), rule('true', {}, 'r')], ['p+r*', 'q*']],
  ['a policy that does not qualify, after one that shares with none', [rule(PAIRS), rule(TIMED, {}, 'q')], ['p*', 'q']],
  ['policies with the same match conditions', [rule(IS_WEB, IN_SHOP), rule('true', IN_SHOP, 'q'), rule('true', named('matchConditions', IS_WEB), 'r')], ['p+q*', 'r*']],
  ['the same without replacements', [rule(IS_WEB, IN_SHOP), rule('true', IN_SHOP, 'q')], ['p+q'], { cluster: { replacements: undefined } }],
  ['the same where one has a timeout', [rule(IS_WEB, IN_SHOP), rule('true', { ...IN_SHOP, webhookConfiguration: { timeoutSeconds: 5 } }, 'q')], ['p*', 'q*']],
])('the webhooks of %s', async (_, documents, expected, settings) => {
  expect(await listWebhooks(documents, settings)).toEqual(expected)
})

test.each([
  [4, false],
  [7, true],
])('%i long policies are too large for kubectl apply: %s', FULL_ONLY, async (count, isNoted) => {
  const documents = [...'abcdefg'.slice(0, count)].map((name, at) =>
    rule(long(40_000 + at), {}, name),
  )
  const { deployment, cluster, hash } = await subjectOf(documents)
  const options = toWebhookOptions(deployment, cluster, hash, {
    target: { kind: 'url', base: 'https://a' },
  })
  const { notes } = await generateWebhooks(deployment.policies, options)
  expect(notes.some(({ message }) => message.includes('--server-side'))).toBe(isNoted)
})

const EXEMPT = exception("request.namespace == 'lab'")

// biome-ignore format: one row per line
test.each<[string, Files, boolean]>([
  ['an added exception', [[WEB, EXEMPT, exception(IS_WEB, {}, 'p', 'other')]], true],
  ['an added exception that cannot be repeated', [[WEB, EXEMPT, exception("request.name.split('-') == []", {}, 'p', 'other')]], true],
  ['an added policy about Services', [[WEB, EXEMPT, rule('false', matching({ resources: ['services'] }), 'q')]], true],
  ['a deleted exception', [[WEB]], false],
  ['an exception that the cluster no longer has', [[WEB, EXEMPT], { exceptions: [] }], false],
  ['a narrower exception', [[WEB, exception("request.namespace == 'lab' && false")]], false],
  ['an exception that now ends', [[WEB, exception("request.namespace == 'lab'", { expiresAt: '2099-01-01T00:00:00Z' })]], false],
  ['a stricter policy', [[rule('false'), EXEMPT]], false],
  ['an added policy', [[WEB, EXEMPT, rule('false', {}, 'q')]], false],
  ['an added policy that does not qualify', [[WEB, EXEMPT, rule(TIMED, {}, 'q')]], false],
  ['other controllers', [[rule(IS_WEB, { autogen: { podControllers: { controllers: ['jobs'] } } }), EXEMPT]], false],
])('after %s, the entry for the applied webhook stays or not', async (_, files, stays) => {
  const [before, after] = [await plan([WEB, EXEMPT]), await plan(...files)]
  expect(isWithin(before.passing[0]!.hash, after.passing[0]!.hash)).toBe(stays)
})
