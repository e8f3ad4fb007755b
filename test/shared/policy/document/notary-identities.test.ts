import { expect, test } from 'vitest'
import { findShapeError } from '#functions/policy-bundle/shape.ts'
import {
  AWS_CHAIN,
  AWS_ROOT,
  awsName,
  GOV_ROOT,
  type NotaryPolicyOptions,
  notaryPolicy,
  PROFILE,
  REGIONAL,
  VERSION,
} from '#test/fakes/aws-signer.ts'
import { type Minted, mintRoot, NOTARY_NAME, pemOf } from '#test/fakes/pki.ts'
import { load } from '../documents.ts'

const ca = mintRoot()
const SUBJECT = 'x509.subject: C=US, ST=WA, O=Example'
const certs = (...all: Minted[]) => ({ notary: { certs: { value: all.map(pemOf).join('') } } })
const SHARED = 'all AWS customers share'
const NOT_AN_ARN = 'expected arn:aws:signer:REGION:ACCOUNT'
const NOT_A_MAP = 'expected YAML that maps names'
const revocation = (mode: string) => ({
  annotations: { 'countersign.dev/notary-revocation': mode },
})

async function compile(options: NotaryPolicyOptions) {
  const { policies, errors, warnings } = await load([notaryPolicy(options)], {
    notaryRevocation: 'softfail',
  })
  expect(errors).toEqual([])
  return {
    policy: policies[0]!,
    notes: warnings
      .filter(({ path }) => /notary|annotations/.test(path))
      .map(({ message }) => message),
  }
}

test.each<[string, NotaryPolicyOptions, string]>([
  ["AWS's root without a profile", { identities: null }, SHARED],
  ["GovCloud's root without one", { identities: null, ...certs(GOV_ROOT) }, SHARED],
  [
    'a later root without one',
    { identities: null, ...certs(mintRoot({ subject: awsName('AWS Signer Root G2') })) },
    SHARED,
  ],
  ['an intermediate without one', { identities: null, ...certs(REGIONAL) }, SHARED],
  ['a leaf without one', { identities: null, ...certs(AWS_CHAIN[0]!) }, SHARED],
  ["AWS's root behind another", { identities: null, ...certs(ca, AWS_ROOT) }, SHARED],
  ["AWS's root for anybody", { identities: ['*'] }, SHARED],
  [
    "AWS's root for the subject of all its leaves",
    { identities: ['x509.subject: C=US, ST=WA, O=AWS'] },
    SHARED,
  ],
  [
    "AWS's root beside an expression",
    { identities: null, notary: { ...certs(AWS_ROOT).notary, tsaCerts: { expression: "'x'" } } },
    SHARED,
  ],
  ['a profile under another CA', certs(ca), 'cannot vouch for a signing profile'],
  ['a profile under both', certs(AWS_ROOT, ca), 'cannot vouch for a signing profile'],
  ['a profile and a subject', { identities: [PROFILE, SUBJECT] }, 'use an attestor for each'],
  ['a profile and anybody', { identities: [PROFILE, '*'] }, 'must be alone'],
  [
    'a profile with tsaCerts',
    { notary: { ...certs(AWS_ROOT).notary, tsaCerts: { value: pemOf(ca) } } },
    'remove this field',
  ],
  ['a profile with a wildcard', { identities: [PROFILE.replace('release', '*')] }, NOT_AN_ARN],
  [
    'a region that is a host',
    { identities: [PROFILE.replace('eu-west-1', 'example.com/')] },
    NOT_AN_ARN,
  ],
  [
    "a region that is a bucket's",
    { identities: [PROFILE.replace('eu-west-1', 's3-eu-west-1')] },
    NOT_AN_ARN,
  ],
  ['an ARN of another service', { identities: [PROFILE.replace('signer', 'kms')] }, NOT_AN_ARN],
  [
    'a subject without a country',
    { identities: ['x509.subject: O=Example'], ...certs(ca) },
    'C, ST, O are needed',
  ],
  ['an empty list', { identities: [], ...certs(ca) }, '1 to 100 are needed'],
  ['an empty annotation', { identities: '', ...certs(ca) }, NOT_A_MAP],
  ['an annotation without attestors', { identities: '{}', ...certs(ca) }, NOT_A_MAP],
  ['an identity without its attestor', { identities: PROFILE }, NOT_A_MAP],
  ['a text in place of a list', { identities: `a: ${PROFILE}` }, NOT_A_MAP],
  ['broken YAML', { identities: 'a: [', ...certs(ca) }, NOT_A_MAP],
  ['two documents', { identities: `a: ['*']\n---\na: ["${SUBJECT}"]`, ...certs(ca) }, NOT_A_MAP],
  ['an attestor twice', { identities: `a: ["${SUBJECT}"]\na: ['*']`, ...certs(ca) }, NOT_A_MAP],
  [
    'an unknown attestor',
    { identities: `b: ["${SUBJECT}"]`, ...certs(ca) },
    'no notary attestor "b"',
  ],
  ['an attestor left out', { identities: `b: ['*']`, ...certs(ca) }, 'attestor "a" is missing'],
  ...['countersign.dev/notary-identity', 'contersign.dev/notary-identities'].map(
    (key): [string, NotaryPolicyOptions, string] => [
      `the annotation ${key}`,
      { identities: null, annotations: { [key]: `a: ["${SUBJECT}"]` }, ...certs(ca) },
      'did you mean countersign.dev/notary-identities',
    ],
  ),
])('a policy with %s does not load', async (_, options, message) => {
  const { policies, errors } = await load([notaryPolicy(options)])
  expect(policies).toEqual([])
  expect(errors.map((each) => each.message)).toContainEqual(expect.stringContaining(message))
})

