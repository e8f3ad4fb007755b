import { describe, expect, test } from 'vitest'
import { computeDigest, exportSpki, newPair, signWith } from '#cli/emulators/sigstore/keys.ts'
import { type Bytes, concat, fromBase64, toBase64, toHex, utf8 } from '#shared/bytes.ts'
import { checkSigstore } from '#shared/signature/sigstore/attestor.ts'
import { createTrust } from '#shared/signature/sigstore/trust.ts'
import { mintRoot, pemOf } from '#test/fakes/pki.ts'
import { type Json, SIGNED_AT, SUBJECT } from '#test/fakes/sigstore.ts'
import {
  byIdentity,
  GITHUB,
  IGNORING,
  judge,
  P256,
  PAYLOAD,
  ROOT,
  RSA,
  type Setup,
  STATEMENT,
  world,
} from './layer-setup.ts'
import { AT, IDENTITY, inUnknownLog, notSupported, refused, UNWITNESSED } from './setup.ts'

describe('a layer is verified', () => {
  test.each<{ name: string } & Setup>([{ name: 'a signature by an identity' }])(
    'with $name',
    async (setup) => {
      expect(await judge(setup)).toMatchObject({ status: 'verified' })
    },
  )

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
      reason:
        'found in 0 trusted transparency logs, expected 1; if this signer uses no log, set ctlog.insecureIgnoreTlog: true in its attestor',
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
