import { expect, test } from 'vitest'
import { load, POD_RULE, policyDocument, said, validatingDocument } from '../documents.ts'

const verifies = (name: string) => ({
  expression: `images.containers.all(i, verifyAttestationSignatures(i, attestations.${name}, [attestors.release]) > 0)`,
})
const ATTESTING = policyDocument({
  matchConstraints: { resourceRules: [{ ...POD_RULE, resources: ['pods'] }] },
  attestations: ['built', 'tested', 'unused'].map((name) => ({
    name,
    intoto: { type: `https://example.com/${name}` },
  })),
  validations: [verifies('built'), verifies('tested')],
})

function annotate<T extends { metadata: object }>(document: T, value: string) {
  const annotations = { 'countersign.dev/signer': value }
  return { ...document, metadata: { ...document.metadata, annotations } }
}

const LIST_ONLY = 'list only those of built, tested that say who built the image'
const REMOVE = 'remove the annotation'
const MUTATING = {
  ...validatingDocument({
    validations: undefined,
    mutations: [
      {
        patchType: 'JSONPatch',
        jsonPatch: { expression: "[JSONPatch{op: 'remove', path: '/spec/hostname'}]" },
      },
    ],
  }),
  kind: 'MutatingPolicy',
}

test.each<[string, { metadata: object }, string, string, string]>([
  ['an unknown name', ATTESTING, 'built,other', 'other', LIST_ONLY],
  ['an attestation that is declared and never verified', ATTESTING, 'unused', 'unused', LIST_ONLY],
  ['no name', ATTESTING, '', '', LIST_ONLY],
  ['a comma at its end', ATTESTING, 'built,', '', LIST_ONLY],
  ['a policy without attestations', policyDocument(), 'built', 'built', REMOVE],
  ['a ValidatingPolicy', validatingDocument(), 'built', 'built', REMOVE],
  ['a MutatingPolicy', MUTATING, 'built', 'built', REMOVE],
])('the annotation is an error with %s', async (_, document, value, name, fix) => {
  const { errors, policies } = await load([annotate(document, value)])
  expect(said(errors)).toEqual([
    {
      code: 'POLICY_INVALID',
      path: expect.stringMatching(/^metadata\.annotations.*countersign\.dev\/signer/),
      message: `Invalid value: "${name}": the policy verifies no attestation of this name: ${fix}`,
    },
  ])
  expect(policies).toEqual([])
})

test.each([
  ['a policy', {}],
  ['a policy for the background only', { evaluation: { admission: { enabled: false } } }],
])('%s and its variants for workloads have the names', async (_, more) => {
  const document = { ...ATTESTING, spec: { ...ATTESTING.spec, ...more } }
  const { policies, background } = await load([annotate(document, 'tested, built')])
  expect(
    [...policies, ...background].map((each) => [each.autogen, each.signerAttestations]),
  ).toEqual([undefined, 'defaults', 'cronjobs'].map((variant) => [variant, ['built', 'tested']]))
})

async function listHashes(value: string | undefined): Promise<string[]> {
  const { policies } = await load([value === undefined ? ATTESTING : annotate(ATTESTING, value)])
  return policies.map(({ hash }) => hash)
}

test.each([
  ['adding the annotation changes every hash', undefined, 'built', 6],
  ['another name changes every hash', 'built', 'tested', 6],
  ['order, spaces and repeats change none', 'built,tested', ' tested, built,built', 3],
])('%s', async (_, before, after, count) => {
  const hashes = [...(await listHashes(before)), ...(await listHashes(after))]
  expect(new Set(hashes).size).toBe(count)
})
