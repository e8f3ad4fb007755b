import { constants, sign } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import {
  computeDigest,
  exportSpki,
  generatePair,
  newPair,
  type Pair,
  signWith,
} from '#cli/emulators/sigstore/keys.ts'
import { createEnvelope } from '#cli/emulators/sigstore/log.ts'
import { type Bytes, concat, fromBase64, toBase64, toHex, utf8 } from '#shared/bytes.ts'
import type { LayerEvidence, SignedContent } from '#shared/signature/content.ts'
import { IN_TOTO, preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { checkSigstore } from '#shared/signature/sigstore/attestor.ts'
import { createIdentityMatcher } from '#shared/signature/sigstore/identity.ts'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import type { BundleVerdict, SigstoreSigner } from '#shared/signature/sigstore/types.ts'
import type { SigstoreTrust } from '#shared/signature/types.ts'
import { mintIntermediate, mintRoot, pemOf } from '#test/fakes/pki.ts'
import {
  type BundleOptions,
  type Json,
  type LeafOptions,
  SIGNED_AT,
  SigstoreWorld,
  SUBJECT,
} from '#test/fakes/sigstore.ts'
import { AT, IDENTITY, inUnknownLog, notSupported, refused, UNWITNESSED } from './setup.ts'

const world = new SigstoreWorld()
const ROOT: SigstoreTrust = { root: JSON.stringify(world.trustedRoot()) }
const LATER = AT + 1e12
const P256 = newPair()

/** A `.sig` layer's payload, or an `.att` layer's statement. */
const PAYLOAD = utf8('{"critical":{},"optional":null}')
const STATEMENT = utf8(
  '{"_type":"https://in-toto.io/Statement/v0.1","predicateType":"https://example.com/a","predicate":{}}',
)

interface Setup {
  /** Of what kind the layer is. */
  att?: boolean
  signer?: Pair
  hash?: 'sha256' | 'sha384' | 'sha512'
  pss?: boolean
  leaf?: LeafOptions
  /** No certificate: by a plain key. */
  plainKey?: boolean
  kind?: string
  changeBody?: BundleOptions['changeBody']
  integratedTime?: number
  rekor?: 'v1' | 'unknown' | 'none'
  /** Seconds. */
  timestamp?: number
  stamped?: Uint8Array
  /** Changes the annotations afterwards. */
  change?: (layer: Mutable) => void
  /** Changes the log's promise afterwards. */
  changePromise?: (promise: Json) => void
  trust?: SigstoreTrust
  by?: (signer: Pair) => Promise<SigstoreSigner>
  now?: number
}

type Mutable = { -readonly [K in keyof LayerEvidence]: LayerEvidence[K] }

const byIdentity = async (): Promise<SigstoreSigner> => ({
  identity: await createIdentityMatcher([IDENTITY]),
})
const byKey = async (pair: Pair): Promise<SigstoreSigner> => {
  const spki = exportSpki(pair) as Bytes
  return { key: await importVerifyingKey(spki), spki }
}

function contentOf(setup: Setup): SignedContent {
  const { att = false, signer = newPair(), hash = 'sha256', rekor = 'v1' } = setup
  const message = att ? preAuthenticationEncoding(IN_TOTO, STATEMENT) : PAYLOAD
  const signature = setup.pss ? signPss(message, signer) : signWith(message, signer, hash)
  const leaf = setup.plainKey ? undefined : world.leaf(signer, setup.leaf)
  const stamped = att ? utf8(JSON.stringify(createEnvelope(STATEMENT, signature))) : signature
  const layer: Mutable = { stamped: stamped as Bytes }
  if (leaf !== undefined) layer.certificate = pemOf({ der: leaf as Bytes })
  if (rekor !== 'none') {
    const about = { signature, leaf, signer, payload: att ? STATEMENT : message, message, hash }
    const kind = setup.kind ?? (att ? 'dsse 0.0.1' : 'hashedrekord 0.0.1')
    const { changeBody, integratedTime } = setup
    const entry = world.entry(about, {
      rekor,
      kind,
      ...(changeBody && { changeBody }),
      ...(integratedTime && { integratedTime }),
    }) as Json
    const promise = promiseOf(entry)
    setup.changePromise?.(promise)
    layer.bundle = JSON.stringify(promise)
  }
  if (setup.timestamp !== undefined) {
    const response = world.timestamp(setup.stamped ?? stamped, setup.timestamp)
    layer.timestamp = JSON.stringify({ SignedRFC3161Timestamp: toBase64(response) })
  }
  setup.change?.(layer)
  return {
    message: message as Bytes,
    signature: signature as Bytes,
    layer,
    ...(att && { statement: STATEMENT as Bytes }),
  }
}

async function judge(setup: Setup): Promise<BundleVerdict> {
  const { signer = newPair(), by = setup.plainKey ? byKey : byIdentity } = setup
  const content = contentOf({ ...setup, signer })
  return checkSigstore(
    content,
    await by(signer),
    await createTrust(setup.trust ?? ROOT),
    setup.now ?? LATER,
  )
}

/** The form cosign keeps a promise in. */
function promiseOf(entry: Json): Json {
  return {
    SignedEntryTimestamp: entry.inclusionPromise.signedEntryTimestamp,
    Payload: {
      body: entry.canonicalizedBody,
      integratedTime: Number(entry.integratedTime),
      logIndex: Number(entry.logIndex),
      logID: toHex(fromBase64(entry.logId.keyId) as Bytes),
    },
  }
}

const signPss = (message: Uint8Array, { privateKey }: Pair) =>
  new Uint8Array(
    sign('sha256', message, {
      key: privateKey,
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: 32,
    }),
  )
const GITHUB: SigstoreTrust = {
  root: JSON.stringify({ ...world.trustedRoot(), tlogs: [], ctlogs: [] }),
}
const IGNORING: SigstoreTrust = { ...ROOT, ignoreTlog: true }
const RSA = generatePair('RSA')

describe('a layer is verified', () => {
  test.each<{ name: string } & Setup>([
    { name: 'a signature by an identity' },
    { name: 'a signature by an identity with a timestamp as well', timestamp: SIGNED_AT + 1 },
    {
      name: 'a signature by an identity with a timestamp alone',
      rekor: 'none',
      timestamp: SIGNED_AT,
      trust: GITHUB,
      leaf: { sct: 'none' },
    },
    {
      name: 'a signature by an identity, logs ignored, with a timestamp',
      timestamp: SIGNED_AT,
      trust: IGNORING,
      change: (layer) => {
        layer.bundle = 'no JSON'
      },
    },
    {
      name: 'a signature by an identity, logs ignored, while the certificate is valid',
      trust: IGNORING,
      now: AT,
    },
    { name: 'a signature by a key in the log', plainKey: true },
    {
      name: 'a signature by a key in the log, whatever certificate is beside it',
      plainKey: true,
      change: (layer) => {
        layer.certificate = 'no PEM'
        layer.chain = 'no PEM'
      },
    },
    { name: 'an attestation in an entry of the kind dsse', att: true },
    {
      name: 'an attestation in an entry of the kind intoto 0.0.1',
      att: true,
      kind: 'intoto 0.0.1',
    },
    {
      name: 'an attestation in an entry of the kind intoto 0.0.2',
      att: true,
      kind: 'intoto 0.0.2',
    },
    { name: 'an attestation with a timestamp over its envelope', att: true, timestamp: SIGNED_AT },
    {
      name: 'an attestation with a timestamp alone',
      att: true,
      rekor: 'none',
      timestamp: SIGNED_AT,
      trust: GITHUB,
      leaf: { sct: 'none' },
    },
    { name: 'an attestation by a key in the log', att: true, plainKey: true },
    { name: 'a P-384 signature over SHA-256', signer: newPair('P-384') },
    { name: 'a P-384 signature over SHA-384', signer: newPair('P-384'), hash: 'sha384' },
    { name: 'a P-521 signature over SHA-512', signer: newPair('P-521'), hash: 'sha512' },
    { name: 'an RSA signature', signer: RSA },
    { name: 'an Ed25519 signature', signer: generatePair('Ed25519') },
    { name: 'an Ed25519 attestation', att: true, signer: generatePair('Ed25519') },
    {
      name: 'an RSA signature with PSS by a key for that',
      plainKey: true,
      pss: true,
      signer: RSA,
      by: async (pair) => ({
        key: await importVerifyingKey(exportSpki(pair) as Bytes, 'RSASSA_PSS'),
        spki: exportSpki(pair) as Bytes,
      }),
    },
    {
      name: 'a signature whose chain has the root, which cosign writes',
      change: (layer) => {
        layer.chain = pemOf({ der: world.caCertificate as Bytes })
      },
    },
    {
      name: 'a signature with foreign certificates in its chain',
      change: (layer) => {
        layer.chain = pemOf(mintIntermediate(mintRoot()))
      },
    },
  ])('with $name', async (setup) => {
    expect(await judge(setup)).toMatchObject({ status: 'verified' })
  })

  test('and its statement is returned', async () => {
    expect(await judge({ att: true })).toMatchObject({
      signer: `${SUBJECT} (${IDENTITY.issuer})`,
      statement: STATEMENT,
      times: [AT],
    })
  })
})

describe('a layer is not supported', () => {
  test.each<{ name: string; reason: string } & Setup>([
    {
      name: 'with two certificates',
      change: (layer) => {
        layer.certificate = `${layer.certificate}${layer.certificate}`
      },
      reason: 'certificate annotation holds several certificates',
    },
    {
      name: 'with a chain of too many certificates',
      change: (layer) => {
        layer.chain = pemOf(mintRoot()).repeat(11)
      },
      reason: 'chain of 11 certificates, at most 10',
    },
    {
      name: 'with a PSS signature under an RSA certificate',
      signer: RSA,
      pss: true,
      reason:
        'signature matches this RSA 2048 key, but was made with RSASSA-PSS, expected PKCS #1 v1.5',
    },
    {
      name: 'with an entry of an unknown kind',
      kind: 'rekord 0.0.1',
      reason: 'log entry is of the unknown kind "rekord 0.0.1"',
    },
    {
      name: 'by a key, with an entry that holds a certificate',
      plainKey: true,
      signer: P256,
      changeBody: (body: Json) => {
        body.spec.signature.publicKey.content = btoa(pemOf({ der: world.leaf(P256) as Bytes }))
      },
      reason: 'log entry has the key in a certificate, expected a plain public key',
    },
    {
      name: 'with a log entry that was too long to be read',
      change: (layer) => {
        delete layer.bundle
        layer.oversized = 'dev.sigstore.cosign/bundle'
      },
      reason: 'annotation dev.sigstore.cosign/bundle is longer than 65536 bytes',
    },
  ])('$name', async ({ name: _, reason, ...setup }) => {
    expect(await judge(setup)).toMatchObject(notSupported(reason))
  })
})

describe('a layer is rejected', () => {
  const bare = `-----BEGIN PUBLIC KEY-----\n${toBase64(exportSpki(P256))}\n-----END PUBLIC KEY-----\n`
  test.each<{ name: string; reason: string } & Setup>([
    {
      name: 'without a certificate',
      change: (layer) => delete layer.certificate,
      reason: 'signature has no signing certificate',
    },
    {
      name: 'with a public key in place of the certificate',
      signer: P256,
      change: (layer) => {
        layer.certificate = bare
      },
      reason: 'certificates: found a PEM block that is not a certificate',
    },
    {
      name: 'with a certificate annotation that is not PEM',
      change: (layer) => {
        layer.certificate = 'x'
      },
      reason: 'certificate annotation holds no certificate',
    },
    {
      name: 'with a public key in place of the chain',
      change: (layer) => {
        layer.chain = bare
      },
      reason: 'certificates: found a PEM block that is not a certificate',
    },
    {
      name: 'with another identity',
      leaf: { names: { uri: ['https://evil.test'] } },
      reason: `signed by subject "https://evil.test" with issuer "${IDENTITY.issuer}", expected another identity`,
    },
    {
      name: 'with the certificate of another key',
      change: (layer) => {
        layer.certificate = pemOf({ der: world.leaf(newPair()) as Bytes })
      },
      reason: 'signature does not verify under the key of the signer',
    },
    {
      name: 'without a log entry',
      rekor: 'none',
      timestamp: SIGNED_AT,
      reason: 'found in 0 trusted transparency logs, expected 1',
    },
    {
      name: 'by a key without a log entry',
      plainKey: true,
      rekor: 'none',
      reason: 'found in 0 trusted transparency logs, expected 1',
    },
    {
      name: 'with an empty object as its bundle annotation',
      change: (layer) => {
        layer.bundle = '{}'
      },
      reason: 'log id is not 64 hex digits',
    },
    {
      name: 'without an inclusion promise',
      changePromise: (promise) => delete promise.SignedEntryTimestamp,
      reason: 'inclusion promise is missing',
    },
    {
      name: 'with a changed time in the promise',
      changePromise: (promise) => {
        promise.Payload.integratedTime++
      },
      reason: 'inclusion promise does not verify',
    },
    {
      name: 'with a changed index in the promise',
      changePromise: (promise) => {
        promise.Payload.logIndex++
      },
      reason: 'inclusion promise does not verify',
    },
    {
      name: 'with a changed body in the promise',
      changePromise: (promise) => {
        promise.Payload.body = toBase64(
          concat(fromBase64(promise.Payload.body) as Bytes, utf8(' ')),
        )
      },
      reason: 'inclusion promise does not verify',
    },
    {
      name: 'with a log id in upper case',
      changePromise: (promise) => {
        promise.Payload.logID = promise.Payload.logID.toUpperCase()
      },
      reason: 'log id is not 64 hex digits',
    },
    {
      name: 'with an entry body that is not strict base64',
      changePromise: (promise) => {
        promise.Payload.body = ` ${promise.Payload.body}`
      },
      reason: 'log entry body is not strict base64 of 1 to 2097152 bytes',
    },
    {
      name: 'with an entry that has no kind',
      changePromise: (promise) => {
        promise.Payload.body = toBase64(utf8('{}'))
      },
      reason: 'log entry without a kind',
    },
    {
      name: 'with an entry for another signature',
      changeBody: (body: Json) => {
        body.spec.signature.content = toBase64(signWith(PAYLOAD, P256))
      },
      reason: 'log entry is for a different signature',
    },
    {
      name: 'with an entry for another payload',
      changeBody: (body: Json) => {
        body.spec.data.hash.value = toHex(computeDigest(utf8('x')))
      },
      reason: 'log entry is for different content',
    },
    {
      name: 'with an entry for another key',
      plainKey: true,
      changeBody: (body: Json) => {
        body.spec.signature.publicKey.content = btoa(bare)
      },
      reason: 'log entry is for a different key',
    },
    {
      name: 'with an attestation whose entry is for another payload',
      att: true,
      changeBody: (body: Json) => {
        body.spec.payloadHash.value = toHex(computeDigest(PAYLOAD))
      },
      reason: 'log entry is for different content',
    },
    {
      name: "with a signature whose entry is of an attestation's kind",
      kind: 'intoto 0.0.1',
      reason: 'log entry of the kind "intoto" does not match this type of signature',
    },
    {
      name: 'with an entry from before its log was valid',
      integratedTime: SIGNED_AT - 400_000_000,
      reason: 'log key was not valid at the integrated time',
    },
    {
      name: 'with a certificate that had expired at the promised time',
      integratedTime: SIGNED_AT + 301,
      reason: 'certificate was not valid when the signature was made',
    },
    {
      name: 'with a certificate that had expired at the time of the timestamp',
      timestamp: SIGNED_AT + 301,
      reason: 'certificate was not valid when the signature was made',
    },
    {
      name: 'with an expired certificate when logs are ignored',
      trust: IGNORING,
      reason: `certificate expired at 2025-06-15T15:11:40.000Z, and ${UNWITNESSED}`,
    },
    {
      name: 'with an attestation whose timestamp is not over its envelope',
      att: true,
      rekor: 'none',
      timestamp: SIGNED_AT,
      stamped: utf8('x'),
      trust: GITHUB,
      leaf: { sct: 'none' },
      reason:
        'the signature has no trusted signing time: timestamp: its imprint does not match the signature',
    },
    {
      name: 'with a timestamp annotation that holds no timestamp',
      rekor: 'none',
      change: (layer) => {
        layer.timestamp = '{}'
      },
      trust: GITHUB,
      reason: 'timestamp is not strict base64 of 1 to 65536 bytes',
    },
    {
      name: 'with a timestamp annotation that is not JSON',
      change: (layer) => {
        layer.timestamp = '{'
      },
      reason: 'JSON is not valid at offset 1 (line 1, column 2): expected a key, found the end',
    },
    { name: 'without a trusted signing time', rekor: 'none', trust: GITHUB, reason: UNWITNESSED },
  ])('$name', async ({ name: _, reason, ...setup }) => {
    expect(await judge(setup)).toMatchObject(refused(reason))
  })

  test('unless its log is unknown, which is inconclusive', async () => {
    const verdict = await judge({ rekor: 'unknown', timestamp: SIGNED_AT })
    expect(verdict).toMatchObject(inUnknownLog('signature'))
  })

  test('unless the layer itself is missing, which is inconclusive as an internal error', async () => {
    const content = { message: PAYLOAD as Bytes, signature: PAYLOAD as Bytes }
    const verdict = await checkSigstore(content, await byIdentity(), await createTrust(ROOT), AT)
    expect(verdict).toMatchObject({ status: 'inconclusive', error: { code: 'INTERNAL' } })
  })
})
