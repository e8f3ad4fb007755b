import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { fromBase64, sha256, toBase64, toHex, utf8 } from '#shared/bytes.ts'
import {
  ARTIFACT,
  generatePair,
  ISSUER,
  type Json,
  SIGNED_AT,
  SigstoreWorld,
  SUBJECT,
} from '#test/fakes/sigstore.ts'
import { UNWITNESSED } from '../setup.ts'
import { DAY, DSSE, entryOf, judge, P256, type Setup, spkiOf, V1, world } from './setup.ts'

const ARTIFACT_SHA256 = toHex(await sha256(ARTIFACT))

/** A bit of the base64 text flipped in its middle. */
function flipped(text: string): string {
  const bytes = fromBase64(text) as Uint8Array
  const at = bytes.length >> 1
  bytes[at] = (bytes[at] ?? 0) ^ 1
  return toBase64(bytes)
}

describe('a bundle is rejected', () => {
  const rows: ({ name: string; reason: string } & Setup)[] = [
    // the content
    {
      name: 'another artifact',
      artifact: { bytes: utf8('another') },
      reason: 'bundle is for a different artifact',
    },
    {
      name: 'another artifact in a statement',
      bundle: DSSE,
      artifact: { bytes: utf8('another') },
      reason: 'statement is for a different artifact',
    },
    {
      name: 'a subject with one right and one wrong digest',
      bundle: {
        ...DSSE,
        subjectDigest: { sha256: ARTIFACT_SHA256, sha512: '00'.repeat(64) },
      },
      reason: 'statement is for a different artifact',
    },
    {
      name: 'a signature by another key',
      change: (bundle) => {
        bundle.messageSignature.signature = world.bundle().messageSignature.signature
      },
      reason: 'signature does not verify under the key of the signer',
    },
    {
      name: 'a payload that was changed',
      bundle: DSSE,
      change: (bundle) => {
        bundle.dsseEnvelope.payload = flipped(bundle.dsseEnvelope.payload)
      },
      reason: 'signature does not verify under the key of the signer',
    },
    {
      name: 'both kinds of content',
      change: (bundle) => {
        bundle.dsseEnvelope = world.bundle(DSSE).dsseEnvelope
      },
      reason: 'bundle holds neither or both of a message signature and a DSSE envelope',
    },
    // the form
    {
      name: 'one entry twice',
      change: (bundle) => bundle.verificationMaterial.tlogEntries.push(entryOf(bundle)),
      reason: 'bundle holds one log entry twice',
    },
    {
      name: 'one timestamp twice',
      bundle: { timestamps: [SIGNED_AT] },
      change: (bundle) => {
        const stamps = bundle.verificationMaterial.timestampVerificationData.rfc3161Timestamps
        stamps.push(stamps[0])
      },
      reason: 'bundle holds one timestamp twice',
    },
    {
      name: 'a negative log index',
      change: (bundle) => {
        entryOf(bundle).logIndex = '-1'
      },
      reason: 'log index is not a number from 0 to 9007199254740991',
    },
    {
      name: 'version 0.1 without a promise',
      bundle: { mediaType: V1, promise: false },
      reason: 'log entry without an inclusion promise',
    },
    {
      name: 'version 0.3 without a proof',
      bundle: { proof: false },
      reason: 'log entry without an inclusion proof',
    },
    // transparency logs
    {
      name: 'no entry although the root names logs',
      bundle: { rekor: 'none' },
      reason: 'found in 0 trusted transparency logs, expected 1',
    },
    {
      name: 'another identity, in an unknown log',
      bundle: { rekor: 'unknown', leaf: { names: { uri: ['https://evil.test'] } } },
      reason: expect.stringMatching(/unknown transparency log.*names another identity$/),
    },
    {
      name: 'fewer logs than the root asks for',
      thresholds: { logs: 2 },
      reason: 'found in 1 trusted transparency logs, expected 2',
    },
    {
      name: 'two entries of one log where two logs are asked for',
      thresholds: { logs: 2 },
      change: (bundle) => {
        const { inclusionPromise: _, ...second } = entryOf(bundle)
        bundle.verificationMaterial.tlogEntries.push({ ...second, logIndex: '42' })
      },
      reason: 'found in 1 trusted transparency logs, expected 2',
    },
    {
      name: 'another integrated time than the promised one',
      change: (bundle) => {
        entryOf(bundle).integratedTime = String(SIGNED_AT + 1)
      },
      reason: 'inclusion promise does not verify',
    },
    {
      name: 'a promise from before the log key',
      bundle: { integratedTime: SIGNED_AT - 100 * DAY },
      reason: 'log key was not valid at the integrated time',
    },
    {
      name: 'a hash of the proof changed',
      change: (bundle) => {
        const { hashes } = entryOf(bundle).inclusionProof
        hashes[0] = flipped(hashes[0])
      },
      reason: 'inclusion proof does not lead to the checkpoint',
    },
    {
      name: 'a proof with a hash more',
      change: (bundle) => {
        const { hashes } = entryOf(bundle).inclusionProof
        hashes.push(hashes[0])
      },
      reason: 'inclusion proof does not fit the size of the log',
    },
    {
      name: 'a proof of an index beyond the log',
      change: (bundle) => {
        entryOf(bundle).inclusionProof.logIndex = '3'
      },
      reason: 'inclusion proof does not fit the size of the log',
    },
    {
      name: 'a checkpoint whose signature was changed',
      change: (bundle) => {
        const { checkpoint } = entryOf(bundle).inclusionProof
        checkpoint.envelope = checkpoint.envelope.replace(
          /(\S+)\n$/,
          (_: string, text: string) => `${flipped(text)}\n`,
        )
      },
      reason: 'checkpoint is not signed by the log of the entry',
    },
    {
      name: 'a checkpoint that only others signed',
      bundle: { signatures: () => '— witness.example.com AAAAAAAA\n' },
      reason: 'checkpoint is not signed by the log of the entry',
    },
    {
      name: 'a checkpoint with a false signature of the log before the right one',
      change: (bundle) => {
        const { checkpoint } = entryOf(bundle).inclusionProof
        checkpoint.envelope = checkpoint.envelope.replace(
          /(— \S+ \S{8})(\S+\n)/,
          (line: string, begin: string) => `${begin}MAYCAQECAQE=\n${line}`,
        )
      },
      reason: 'checkpoint is not signed by the log of the entry',
    },
    {
      name: 'a checkpoint signature whose name is an expression',
      bundle: { rekor: 'v2', signatures: (lines) => lines.replace('log2.example.com', '.*') },
      reason: 'checkpoint is not signed by the log of the entry',
    },
    {
      name: 'a checkpoint of another log',
      bundle: { rekor: 'v2', note: (note) => note.replace('log2.example.com', 'log2.example.org') },
      reason: 'checkpoint of another log: "log2.example.org", expected log2.example.com',
    },
    {
      name: 'a checkpoint without a root hash',
      bundle: { note: (note) => `${note.split('\n').slice(0, 2).join('\n')}\n` },
      reason: 'checkpoint without size or root hash',
    },
    {
      name: 'an entry about another signature',
      bundle: {
        changeBody: (body) => {
          body.spec.signature.content = flipped(body.spec.signature.content)
        },
      },
      reason: 'log entry is for a different signature',
    },
    {
      name: 'an entry about another key',
      bundle: {
        changeBody: (body) => {
          body.spec.signature.publicKey.content =
            bodyOfAnother('hashedrekord 0.0.1').spec.signature.publicKey.content
        },
      },
      reason: 'log entry is for a different key',
    },
    {
      name: 'an entry of Rekor v2 about another key',
      bundle: {
        rekor: 'v2',
        changeBody: (body) => {
          body.spec.hashedRekordV002.signature.verifier = {
            x509Certificate: { rawBytes: toBase64(world.leaf(generatePair('P-256'))) },
          }
        },
      },
      reason: 'log entry is for a different key',
    },
    {
      name: 'an intoto 0.0.1 entry about another key',
      bundle: {
        ...DSSE,
        kind: 'intoto 0.0.1',
        changeBody: (body) => {
          body.spec.publicKey = bodyOfAnother('intoto 0.0.1').spec.publicKey
        },
      },
      reason: 'log entry is for a different key',
    },
    {
      name: 'an intoto 0.0.1 entry about another payload',
      bundle: {
        ...DSSE,
        kind: 'intoto 0.0.1',
        changeBody: (body) => {
          body.spec.content.payloadHash.value = '00'.repeat(32)
        },
      },
      reason: 'log entry is for different content',
    },
    {
      name: 'an entry about another digest',
      bundle: {
        changeBody: (body) => {
          body.spec.data.hash.value = '00'.repeat(32)
        },
      },
      reason: 'log entry is for different content',
    },
    {
      name: 'an entry of Rekor v2 over the payload instead of its PAE',
      bundle: {
        ...DSSE,
        rekor: 'v2',
        changeBody: (body) => {
          body.spec.hashedRekordV002.data.digest = toBase64(new Uint8Array(32))
        },
      },
      reason: 'log entry is for different content',
    },
    {
      name: 'an envelope entry about a message',
      bundle: {
        changeBody: (body) => {
          body.kind = 'rekord'
        },
      },
      reason: 'log entry kind does not match its body',
    },
    {
      name: 'a dsse entry for a message signature',
      bundle: { kind: 'dsse 0.0.1' },
      reason: 'log entry of the kind "dsse" does not match this type of signature',
    },
    // times
    {
      name: 'Rekor v2 without a timestamp',
      bundle: { rekor: 'v2', timestamps: [] },
      reason: UNWITNESSED,
    },
    {
      name: 'an integrated time without a promise',
      bundle: { promise: false },
      reason: UNWITNESSED,
    },
    {
      name: 'a timestamp where the root has no timestamp authority',
      bundle: { rekor: 'v2' },
      changeRoot: (root) => {
        root.timestampAuthorities = []
      },
      reason:
        'the signature has no trusted signing time: it has a timestamp, but no timestamp authority is in the trusted root or in ctlog.tsaCertChain',
    },
    {
      name: 'a timestamp over another signature',
      bundle: { rekor: 'v2', stamped: utf8('other') },
      reason:
        'the signature has no trusted signing time: timestamp: its imprint does not match the signature',
    },
    {
      name: 'a timestamp by an untrusted authority',
      bundle: { rekor: 'v2' },
      changeRoot: (root) => {
        root.timestampAuthorities = new SigstoreWorld().trustedRoot().timestampAuthorities
      },
      reason:
        'the signature has no trusted signing time: timestamp: its signature does not match the certificate of its signer',
    },
    {
      name: 'a timestamp by an authority for web servers',
      bundle: { rekor: 'v2' },
      changeRoot: (root) => {
        setTsa(root, world.tsaCertificate(der.sequence(der.oid('1.3.6.1.5.5.7.3.1'))))
      },
      reason:
        'the signature has no trusted signing time: timestamp: CN=Example TSA is not for timestamps only',
    },
    {
      name: 'a timestamp by an authority that is not critically for timestamps',
      bundle: { rekor: 'v2' },
      changeRoot: (root) => {
        setTsa(root, world.tsaCertificate(der.sequence(der.oid('1.3.6.1.5.5.7.3.8')), false))
      },
      reason:
        'the signature has no trusted signing time: timestamp: CN=Example TSA is not for timestamps only',
    },
    {
      name: 'a timestamp from after the authority',
      bundle: { rekor: 'v2' },
      changeRoot: (root) => {
        root.timestampAuthorities[0].validFor.end = new Date((SIGNED_AT - 1) * 1000).toISOString()
      },
      reason:
        'the signature has no trusted signing time: timestamp: its authority was not trusted at that time',
    },
    {
      name: 'fewer witnesses of the time than the root asks for',
      thresholds: { times: 2 },
      reason: 'timestamps from 1 trusted sources, expected 2',
    },
    {
      name: 'a log of Rekor v2 from after the signature',
      bundle: { rekor: 'v2' },
      changeRoot: (root) => {
        root.tlogs[1].publicKey.validFor.start = new Date((SIGNED_AT + 1) * 1000).toISOString()
      },
      reason: 'log key was not valid when the signature was made',
    },
    // certificates
    {
      name: 'a certificate that began later',
      bundle: { leaf: { from: SIGNED_AT + 1 } },
      reason: 'certificate was not valid when the signature was made',
    },
    {
      name: 'a certificate that had ended',
      bundle: { leaf: { until: SIGNED_AT - 1 } },
      reason: 'certificate was not valid when the signature was made',
    },
    {
      name: 'one of two times outside the certificate',
      bundle: { timestamps: [SIGNED_AT + 301] },
      reason: 'certificate was not valid when the signature was made',
    },
    {
      name: 'an expired certificate where no signing time is required',
      bundle: { rekor: 'none', timestamps: [], leaf: { sct: 'none' } },
      thresholds: { logs: 0, times: 0, certificateLogs: 0 },
      reason: `certificate expired at 2025-06-15T15:11:40.000Z, and ${UNWITNESSED}`,
    },
    {
      name: 'an untrusted certificate authority',
      changeRoot: (root) => {
        root.certificateAuthorities = new SigstoreWorld().trustedRoot().certificateAuthorities
      },
      reason: 'certificate is not trusted: no trusted authority issued it',
    },
    {
      name: 'a certificate authority that had not begun',
      changeRoot: (root) => {
        root.certificateAuthorities[0].validFor.start = new Date(
          (SIGNED_AT + 1) * 1000,
        ).toISOString()
      },
      reason: 'certificate is not trusted: its authority was not valid when the signature was made',
    },
    {
      name: 'a certificate no log has seen',
      bundle: { leaf: { sct: 'none' } },
      reason: 'certificate is not trusted: seen by 0 known certificate logs, expected 1',
    },
    {
      name: 'a certificate whose log signature is forged',
      bundle: { leaf: { sct: 'forged' } },
      reason:
        'certificate is not trusted: seen by 0 known certificate logs, expected 1: a signed certificate timestamp does not verify',
    },
    {
      name: 'a certificate for web servers',
      bundle: { leaf: { usages: ['serverAuth'] } },
      reason: 'certificate is not for code signing',
    },
    {
      name: 'a root as signer',
      bundle: { leaf: { selfIssued: true } },
      reason: expect.stringMatching(/^certificate is not trusted: /),
    },
    {
      name: 'two issuers that differ',
      bundle: { leaf: { issuerV1: 'https://elsewhere.example.com' } },
      reason: 'certificate names two issuers that differ',
    },
    {
      name: 'a malformed certificate',
      change: (bundle) => {
        bundle.verificationMaterial.certificate.rawBytes = 'AAAA'
      },
      reason: 'certificate is not strict DER',
    },
    // identities
    {
      name: 'no issuer',
      bundle: { leaf: { issuer: null } },
      reason: 'certificate names no issuer',
    },
    {
      name: 'another issuer',
      identities: [{ issuer: 'https://elsewhere.example.com', subject: SUBJECT }],
      reason: `signed by subject "${SUBJECT}" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'a subject that only begins with the name',
      identities: [{ issuer: ISSUER, subject: SUBJECT.slice(0, -1) }],
      reason: `signed by subject "${SUBJECT}" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'an exact subject read as an expression',
      identities: [{ issuer: ISSUER, subject: '.*' }],
      reason: `signed by subject "${SUBJECT}" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'an anchored RegExp of a part',
      identities: [{ issuer: ISSUER, subjectRegExp: '^shop/api$' }],
      reason: `signed by subject "${SUBJECT}" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'issuer of one identity and subject of another',
      identities: [
        { issuer: ISSUER, subject: 'x' },
        { issuer: 'y', subject: SUBJECT },
      ],
      reason: `signed by subject "${SUBJECT}" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'the right subject with other extensions',
      identities: [
        { issuer: ISSUER, subject: 'x', extensions: { runnerEnvironment: 'self-hosted' } },
        { issuer: ISSUER, subject: SUBJECT, extensions: { issuer: 'y', buildTrigger: 'push' } },
      ],
      reason: `the subject and issuer match, but certificate extension issuer is "${ISSUER}", expected "y", and buildTrigger is missing, expected "push"`,
    },
    {
      name: 'another subject with other extensions',
      identities: [{ issuer: ISSUER, subject: 'x', extensions: { buildTrigger: 'push' } }],
      reason: `signed by subject "${SUBJECT}" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'a certificate without a name',
      bundle: { leaf: { names: {} } },
      reason: `signed by subject "" with issuer "${ISSUER}", expected another identity`,
    },
    {
      name: 'a key where an identity is expected',
      bundle: { plainKey: true },
      reason: 'signature has no signing certificate',
    },
    // keys
    {
      name: 'another key than the configured one',
      bundle: { plainKey: true },
      key: spkiOf(P256),
      reason: 'signature does not verify under the key of the signer',
    },
    {
      name: 'a plain key that no log has seen',
      bundle: { plainKey: true, signer: P256, rekor: 'none' },
      key: spkiOf(P256),
      reason:
        'found in 0 trusted transparency logs, expected 1; if this signer uses no log, set ctlog.insecureIgnoreTlog: true in its attestor',
    },
  ]
  test.each(rows)('with $name', async ({ name: _, reason, ...setup }) => {
    expect(await judge(setup)).toMatchObject({ status: 'rejected', reason })
  })
})

function bodyOfAnother(kind: string): Json {
  const bundle = world.bundle(kind === 'hashedrekord 0.0.1' ? {} : { ...DSSE, kind })
  return JSON.parse(Buffer.from(entryOf(bundle).canonicalizedBody, 'base64').toString())
}

function setTsa(root: Json, certificate: Uint8Array): void {
  root.timestampAuthorities[0].certChain.certificates[0].rawBytes = toBase64(certificate)
}
