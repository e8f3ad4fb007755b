import { describe, expect, test } from 'vitest'
import { generatePair, ISSUER, SIGNED_AT, SUBJECT } from '#test/fakes/sigstore.ts'
import {
  asChain,
  DAY,
  DSSE,
  entryOf,
  judge,
  P256,
  type Setup,
  spkiOf,
  V1,
  V2,
  world,
} from './setup.ts'

const GITHUB = { tlogs: [], ctlogs: [] }

describe('a bundle is verified', () => {
  const rows: ({ name: string } & Setup)[] = [
    { name: 'a message signature in Rekor v1' },
    { name: 'a DSSE envelope in Rekor v1', bundle: DSSE },
    { name: 'a message signature in Rekor v2', bundle: { rekor: 'v2' } },
    { name: 'a DSSE envelope in Rekor v2, logged over its PAE', bundle: { ...DSSE, rekor: 'v2' } },
    { name: 'a DSSE entry of Rekor v2', bundle: { ...DSSE, rekor: 'v2', kind: 'dsse 0.0.2' } },
    { name: 'an intoto entry of 0.0.1', bundle: { ...DSSE, kind: 'intoto 0.0.1' } },
    { name: 'an intoto entry of 0.0.2', bundle: { ...DSSE, kind: 'intoto 0.0.2' } },
    {
      name: 'version 0.1 with a promise only and a chain',
      bundle: { mediaType: V1, proof: false },
      change: (bundle) => asChain(bundle),
    },
    { name: 'version 0.2', bundle: { mediaType: V2 }, change: (bundle) => asChain(bundle) },
    {
      name: 'a proof without a promise, seen by a timestamp authority',
      bundle: { promise: false, timestamps: [SIGNED_AT] },
    },
    { name: 'a promise and a timestamp', bundle: { timestamps: [SIGNED_AT + 1] } },
    {
      name: 'a root without logs and a timestamp',
      bundle: { rekor: 'none', leaf: { sct: 'none' } },
      changeRoot: (root) => Object.assign(root, GITHUB),
    },
    {
      name: 'an entry of an unknown log beside one of a known log',
      change: (bundle) =>
        bundle.verificationMaterial.tlogEntries.unshift(
          entryOf(world.bundle({ rekor: 'unknown' })),
        ),
    },
    { name: 'a certificate in its first second', bundle: { leaf: { from: SIGNED_AT } } },
    { name: 'a certificate in its last second', bundle: { leaf: { until: SIGNED_AT } } },
    {
      name: 'P-384 with SHA-384',
      bundle: { signer: generatePair('P-384'), hash: 'sha384' },
    },
    {
      name: 'P-384 with SHA-384 in a DSSE envelope in Rekor v2',
      bundle: { ...DSSE, rekor: 'v2', signer: generatePair('P-384'), hash: 'sha384' },
    },
    { name: 'P-521 with SHA-512', bundle: { signer: generatePair('P-521'), hash: 'sha512' } },
    { name: 'P-384 with SHA-256', bundle: { signer: generatePair('P-384') } },
    { name: 'RSA with SHA-256', bundle: { signer: generatePair('RSA') } },
    { name: 'RSA with SHA-512', bundle: { signer: generatePair('RSA'), hash: 'sha512' } },
    { name: 'an Ed25519 message signature', bundle: { signer: generatePair('Ed25519') } },
    { name: 'an Ed25519 envelope', bundle: { ...DSSE, signer: generatePair('Ed25519') } },
    {
      name: 'a plain key',
      bundle: { plainKey: true, signer: P256 },
      key: spkiOf(P256),
    },
    {
      name: 'a plain key in Rekor v2 without a timestamp',
      bundle: { plainKey: true, signer: P256, rekor: 'v2', timestamps: [] },
      key: spkiOf(P256),
    },
    {
      name: 'a certificate without any witness while it is valid, when the root asks for none',
      bundle: { rekor: 'none', timestamps: [], leaf: { sct: 'none', until: SIGNED_AT + DAY } },
      thresholds: { logs: 0, times: 0, certificateLogs: 0 },
      now: (SIGNED_AT + 3600) * 1000,
    },
    {
      name: 'witnesses after the log signature',
      bundle: { rekor: 'v2', signatures: (lines) => `${lines}— witness.example.com AAAAAAAA\n` },
    },
    {
      name: 'witnesses before the log signature',
      bundle: { rekor: 'v2', signatures: (lines) => `— witness.example.com AAAAAAAA\n${lines}` },
    },
    {
      name: 'members that are null, which is absent',
      change: (bundle) => {
        Object.assign(bundle, { dsseEnvelope: null })
        Object.assign(bundle.verificationMaterial, { publicKey: null, x509CertificateChain: null })
      },
    },
    {
      name: 'an identity by its second name',
      bundle: { leaf: { names: { email: ['a@example.com'], uri: [SUBJECT] } } },
    },
    {
      name: 'an identity by its other name',
      bundle: { leaf: { names: { other: ['somebody!example.com'] } } },
      identities: [{ issuer: ISSUER, subject: 'somebody!example.com' }],
    },
    { name: 'the older issuer extension', bundle: { leaf: { issuer: null, issuerV1: ISSUER } } },
    { name: 'both issuer extensions', bundle: { leaf: { issuerV1: ISSUER } } },
    {
      name: 'a RegExp anywhere in the text, as Go matches',
      identities: [{ issuerRegExp: 'issuer\\.example', subjectRegExp: 'shop/api' }],
    },
    {
      name: 'the second of two identities',
      identities: [
        { issuer: ISSUER, subject: 'x' },
        { issuer: ISSUER, subject: SUBJECT },
      ],
    },
  ]
  test.each(rows)('with $name', async (setup) => {
    expect(await judge(setup)).toMatchObject({ status: 'verified' })
  })

  test('and the result has the signer, the statement and the times', async () => {
    const verdict = await judge({ bundle: DSSE })
    expect(verdict).toMatchObject({
      status: 'verified',
      signer: `${SUBJECT} (${ISSUER})`,
      times: [SIGNED_AT * 1000],
    })
    const { statement = new Uint8Array() } = verdict as { statement?: Uint8Array }
    expect(JSON.parse(new TextDecoder().decode(statement)).predicateType).toBe(
      'https://example.com/predicate',
    )
  })
})
