import { describe, expect, test } from 'vitest'
import {
  computeDigest,
  exportSpki,
  generatePair,
  newPair,
  signWith,
} from '#cli/emulators/sigstore/keys.ts'
import { type Bytes, concat, toBase64, utf8 } from '#shared/bytes.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import { verifyBundle } from '#shared/signature/sigstore/verify.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { ARTIFACT, type Json, SIGNED_AT, SigstoreWorld } from '#test/fakes/sigstore.ts'
import { mintTsa } from '#test/fakes/tsa.ts'
import { AT, inUnknownLog, UNWITNESSED as NO_TIME, refused } from '../setup.ts'
import { changedRoot, judge, keyPem, OURS, pems, ROOT, type Setup, world } from './setup.ts'

/** From a Sigstore instance with different keys. */
const FOREIGN = JSON.stringify(new SigstoreWorld().trustedRoot())

const FUTURE = { until: SIGNED_AT + 10_000 }

describe('a signature is verified', () => {
  test.each<{ name: string } & Setup>([
    { name: 'with a trusted root', trust: { root: ROOT } },
    { name: 'with keys and certificates alone', trust: OURS },
    {
      name: 'with keys and certificates that replace those of a foreign root',
      trust: { root: FOREIGN, ...OURS },
    },
    {
      name: 'with keys and certificates, for Rekor v1 with a timestamp as well',
      trust: OURS,
      bundle: { timestamps: [SIGNED_AT] },
    },
    {
      name: 'with the key of its log alone, whatever the checkpoints are called',
      trust: { ...OURS, root: ROOT },
      bundle: {
        note: (note) => note.replace('rekor.example.com', 'log.example.org'),
        signatures: (lines) => lines.replace('rekor.example.com', 'log.example.org'),
      },
    },
    {
      name: 'with the key of Rekor v2 alone',
      trust: { ...OURS, rekorPubKey: keyPem(world.rekor2) },
      bundle: { rekor: 'v2' },
    },
    {
      name: 'with the key of Rekor v2 alone, if the log id is the hash of that key',
      trust: { ...OURS, rekorPubKey: keyPem(world.rekor2) },
      bundle: { rekor: 'v2' },
      change: nameByKey,
    },
    {
      name: 'without logs, by a timestamp',
      trust: { ...OURS, ignoreTlog: true },
      bundle: { rekor: 'none', timestamps: [SIGNED_AT] },
      now: AT + 1e9,
    },
    {
      name: 'without logs or timestamps, while the certificate is valid',
      trust: { ...OURS, ignoreTlog: true },
      bundle: { rekor: 'none', timestamps: [], leaf: FUTURE },
      now: AT + 9_000_000,
    },
    {
      name: 'without logs, whatever entries say',
      trust: { ...OURS, ignoreTlog: true },
      change: (bundle) =>
        Object.assign(bundle.verificationMaterial.tlogEntries[0], {
          canonicalizedBody: 'no base64',
        }),
    },
    {
      name: 'without certificate logs',
      trust: { root: FOREIGN, ...OURS, ctLogPubKey: '', ignoreSct: true },
      bundle: { leaf: { sct: 'none' } },
    },
    {
      name: 'with empty fields, which count as absent',
      trust: { root: ROOT, roots: '', rekorPubKey: '', ctLogPubKey: '', tsaCertChain: '' },
    },
  ])('$name', async (setup) => {
    expect(await judge(setup)).toMatchObject({ status: 'verified' })
  })
})

