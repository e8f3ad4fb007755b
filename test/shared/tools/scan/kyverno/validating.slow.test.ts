import { describe, expect, test } from 'vitest'
import { fixFiles } from '#shared/tools/scan/fix/files.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { formatField } from '#shared/tools/scan/names.ts'
import type { ScanReport } from '#shared/tools/scan/report.ts'
import { REPORT_FORMATS } from '#shared/tools/scan/reports/formats.ts'
import { POD_RULE, policyDocument } from '#test/shared/policy/documents.ts'
import { deployment, object, pod, reported } from '#test/shared/tools/scan/objects.ts'
import { rendered } from '#test/shared/tools/scan/reports/samples.ts'
import { about, policy, scanned, validatingPolicy, yamlOf } from '../scanned.ts'

const NO_HOST = '!object.spec.?hostNetwork.orValue(false)'
const READ_ONLY =
  'object.spec.containers.all(c, c.?securityContext.?readOnlyRootFilesystem.orValue(false) == true)'
const ADMIN = "request.userInfo.username == 'admin'"
const PROD = "namespaceObject.metadata.labels.tier == 'prod'"
const SETTING = "resource.Get('v1', 'configmaps', 'default', 'settings').data.open == 'yes'"
const NO_SERVICES = "resource.List('v1', 'services', 'default').items.size() == 0"

const HOST = { hostNetwork: true }
const FAILED = ['fail p validations[0]']
const UNKNOWN = ['unknown p validations[0]']

const checking = (expressions: string | string[], spec: object = {}) =>
  validatingPolicy('p', expressions, spec)
const when = (expression: string) => ({ matchConditions: [{ name: 'c', expression }] })
const inNamespace = (namespace: string) => ({
  ...checking(NO_HOST),
  kind: 'NamespacedValidatingPolicy',
  metadata: { name: 'p', namespace },
})
const exception = (spec: object = {}, kind = 'ValidatingPolicy') => ({
  apiVersion: 'policies.kyverno.io/v1',
  kind: 'PolicyException',
  metadata: { name: 'e' },
  spec: { policyRefs: [{ kind, name: 'p' }], ...spec },
})
const settings = (open: string) => object('ConfigMap', 'settings', { data: { open } })
const namespace = (tier: string) => object('Namespace', 'default', {}, { labels: { tier } })
const stored = (each: object) => ({ old: [{ name: 'old.yaml', text: yamlOf(each) }] })
const selecting = { namespaceSelector: { matchLabels: { tier: 'prod' } } }

type Row = [string, object[], object[], string[] | 'pass' | 'skip', Partial<ScanInput>?]

