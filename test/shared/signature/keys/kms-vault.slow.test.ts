import { beforeEach, describe, expect, test } from 'vitest'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import type { VaultPort, VaultPublicKey, VaultVerification } from '#shared/ports.ts'
import {
  createKmsKeys,
  KMS_KEY_TTL_MS,
  KMS_REFUSAL_TTL_MS,
  KMS_STALE_MS,
  KMS_STALE_RETRY_MS,
  type KmsKeysOptions,
} from '#shared/signature/keys/kms.ts'
import { derOf, keyPair, NO_KMS, NOW, never, pemOf } from '../setup.ts'

describe('keys in Vault', () => {
  const vault = { address: 'https://vault.test:8200', mount: 'transit' }
  const p256: VaultPublicKey = {
    type: 'ecdsa-p256',
    version: 3,
    publicKey: pemOf(keyPair('P-256').publicKey),
  }
  const rawOf = (name: 'ours') =>
    Buffer.from(derOf(keyPair('Ed25519', name).publicKey).slice(-32)).toString('base64')

  let clock: number
  let asked: number
  /** What Vault does next. */
  let answer: VaultPublicKey | ErrorCode
  let verdict: boolean | ErrorCode
  const calls: VaultVerification[] = []
  const vaultPort: VaultPort = {
    async getPublicKey() {
      asked++
      if (typeof answer === 'string') throw new AdmissionError(answer, 'said Vault')
      return answer
    },
    async verify(_, call) {
      calls.push(call)
      if (typeof verdict === 'string') throw new AdmissionError(verdict, 'said Vault')
      return verdict
    },
  }
  beforeEach(() => {
    clock = NOW
    asked = 0
    answer = p256
    verdict = true
    calls.length = 0
  })
  const keysOf = (options: Partial<KmsKeysOptions> = {}) =>
    createKmsKeys({ port: NO_KMS, vaultPort, vault, now: () => clock, ...options })
  const outcome = (promise: Promise<{ name: string }>) =>
    promise.then(
      ({ name }) => name,
      (error: AdmissionError) => error.code,
    )

  test('are asked for once in five minutes, under either scheme', async () => {
    const keys = keysOf()
    for (const scheme of ['hashivault', 'openbao', 'hashivault']) {
      expect(await outcome(keys.publicKey(`${scheme}://release`, never()))).toBe('ECDSA P-256')
    }
    expect([asked, keys.calls]).toEqual([1, 1])
    clock += KMS_KEY_TTL_MS
    await keys.publicKey('hashivault://release', never())
    expect(asked).toBe(2)
  })

  test('are other keys than those of AWS KMS, whatever their names', async () => {
    const keys = keysOf({
      region: 'eu-central-1',
      port: {
        ...NO_KMS,
        getPublicKey: async () => ({
          spki: derOf(keyPair('P-384').publicKey),
          keySpec: 'ECC_NIST_P384',
          keyUsage: 'SIGN_VERIFY',
          signingAlgorithms: ['ECDSA_SHA_384'],
        }),
      },
    })
    expect(await outcome(keys.publicKey('awskms:///alias/release', never()))).toBe('ECDSA P-384')
    expect(await outcome(keys.publicKey('hashivault://release', never()))).toBe('ECDSA P-256')
    expect(await outcome(keys.publicKey('awskms:///alias/release', never()))).toBe('ECDSA P-384')
  })

  test('are used for ten more minutes while Vault is unavailable, which is retried every few seconds', async () => {
    const keys = keysOf()
    const now = () => outcome(keys.publicKey('hashivault://release', never()))
    await now()
    answer = 'KMS_UNAVAILABLE'
    clock += KMS_KEY_TTL_MS
    expect([await now(), await now(), asked]).toEqual(['ECDSA P-256', 'ECDSA P-256', 2])
    clock += KMS_STALE_RETRY_MS
    expect([await now(), asked]).toEqual(['ECDSA P-256', 3])
    clock = NOW + KMS_KEY_TTL_MS + KMS_STALE_MS
    expect(await now()).toBe('KMS_UNAVAILABLE')
  })

  test('are no longer used once Vault refuses them, and are fetched again after half a minute', async () => {
    const keys = keysOf()
    const now = () => outcome(keys.publicKey('hashivault://release', never()))
    await now()
    clock += KMS_KEY_TTL_MS
    answer = 'KMS_REFUSED'
    expect([await now(), await now(), asked]).toEqual(['KMS_REFUSED', 'KMS_REFUSED', 2])
    clock += KMS_REFUSAL_TTL_MS
    answer = 'KMS_UNAVAILABLE'
    expect(await now()).toBe('KMS_UNAVAILABLE')
    answer = p256
    expect(await now()).toBe('ECDSA P-256')
  })

  test.each<{ name: string; change: Partial<VaultPublicKey>; message: string }>([
    {
      name: 'of a symmetric type',
      change: { type: 'aes256-gcm96', publicKey: '' },
      message:
        'type "aes256-gcm96" is not supported, only ecdsa-p256, ecdsa-p384, ecdsa-p521, ed25519, rsa-2048, rsa-3072, rsa-4096',
    },
    {
      name: 'of a type from the prototype',
      change: { type: 'constructor' },
      message:
        'type "constructor" is not supported, only ecdsa-p256, ecdsa-p384, ecdsa-p521, ed25519, rsa-2048, rsa-3072, rsa-4096',
    },
    {
      name: 'without a public half',
      change: { type: 'ed25519', publicKey: '' },
      message: 'Vault returned no public key; derived keys are not supported',
    },
    {
      name: 'of another kind than its type',
      change: { type: 'ecdsa-p384' },
      message: 'version 3 is ECDSA P-256 although its type is ecdsa-p384',
    },
    {
      name: 'whose Ed25519 bytes are too many',
      change: { type: 'ed25519', publicKey: Buffer.alloc(33).toString('base64') },
      message: 'its public key is not the base64 of 32 bytes',
    },
    {
      name: 'whose Ed25519 bytes are PEM',
      change: { type: 'ed25519', publicKey: pemOf(keyPair('Ed25519').publicKey) },
      message: 'its public key is not the base64 of 32 bytes',
    },
  ])('are refused $name', async ({ change, message }) => {
    answer = { ...p256, ...change }
    await expect(keysOf().publicKey('hashivault://release', never())).rejects.toMatchObject({
      code: 'KEY_INVALID',
      message: `Vault key release in transit: ${message}`,
    })
  })

  test('are refused when the public key is a private one, without repeating it', async () => {
    const secret = keyPair('P-256').privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
    answer = { ...p256, publicKey: secret }
    const refused = await keysOf()
      .publicKey('hashivault://release', never())
      .catch((error: AdmissionError) => error)
    expect(refused).toMatchObject({ code: 'KEY_INVALID' })
    expect(String(refused)).not.toContain(secret.split('\n')[1])
  })

  describe('with remote verification', () => {
    const message = new Uint8Array(5000)
    const signature = new Uint8Array(64)
    const confirm = (algorithm: Parameters<ReturnType<typeof keysOf>['confirm']>[1]['algorithm']) =>
      keysOf({ verifyRemotely: true }).confirm(
        'hashivault://release',
        { message, signature, algorithm },
        never(),
      )

    test.each([
      { hash: 'sha256', named: 'sha2-256', bytes: 32 },
      { hash: 'sha384', named: 'sha2-384', bytes: 48 },
      { hash: 'sha512', named: 'sha2-512', bytes: 64 },
    ] as const)('send the digest and the version for $hash', async ({ hash, named, bytes }) => {
      expect(await confirm({ scheme: 'ECDSA', hash })).toBe(true)
      expect(calls).toEqual([{ input: expect.any(Uint8Array), hash: named, signature, version: 3 }])
      expect(calls[0]?.input).toHaveLength(bytes)
    })

    test('send the message itself for Ed25519, of any length', async () => {
      answer = { type: 'ed25519', version: 3, publicKey: rawOf('ours') }
      expect(await confirm({ scheme: 'ED25519' })).toBe(true)
      expect(calls).toEqual([{ input: message, signature, version: 3 }])
    })

    test('pass on that the signature is wrong', async () => {
      verdict = false
      expect(await confirm({ scheme: 'ECDSA', hash: 'sha256' })).toBe(false)
    })

    test('are forgotten once Vault refuses', async () => {
      const keys = keysOf({ verifyRemotely: true })
      await keys.publicKey('hashivault://release', never())
      verdict = 'KMS_REFUSED'
      const algorithm = { scheme: 'ECDSA', hash: 'sha256' } as const
      const call = { message, signature, algorithm }
      await expect(keys.confirm('hashivault://release', call, never())).rejects.toMatchObject({
        code: 'KMS_REFUSED',
      })
      expect(await outcome(keys.publicKey('hashivault://release', never()))).toBe('KMS_REFUSED')
    })
  })
})
