import { mkdir, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { AWS_ROOT } from '#test/fakes/aws-signer.ts'
import { pemOf } from '#test/fakes/pki.ts'
import { entry, PASSING, piped, SIGNED } from './command-setup.ts'
import { clusterPolicy, connaisseur, migrated, scratch, yamlOf } from './world.ts'

test('a folder is read, and not even --overwrite replaces an input', async () => {
  const out = await scratch()
  await mkdir(path.join(out, 'policies'))
  await writeFile(path.join(out, 'policies/signed.yaml'), SIGNED)
  const ran = await countersign(['migrate', out, '--out', out, '--overwrite'])
  expect(ran).toMatchObject({ code: 2, err: expect.stringContaining('it is also an input') })
})

test.each(['old.YAML', 'old.yaml.txt'])("a folder's %s is named as omitted", async (name) => {
  const folder = await scratch()
  await writeFile(path.join(folder, 'signed.yaml'), SIGNED)
  await writeFile(path.join(folder, name), SIGNED)
  const { code, out, err } = await countersign(['migrate', folder, '--dry-run'])
  expect([code, out + err]).toEqual([1, expect.stringContaining(name)])
})

test.each([
  [{}, 'x'],
  ["{{ time_since('', '{{ a }}', '') }}", {}],
])('a condition of %j and %j fails closed', async (key, value) => {
  const [policy] = parseAllDocuments(SIGNED).map((document) => document.toJS())
  const [entry] = policy.spec.rules[0].verifyImages
  const conditions = [{ all: [{ key, operator: 'LessThan', value }] }]
  entry.attestations = [
    { type: 'https://example.com/scan', attestors: entry.attestors, conditions },
  ]
  const flags = ['--dry-run', '--newest-attestation']
  const { code, out, err } = await countersign(['migrate', '-', ...flags], piped(yamlOf([policy])))
  expect([code, out + err]).toEqual([1, expect.stringContaining('closed')])
})

test.each(['List', 'ClusterPolicyList'])(
  'the items of a %s get names of their own',
  async (kind) => {
    const items = [
      clusterPolicy({}),
      clusterPolicy({}),
      clusterPolicy({}, {}, {}, { name: '../images' }),
    ]
    const { policies } = await migrated([{ apiVersion: 'kyverno.io/v1', kind, items }])
    expect(policies.map(({ name }) => name)).toEqual(['signed', 'signed-2', 'images-2'])
  },
)

test.each<[string, object, string]>([
  ['an unknown field', clusterPolicy({ atestors: [] }), 'unknown field "atestors"'],
  ['an extractor', clusterPolicy({}, { imageExtractors: { Task: [] } }), 'by hand'],
  ['a Policy without a namespace', { ...clusterPolicy({}), kind: 'Policy' }, '--namespace'],
  ['a misspelt kind', { ...clusterPolicy({}), kind: 'ClusterPolcy' }, 'is not known'],
  ['a background policy', clusterPolicy({}, {}, { admission: false }), 'background'],
  [
    'a glob that is none',
    { ...PASSING, spec: { ...PASSING.spec, images: [{ glob: '[a]' }] } },
    'globs',
  ],
  [
    'a rule for deletions',
    clusterPolicy({}, { match: { resources: { kinds: ['Pod'], operations: ['DELETE'] } } }),
    'applies to no workload',
  ],
  [
    'a match without a version',
    { ...PASSING, spec: { ...PASSING.spec, match: [{ resource: 'pods' }] } },
    'applies to no workload',
  ],
  ['a pattern with braces', connaisseur([{ pattern: '{a,b}/*' }]), 'only * and ?'],
  ['values without rules', { application: { validators: [] } }, 'helm get values --all'],
])('%s is omitted', async (_, document, message) => {
  const { code, notes, policies } = await migrated([document])
  expect(code).toBe(1)
  expect(notes).toContainEqual(
    expect.objectContaining({ level: 'omitted', message: expect.stringContaining(message) }),
  )
  expect(policies.filter(({ name }) => name !== 'policy-controller-no-match')).toEqual([])
})

test('a rule that verifies no images is omitted, and the others are written', async () => {
  const policy = clusterPolicy({})
  const rules = [...policy.spec.rules, { name: 'labels', validate: { pattern: {} } }]
  expect(await migrated([{ ...policy, spec: { rules } }])).toMatchObject({
    code: 1,
    policies: [{ name: 'signed', actions: ['Audit'] }],
    notes: [{ level: 'omitted', path: 'spec.rules[1]' }],
  })
})

test.each([
  ['broken YAML beside a policy', `${SIGNED}---\na: [`, 1],
  ['nothing to migrate', 'kind: Pod\n', 2],
])('%s is no success', async (_, text, code) => {
  expect((await countersign(['migrate', '-', '--dry-run'], piped(text))).code).toBe(code)
})

test("AWS Signer's root, which has no profile in the source, fails closed and says what to add", async () => {
  const source = entry({ certificates: { cert: pemOf(AWS_ROOT) } }, { type: 'Notary' })
  const { text, admits } = await migrated([source])
  expect(text).toContain('countersign.dev/notary-identities')
  expect(await admits([{ image: 'nginx' }])).toEqual([false])
})

test('a Policy stays in its namespace', async () => {
  const { admits } = await migrated([{ ...clusterPolicy({}), kind: 'Policy' }], ['-n', 'shop'])
  expect(await admits([{ image: 'nginx' }, { image: 'nginx', namespace: 'lab' }])).toEqual([
    false,
    true,
  ])
})

test.each<[string, object, boolean]>([
  ['a ClusterPolicy that verifies images', clusterPolicy({}), true],
  ['a ClusterImagePolicy', PASSING, true],
  ["Connaisseur's values", connaisseur([]), true],
  ['another ClusterPolicy', clusterPolicy({}, {}, { rules: [] }), false],
])('lint on %s names migrate: $2', async (_, document, isNamed) => {
  const file = path.join(await scratch(), 'policy.yaml')
  await writeFile(file, yamlOf([document]))
  const { code, out } = await countersign(['lint', file])
  expect([code, out.includes('countersign migrate')]).toEqual([1, isNamed])
})

test.each<[string, object, string[], boolean]>([
  ['policy-controller', PASSING, [], true],
  ['Kyverno of an unknown release', clusterPolicy({}), [], true],
  ['Kyverno 1.18', clusterPolicy({}), ['--kyverno-version=1.18'], true],
  ['Kyverno 1.17', clusterPolicy({}), ['--kyverno-version=1.17'], false],
  ['Connaisseur', connaisseur([{ pattern: 'reg.example/*' }]), [], false],
])('pull secrets are mentioned if %s uses them', async (_, document, flags, isMentioned) => {
  const source = path.join(await scratch(), 'source.yaml')
  await writeFile(source, yamlOf([document]))
  const { out } = await countersign(['migrate', source, '--dry-run', ...flags])
  expect(out).toContain('would write')
  expect(out.includes('clusters[].pullSecrets')).toBe(isMentioned)
})