// biome-ignore format: one row per line
const ROWS: Row[] = [
  ['a Pod that complies passes', [pod()], [checking(NO_HOST)], 'pass'],
  ['one that does not fails', [pod(HOST)], [checking(NO_HOST)], FAILED],
  ['a policy among the files applies', [pod(HOST), checking(NO_HOST)], [], FAILED],
  ['Audit warns', [pod(HOST)], [checking(NO_HOST, { validationActions: ['Audit'] })], ['warn p validations[0]']],
  ['a Deployment is reported once', [deployment(HOST)], [checking(NO_HOST)], FAILED],
  ['under Audit too', [deployment(HOST)], [checking(NO_HOST, { validationActions: ['Audit'] })], ['warn p validations[0]']],
  ['and for a baseline', [deployment(HOST)], [checking(NO_HOST)], FAILED, { isForBaseline: true }],
  ['without autogen its Pod fails', [deployment(HOST)], [checking(NO_HOST, { autogen: { podControllers: { controllers: ['jobs'] } } })], ['fail p validations[0] via Pod']],
  ['autogen reads the template of a workload that is named in full', [deployment(HOST)], [checking(NO_HOST, { autogen: { podControllers: { controllers: ['deployments.v1.apps'] } } })], FAILED],
  ['every failed validation is reported', [pod(HOST)], [checking(['true', NO_HOST, READ_ONLY])], ['fail p validations[1]', 'fail p validations[2]']],
  ['but no error behind a failed guard', [pod()], [checking(['has(object.spec.hostname)', "object.spec.hostname != ''"])], FAILED],
  ['an error denies, whatever the failurePolicy', [pod()], [checking("object.spec.hostname != ''", { failurePolicy: 'Ignore' })], FAILED],
  ['so does one in an audit annotation', [pod()], [checking('true', { auditAnnotations: [{ key: 'a', valueExpression: 'string(object.spec.hostname)' }] })], ['fail p auditAnnotations']],
  ['a false condition skips', [pod(HOST)], [checking(NO_HOST, when("object.metadata.name == 'db'"))], 'skip'],
  ['another kind is skipped', [settings('yes')], [checking('false')], 'skip'],
  ['a namespaced policy applies in its namespace', [pod(HOST)], [inNamespace('default')], ['fail default/p validations[0]']],
  ['and in no other', [pod(HOST)], [inNamespace('shop')], 'skip'],
  ['an exception skips', [deployment(HOST)], [checking(NO_HOST), exception()], 'skip'],
  ['but not one for an image policy of that name', [pod(HOST)], [checking(NO_HOST), exception({}, 'ImageValidatingPolicy')], FAILED],
  ['an exception allows values', [pod()], [checking("'web' in exceptions.allowedValues"), exception({ allowedValues: ['web'] })], 'pass'],
  ['an exception that reads the user is unknown', [pod(HOST)], [checking(NO_HOST), exception(when(ADMIN))], ['unknown p matchConditions']],
  ['an exception with an error comes before a false condition', [pod()], [checking('true', when("object.metadata.name == 'db'")), exception(when("object.spec.hostname == ''"))], ['fail p matchConditions']],
  ['the user is unknown', [pod()], [checking(`!(${ADMIN})`)], UNKNOWN],
  ['unless it is given', [pod()], [checking(ADMIN)], 'pass', { user: { username: 'admin' } }],
  ['a guess leaves the other validations certain', [pod(HOST)], [checking([ADMIN, NO_HOST])], [...UNKNOWN, 'fail p validations[1]']],
  ['a condition on the user is unknown', [pod()], [checking('true', when(ADMIN))], ['unknown p matchConditions']],
  ['the time is unknown', [pod()], [checking("time.now() > timestamp('2020-01-01T00:00:00Z')")], UNKNOWN],
  ["a namespace's labels are unknown", [pod()], [checking(PROD)], UNKNOWN],
  ['unless it is given', [pod()], [checking(PROD), namespace('prod')], 'pass'],
  ['so is a selector on them', [pod()], [checking('true', { matchConstraints: { resourceRules: [POD_RULE], ...selecting } })], ['unknown p matchConstraints.namespaceSelector']],
  ['a default of the cluster is unknown', [pod()], [checking('!has(object.spec.priorityClassName)')], UNKNOWN],
  ['a registry is unknown', [pod()], [checking("image.GetMetadata('a.test/a:1').config != null")], UNKNOWN],
  ['an object that was not given is unknown', [pod()], [checking(SETTING)], UNKNOWN],
  ['one among the files answers', [pod(), settings('yes')], [checking(SETTING)], 'pass'],
  ['also with no', [pod(), settings('no')], [checking(SETTING)], FAILED],
  ['a list is unknown', [pod()], [checking(NO_SERVICES)], UNKNOWN],
  ['unless the input is complete', [pod()], [checking(NO_SERVICES), namespace('prod'), object('ServiceAccount', 'default')], 'pass', { isComplete: true }],
  ['listed items have their kind and no managedFields', [pod(), object('ConfigMap', 'settings', { metadata: { name: 'settings', managedFields: [] } })], [checking("resource.List('v1', 'configmaps', 'default').items.exists(c, c.kind == 'ConfigMap' && !has(c.metadata.managedFields))"), object('ServiceAccount', 'default')], 'pass', { isComplete: true }],
  ['an update that changes nothing it reads is skipped', [pod(HOST, {}, { labels: { a: 'b' } })], [checking('!has(object.spec.hostNetwork)')], 'skip', stored(pod(HOST))],
  ['an update without the stored object is checked', [pod(HOST)], [checking(NO_HOST)], FAILED, { operation: 'UPDATE' }],
  ['and unknown if it reads that', [pod()], [checking('object.spec == oldObject.spec')], UNKNOWN, { operation: 'UPDATE' }],
]

test.each(ROWS)('%s', async (_, objects, policies, expected, more = {}) => {
  const report = await scanned(yamlOf(...objects), policies, more)
  expect(report.faults).toEqual([])
  if (Array.isArray(expected)) expect(reported(report)).toEqual(expected)
  else expect(report.objects[0]?.verdict).toBe(expected)
})

function fieldsOf({ objects }: ScanReport) {
  return objects
    .flatMap(({ findings }) => findings)
    .flatMap(({ fields }) => fields.map(({ path, place }) => `${formatField(path)}:${place.line}`))
}

test('a finding has the fields of the template, and --fix fixes them all', async () => {
  const variables = [{ name: 'isReadOnly', expression: READ_ONLY }]
  const policies = [checking([NO_HOST, 'variables.isReadOnly'], { variables })]
  const text = yamlOf(deployment(HOST))
  const lineOf = (part: string) => text.slice(0, text.lastIndexOf(part)).split('\n').length
  expect(fieldsOf(await scanned(text, policies))).toEqual([
    `spec.template.spec.hostNetwork:${lineOf('hostNetwork')}`,
    `spec.template.spec.containers[0].securityContext.readOnlyRootFilesystem:${lineOf('- name')}`,
  ])
  const input = { files: [{ name: 'app.yaml', text }] }
  const { changes, left, after } = await fixFiles(
    input,
    ({ files }) => scanned({}, policies, { files }),
    () => true,
  )
  expect(left).toEqual([])
  expect(changes[0]?.after).toContain('readOnlyRootFilesystem: true')
  expect(after).toMatchObject({ exitCode: 0, counts: { pass: 1 } })
})