test.each<[string, NotaryPolicyOptions, object]>([
  [
    'a profile is checked strictly, whatever the config says',
    {},
    { trustedIdentities: [PROFILE], revocation: 'strict' },
  ],
  ['both roots may stand together', certs(AWS_ROOT, GOV_ROOT), { trustedIdentities: [PROFILE] }],
  [
    'a subject needs no quotes',
    { identities: `a:\n  - ${SUBJECT}`, ...certs(ca) },
    { trustedIdentities: [SUBJECT], revocation: 'softfail' },
  ],
  [
    "a company's own CA may mention AWS",
    { identities: null, ...certs(mintRoot({ subject: NOTARY_NAME('AWS Signer successor') })) },
    { kind: 'notary' },
  ],
])('%s', async (_, options, attestor) => {
  const { policy, notes } = await compile(options)
  expect([policy.attestors, notes]).toMatchObject([[attestor], []])
})

test.each<[NotaryPolicyOptions, string]>([
  [revocation('skip'), 'signatures that AWS Signer has revoked are accepted'],
  [revocation('softfail'), 'softfail does not apply to AWS Signer'],
  [
    { annotations: { 'countersign.dev/trusted-identities': '' } },
    'did you mean countersign.dev/notary-identities',
  ],
])('%j is warned of', async (options, note) => {
  expect((await compile(options)).notes).toEqual([expect.stringContaining(note)])
})

test.each([
  ['written out', certs(AWS_ROOT)],
  ['from an expression', { notary: { certs: { expression: "'x'" } } }],
])('with certificates %s, identities are part of the hash that seals name', async (_, source) => {
  const lists = [[PROFILE], [VERSION], [PROFILE, VERSION], [VERSION, PROFILE]]
  const all = await Promise.all(lists.map((identities) => compile({ ...source, identities })))
  const hashes = all.map(({ policy }) => policy.hash)
  expect([new Set(hashes).size, hashes[2]]).toEqual([3, hashes[3]])
  expect(all[0]?.policy.hasNotaryIdentities).toBe(true)
  expect(findShapeError(all[0]!.policy)).toBeUndefined()
})

test('a policy without identities has no member that an older function refuses', async () => {
  expect((await compile({ identities: null, ...certs(ca) })).policy).not.toHaveProperty(
    'hasNotaryIdentities',
  )
})