describe('a signature is rejected', () => {
  const issued =
    'certificate is not trusted: its issuer CN=Example CA is unknown: an intermediate certificate is missing, or it is from another authority'
  test.each<{ name: string; reason: string } & Setup>([
    {
      name: 'with foreign authorities that replace those of the root',
      trust: { root: ROOT, roots: pemOf(mintRoot()) },
      reason: issued,
    },
    {
      name: 'with a foreign timestamp authority that replaces that of the root',
      trust: { root: ROOT, tsaCertChain: pems(mintTsa().chain) },
      bundle: { rekor: 'v2' },
      reason: 'the signature has no trusted signing time: timestamp: it has a different signer',
    },
    {
      name: 'with only a log key, and no authority for its certificate',
      trust: { rekorPubKey: keyPem(world.rekor) },
      reason: issued,
    },
    {
      name: 'without an entry unless logs are ignored',
      trust: OURS,
      bundle: { rekor: 'none', timestamps: [SIGNED_AT] },
      reason: 'found in 0 trusted transparency logs, expected 1',
    },
    {
      name: 'with an expired certificate when logs are ignored',
      trust: { ...OURS, ignoreTlog: true },
      bundle: { rekor: 'none', timestamps: [] },
      now: AT + 301_000,
      reason: `certificate expired at 2025-06-15T15:11:40.000Z, and ${NO_TIME}`,
    },
    {
      name: 'with an expired certificate when logs are ignored, although an entry has a time',
      trust: { ...OURS, ignoreTlog: true },
      now: AT + 301_000,
      reason: `certificate expired at 2025-06-15T15:11:40.000Z, and ${NO_TIME}`,
    },
    {
      name: 'with an untrusted certificate when certificate logs are ignored',
      trust: { ...OURS, roots: pemOf(mintRoot()), ignoreSct: true },
      reason: issued,
    },
    {
      name: 'with a certificate that no log has seen, unless that is ignored',
      trust: OURS,
      bundle: { leaf: { sct: 'none' } },
      reason: 'certificate is not trusted: seen by 0 known certificate logs, expected 1',
    },
    {
      name: 'with fewer trusted times than required',
      trust: OURS,
      thresholds: { times: 2 },
      reason: 'timestamps from 1 trusted sources, expected 2',
    },
  ])('$name', async ({ name: _, reason, ...setup }) => {
    expect(await judge(setup)).toEqual(refused(reason))
  })
})

describe('a signature is inconclusive', () => {
  test.each<{ name: string; signed: 'signature' | 'certificate' } & Setup>([
    {
      name: 'with a foreign root',
      trust: { root: FOREIGN },
      signed: 'signature',
    },
    {
      name: 'with a foreign log key that replaces that of the root',
      trust: { root: ROOT, rekorPubKey: keyPem(newPair()) },
      signed: 'signature',
    },
    {
      name: 'with a foreign certificate log key that replaces that of the root',
      trust: { root: ROOT, ctLogPubKey: keyPem(newPair()) },
      signed: 'certificate',
    },
    {
      name: 'with a log id that includes another origin',
      trust: { ...OURS, rekorPubKey: keyPem(world.rekor2) },
      bundle: { rekor: 'v2' },
      change: (bundle) => {
        const { checkpoint } = bundle.verificationMaterial.tlogEntries[0].inclusionProof
        checkpoint.envelope = checkpoint.envelope.replaceAll('log2', 'log3')
      },
      signed: 'signature',
    },
  ])('$name', async ({ name: _, signed, ...setup }) => {
    expect(await judge(setup)).toMatchObject(inUnknownLog(signed))
  })
})

describe('a signature by a key, under a root without logs,', () => {
  const signer = generatePair('P-256')
  const root = changedRoot({ tlogs: [], ctlogs: [] })
  const judgeKey = async (timestamps: number[], trust: SigstoreTrust) => {
    const spki = exportSpki(signer) as Bytes
    const bundle = world.bundle({ rekor: 'none', plainKey: true, signer, timestamps })
    return verifyBundle(utf8(JSON.stringify(bundle)), {
      artifact: { bytes: ARTIFACT as Bytes },
      trust: await createTrust(trust),
      signer: { key: await importVerifyingKey(spki), spki },
      now: AT,
    })
  }

  test('is verified with a timestamp', async () => {
    expect(await judgeKey([SIGNED_AT], { root })).toMatchObject({ status: 'verified' })
  })

  test('is rejected without a timestamp', async () => {
    const reason = NO_TIME
    expect(await judgeKey([], { root })).toEqual(refused(reason))
  })

  test('is verified without a timestamp under ignoreTlog', async () => {
    expect(await judgeKey([], { root, ignoreTlog: true })).toMatchObject({ status: 'verified' })
  })
})

/** As Rekor v2 calls itself: a hash of its origin and its Ed25519 key, of which four bytes stand before a checkpoint's signature. */
function nameByKey(bundle: Json): void {
  const [entry] = bundle.verificationMaterial.tlogEntries
  const id = computeDigest(exportSpki(world.rekor2))
  entry.logId.keyId = toBase64(id)
  const { checkpoint } = entry.inclusionProof
  const [note] = checkpoint.envelope.split('\n\n')
  const signature = signWith(utf8(`${note}\n`), world.rekor2)
  checkpoint.envelope = `${note}\n\n— log2.example.com ${toBase64(concat(id.subarray(0, 4), signature))}\n`
}