test('a comment suppresses it', async () => {
  const text = `# countersign-ignore p until=2027-01-01 an agent\n${yamlOf(deployment(HOST))}`
  const report = await scanned(text, [checking(NO_HOST)], { isStrict: true })
  expect(report).toMatchObject({ exitCode: 0, counts: { waived: 1 } })
})

test('one of a library need not match anything', async () => {
  const libraries = [{ name: 'library.yaml', text: yamlOf(inNamespace('shop')) }]
  const report = await scanned(yamlOf(pod()), [checking(NO_HOST)], { libraries, isStrict: true })
  expect(report.exitCode).toBe(0)
})

const UNPINNED = { mutateDigest: false, verifyDigest: false, required: false }

test.each([
  ['ValidatingAdmissionPolicy', policy('p', 'true', about(['pods']))],
  [
    'ImageValidatingPolicy',
    policyDocument(
      { validationConfigurations: UNPINNED, validations: [{ expression: 'true' }] },
      'p',
    ),
  ],
])('it keeps its own verdict beside a %s of the same name', async (kind, other) => {
  const report = await scanned(yamlOf(pod(HOST)), [checking(NO_HOST), other])
  expect(report.policies).toMatchObject([
    { name: 'p', kind, counts: { pass: 1, fail: 0 } },
    { name: 'vpol:p', kind: 'ValidatingPolicy', counts: { pass: 0, fail: 1 } },
  ])
})

test('one that is switched off at admission is named', async () => {
  const off = validatingPolicy('off', 'false', { evaluation: { admission: { enabled: false } } })
  const { exitCode, notices } = await scanned(yamlOf(pod()), [checking(NO_HOST), off])
  expect(exitCode).toBe(0)
  expect(JSON.stringify(notices)).toContain('ValidatingPolicy off is not evaluated')
})

test.each([
  ['--skip', { skip: ['p'] }],
  ['--only', { only: ['other'] }],
  ['--skip-kind', { skipKinds: ['ValidatingPolicy'] }],
])('%s leaves one out, even with an error', async (option, more) => {
  const report = await scanned(yamlOf(pod()), [checking('object.'), policy('other', 'true')], more)
  expect(report).toMatchObject({ exitCode: 0, policies: [{ name: 'other' }] })
  expect(JSON.stringify(report.notices)).toContain(option)
})

test('one that does not compile is an error at its line', async () => {
  const report = await scanned(yamlOf(pod()), [checking('object.')])
  expect(report).toMatchObject({ exitCode: 2 })
  expect(report.faults[0]?.place?.file).toBe('policies.yaml')
})

test('every format has the message, and the report has the severity', async () => {
  const annotations = { 'policies.kyverno.io/severity': 'high' }
  const validations = [{ expression: NO_HOST, message: 'no host network' }]
  const severe = { ...checking([], { validations }), metadata: { name: 'p', annotations } }
  const report = await scanned(yamlOf(pod(HOST)), [severe])
  expect(report.policies[0]?.severity).toBe('high')
  for (const format of REPORT_FORMATS)
    expect(await rendered(format, { report, files: [] })).toContain('no host network')
})

describe("no report has a Secret's value", () => {
  const MARK = 'Tr0ub4dor'
  const secret = object('Secret', 'db', { stringData: { key: MARK } })
  const value = (from: string) => `string(base64.decode(${from}.data.key))`
  const FETCHED = value("resource.Get('v1', 'secrets', 'default', 'db')")
  const ofSecrets = {
    matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['secrets'] }] },
  }

  test.each<[string, object, object]>([
    ['from an error', { expression: `{'a': true}[${value('object')}]` }, ofSecrets],
    ['from a message', { expression: 'false', messageExpression: value('object') }, ofSecrets],
    [
      'from a message about one that was fetched',
      { expression: 'false', messageExpression: FETCHED },
      {},
    ],
    ['as the fix for a field', { expression: `object.spec.hostname == ${FETCHED}` }, {}],
  ])('%s', async (_, validation, spec) => {
    const policies = [checking([], { validations: [validation], ...spec })]
    const report = await scanned(yamlOf(secret, pod({ hostname: 'a' })), policies)
    expect(report.counts.fail).toBe(1)
    for (const format of REPORT_FORMATS)
      expect(await rendered(format, { report, files: [] })).not.toContain(MARK)
  })
})

test.each<[string, object[], string[] | 'pass']>([
  ['applies the policy by a given object', [settings('yes')], FAILED],
  ['is unknown without that object', [], ['unknown p matchConditions']],
])('a lookup in a match condition %s', async (_, given, expected) => {
  const report = await scanned(yamlOf(...given, pod(HOST)), [checking(NO_HOST, when(SETTING))])
  expect(reported(report)).toEqual(expected)
})
