import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { fixFiles } from '#shared/tools/scan/fix/files.ts'
import type { ScanInput } from '#shared/tools/scan/input.ts'
import { SCAN_SAYS } from '#test/sentences/scan.ts'
import { contextPolicy, podPolicy, podText } from '../pods.ts'
import { about, policy, scanned, yamlOf } from '../scanned.ts'

const user = contextPolicy('user', 'runAsUser', 7)
const escalation = contextPolicy('escalation', 'allowPrivilegeEscalation', false)
const POD = podText('web', ['runAsUser: 0'])
const inputOf = (text: string) => ({ files: [{ name: 'app.yaml', text }] })

async function fixed(text: string, policies: object[], mayEdit = true) {
  let scans = 0
  const scan = ({ files }: ScanInput) => {
    scans++
    return scanned({}, policies, { files })
  }
  const result = await fixFiles(inputOf(text), scan, () => mayEdit)
  return {
    ...result,
    scans,
    text: result.changes[0]?.after ?? text,
    left: result.left.map(({ message }) => message),
  }
}

test('good fixes take one further scan', async () => {
  const added = '    securityContext:\n      allowPrivilegeEscalation: false\n      runAsUser: 7\n'
  expect(await fixed(`${podText('a')}---\n${podText('b')}`, [escalation, user])).toMatchObject({
    text: `${podText('a')}${added}---\n${podText('b')}${added}`,
    changes: [{ name: 'app.yaml', fixed: 4 }],
    before: { exitCode: 1 },
    after: { exitCode: 0 },
    left: [],
    scans: 2,
  })
})

test('a fix that the API server refuses is taken back alone, and a second run changes nothing', async () => {
  const pod = (id: number, more = '') =>
    podText('web', [`runAsUser: ${id}, privileged: true`, `runAsUser: ${id}${more}`])
  const { text, left } = await fixed(pod(0), [user, escalation])
  expect(text).toBe(pod(7, ', allowPrivilegeEscalation: false'))
  expect(left).toEqual([expect.stringMatching(/^spec.containers\[0\].*API server/)])
  expect(await fixed(text, [user, escalation])).toMatchObject({ changes: [], left })
})

test('what is left is placed in both versions of the file', async () => {
  const input = inputOf(podText('web', ['', 'privileged: true']))
  const result = await fixFiles(
    input,
    ({ files }) => scanned({}, [escalation], { files }),
    () => true,
  )
  expect(result).toMatchObject({
    leftBefore: [{ place: { line: 11 } }],
    left: [{ place: { line: 13 } }],
  })
})

test('fixes that only work together are kept', async () => {
  const policies = [escalation, contextPolicy('plain', 'privileged', false)]
  expect((await fixed(podText('web', ['privileged: true']), policies)).after.exitCode).toBe(0)
})

test('more objects take no more scans', async () => {
  const pod = (name: string) => podText(name, ['privileged: true'])
  const many = await fixed([...'abcde'].map(pod).join('---\n'), [user, escalation])
  expect(many.left).toHaveLength(5)
  expect(many.scans).toBeLessThan(8)
})

test('a fix that shows only after another is made too', async () => {
  const labels = { tier: 'old' }
  const spec = { restartPolicy: 'Never', containers: [{ name: 'c', image: 'web:1' }] }
  const job = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name: 'job', labels },
    spec: { template: { metadata: { labels }, spec } },
  }
  const { text } = await fixed(yamlOf(job), [
    policy('tier', "object.metadata.labels.tier == 'new'"),
  ])
  expect(text).toBe(yamlOf(job).replaceAll('old', 'new'))
})

test('a fix that harms another object is taken back', async () => {
  const namespace = (name: string, tier: string) =>
    `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}, labels: {tier: ${tier}}}\n---\n`
  const { text, left } = await fixed(namespace('default', 'old') + namespace('b', 'old') + POD, [
    user,
    policy('new', "object.metadata.labels.tier == 'new'", about(['namespaces'])),
    podPolicy('old', "namespaceObject.metadata.labels.tier == 'old'"),
  ])
  expect(text).toBe(
    namespace('default', 'old') + namespace('b', 'new') + podText('web', ['runAsUser: 7']),
  )
  expect(left).toEqual([expect.stringContaining('Pod default/web would get a new finding')])
})

