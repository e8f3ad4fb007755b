import { describe, expect, test } from 'vitest'
import { exportSpki, generatePair, newPair } from '#cli/emulators/sigstore/keys.ts'
import type { Bytes } from '#shared/bytes.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { mintIntermediate, mintRoot, pemOf } from '#test/fakes/pki.ts'
import { SIGNED_AT } from '#test/fakes/sigstore.ts'
import { GITHUB, IGNORING, judge, RSA, type Setup, world } from './layer-setup.ts'
import { AT } from './setup.ts'

describe('a layer is verified', () => {
  test.each<{ name: string } & Setup>([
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
})
