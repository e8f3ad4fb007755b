import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { cert, entry, PASSING } from './command-setup.ts'
import { clusterPolicy, imagePolicy, migrated } from './world.ts'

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