test('an action in the data of one object does not hold up the others', async () => {
  const rules = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: "{{ $value }}"}\n'
  expect((await fixed(`${rules}---\n${POD}`, [user])).after.exitCode).toBe(0)
})

test.each([
  [
    'policies disagree',
    POD,
    [user, contextPolicy('v', 'runAsUser', 8)],
    'user wants 7, but v wants 8',
  ],
  ['another policy would fail', POD, [user, contextPolicy('v', 'runAsUser', 0)], 'new finding (v:'],
  ['it would be renamed', POD, [policy('name', "object.metadata.name == 'db'")], ''],
  ['it is a Helm template', POD.replace('web:1', '"{{ .Values.image }}"'), [user], 'is a template'],
  ['it holds an action', POD.replace('web:1', '"{{ image }}"'), [user], 'template actions'],
  ['it is a ytt template', `#@ load("a", "b")\n${POD}`, [user], 'is a template'],
  [
    'the finding is suppressed',
    `# countersign-ignore user until=2027-01-01 why\n${POD}`,
    [user],
    '',
  ],
])('a manifest stays as it is if %s', async (_, text, policies, why) => {
  expect(await fixed(text, policies)).toMatchObject({
    changes: [],
    left: why ? [expect.stringContaining(why)] : [],
  })
})

const SOPS = 'sops: {mac: "ENC[AES256_GCM,data:AA==,type:str]", version: 3.13.1}\n'
const SOPS_LIST = { apiVersion: 'v1', kind: 'List', items: [parse(POD)], ...parse(SOPS) }

test.each([
  ['in another document', `${POD}---\napiVersion: v1\nkind: Secret\nmetadata: {name: a}\n${SOPS}`],
  ['in a document that is no object', `password: x\n${SOPS}---\n${POD}`],
  ['beside the items of a List', yamlOf(SOPS_LIST)],
  ['in JSON', JSON.stringify(SOPS_LIST, null, '\t')],
])('a file with the metadata of SOPS %s stays as it is', async (_, text) => {
  expect(await fixed(text, [user])).toMatchObject({
    changes: [],
    left: [expect.stringContaining('the file is not fixed: SOPS has encrypted it')],
  })
})

test('an encrypted file inside a ConfigMap does not hold up the fixes', async () => {
  const map = `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  a: |\n    ${SOPS}`
  expect((await fixed(`${map}---\n${POD}`, [user])).after.exitCode).toBe(0)
})

test('a file that may not be edited is told once', async () => {
  expect(await fixed(POD, [user, escalation], false)).toMatchObject({
    changes: [],
    left: ['the file is not fixed: it cannot be edited in place'],
  })
})

test.each([
  ['the next scan still attributes the finding to the field', 0, 'would still fail'],
  ['the report leaves objects out', 1, 'too large'],
])('nothing changes if %s', async (_, unlisted, why) => {
  const report = { ...(await scanned(POD, [user])), unlisted }
  expect(
    await fixFiles(
      inputOf(POD),
      async () => report,
      () => true,
    ),
  ).toMatchObject({ changes: [], left: [{ message: expect.stringContaining(why) }] })
})

test('a file that a kustomization renders too is left to its author', async () => {
  const [file] = inputOf(POD).files
  const rendered: NonNullable<ScanInput['files'][number]['rendered']> = {
    from: { type: 'kustomization', name: 'prod', file: 'prod/kustomization.yaml' },
    sources: [file!],
    trace: (manifest) => manifest,
  }
  const files = [file!, { name: 'prod', text: '', rendered }]
  const scan = (input: ScanInput) => scanned({}, [user], { files: input.files })
  const { changes, left } = await fixFiles({ files }, scan, () => true)
  expect([changes, left]).toMatchObject([
    [],
    [{ message: expect.stringContaining(SCAN_SAYS.renderedBy('prod')) }],
  ])
})
