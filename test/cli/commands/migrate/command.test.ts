import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { countersign } from '#test/cli/harness.ts'
import { cert, entry, PASSING, piped, SIGNED } from './command-setup.ts'
import { clusterPolicy, imagePolicy, migrated, scratch, yamlOf } from './world.ts'

test('an edited file is replaced only with --overwrite, and --dry-run writes nothing', async () => {
  const out = await scratch()
  const run = (...flags: string[]) =>
    countersign(['migrate', '-', '--out', out, ...flags], piped(SIGNED))
  expect((await run('--dry-run')).out).toContain('would write')
  expect(await readdir(out)).toEqual([])
  expect([(await run()).code, (await run()).code]).toEqual([0, 0])
  const file = path.join(out, 'policies/signed.yaml')
  await writeFile(file, 'mine')
  expect(await run()).toMatchObject({
    code: 2,
    err: expect.stringContaining(`refusing to overwrite ${file}`),
  })
  expect(await readFile(file, 'utf8')).toBe('mine')
  expect((await run('--overwrite')).code).toBe(0)
  expect(await readFile(file, 'utf8')).toContain('kind: ImageValidatingPolicy')
})

test('a note has its line, in the output and in the policy, and cannot leave its comment', async () => {
  const source = clusterPolicy({}, { name: 'a\n---\nkind: Other', exclude: { roles: ['x'] } })
  const { notes, text } = await migrated([source])
  const line = yamlOf([source]).split('\n').indexOf('        roles:') + 1
  expect(notes).toMatchObject([{ level: 'closed', line, path: 'spec.rules[0].exclude.roles' }])
  expect(text).toContain(`source.yaml:${line}:9: closed:`)
  expect(parseAllDocuments(text)).toHaveLength(1)
})

const issuer = 'https://oidc.example'

test.each<[string, object, object]>([
  [
    'a wildcard in a subject becomes an anchored pattern',
    entry({ keyless: { issuer, subject: '*@a.example' } }),
    { cosign: { keyless: { identities: [{ issuer, subjectRegExp: '^.*@a\\.example$' }] } } },
  ],
  [
    'the old spelling of an identity is kept',
    clusterPolicy({
      attestors: [],
      imageReferences: [],
      image: 'r.example/*',
      issuer,
      subject: 'me',
    }),
    { cosign: { keyless: { identities: [{ issuer, subject: 'me' }] } } },
  ],
  [
    'a chain and the repository of signatures are kept',
    entry({ certificates: { certChain: cert } }, { repository: 'r.example/signatures' }),
    {
      cosign: {
        certificate: { certChain: { value: cert } },
        source: { repository: 'r.example/signatures' },
      },
    },
  ],
  [
    'Notary keeps its certificates',
    entry({ certificates: { cert } }, { type: 'Notary' }),
    { notary: { certs: { value: cert } } },
  ],
  [
    "policy-controller's identities are exact",
    imagePolicy('**', { authorities: [{ keyless: { identities: [{ issuer, subject: 'a*' }] } }] }),
    { cosign: { keyless: { identities: [{ issuer, subject: 'a*' }] } } },
  ],
  [
    "Connaisseur's Notation roots are kept",
    {
      application: {
        policy: [{ pattern: '*:*' }],
        validators: [
          { name: 'default', type: 'notation', trustRoots: [{ name: 'default', cert }] },
        ],
      },
    },
    { notary: { certs: { value: cert } } },
  ],
])('%s', async (_, document, attestor) => {
  const { code, text, expectLintPasses } = await migrated([document])
  await expectLintPasses()
  const { metadata, spec } = parseAllDocuments(text)[0]?.toJS() ?? {}
  expect([code, spec.attestors]).toEqual([0, [{ name: expect.any(String), ...attestor }]])
  const revocation = metadata.annotations?.['countersign.dev/notary-revocation']
  expect(revocation).toBe('notary' in attestor ? 'strict' : undefined)
})

test.each<[string, object, string[]]>([
  ['a glob for every image', PASSING, ['signed', 'policy-controller-digests']],
  ['applyRules: One with one rule', clusterPolicy({}, {}, { applyRules: 'One' }), ['signed']],
])('%s leaves nothing to tell', async (_, document, names) => {
  const { notes, policies } = await migrated([document])
  expect([notes, policies.map(({ name }) => name)]).toEqual([[], names])
})
