import { constants, sign } from 'node:crypto'
import { beforeEach, describe, expect, test } from 'vitest'
import { utf8 } from '#shared/bytes.ts'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import type { KmsKey, KmsPort, KmsPublicKey } from '#shared/ports.ts'
import type { SignatureAlgorithm } from '#shared/signature/keys/key.ts'
import {
  createKmsKeys,
  KMS_KEY_TTL_MS,
  KMS_REFUSAL_TTL_MS,
  KMS_STALE_MS,
  KMS_STALE_RETRY_MS,
  type KmsKeysOptions,
} from '#shared/signature/keys/kms.ts'
import type { HashAlgorithm } from '#shared/signature/types.ts'
import { derOf, keyPair, NO_KMS, NOW, never } from '../setup.ts'

describe('createKmsKeys', () => {
  const REFERENCE = 'awskms:///alias/release'
  const p256: KmsPublicKey = {
    spki: derOf(keyPair('P-256').publicKey),
    keySpec: 'ECC_NIST_P256',
    keyUsage: 'SIGN_VERIFY',
    signingAlgorithms: ['ECDSA_SHA_256'],
  }

  let clock: number
  let asked: number
  /** What KMS does next. */
  let answer: KmsPublicKey | ErrorCode
  const port: KmsPort = {
    ...NO_KMS,
    async getPublicKey() {
      asked++
      if (typeof answer === 'string') throw new AdmissionError(answer, 'said KMS')
      return answer
    },
  }
  beforeEach(() => {
    clock = NOW
    asked = 0
    answer = p256
  })
  const keysOf = (options: Partial<KmsKeysOptions> = {}) =>
    createKmsKeys({ port, now: () => clock, region: 'eu-central-1', ...options })
  const outcome = (promise: Promise<{ name: string }>) =>
    promise.then(
      ({ name }) => name,
      (error: AdmissionError) => error.code,
    )

  test('asks for a key once and keeps it for five minutes', async () => {
    const keys = keysOf()
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
    clock += KMS_KEY_TTL_MS - 1
    await keys.publicKey(REFERENCE, never())
    expect(asked).toBe(1)
    clock += 1
    await keys.publicKey(REFERENCE, never())
    expect(asked).toBe(2)
    expect(keys.calls).toBe(2)
  })

  test('asks once for calls of one request, and once more for another request', async () => {
    const keys = keysOf()
    const [one, other] = [never(), never()]
    await Promise.all([one, one, one, other].map((signal) => keys.publicKey(REFERENCE, signal)))
    expect(asked).toBe(2)
  })

  test.each<{ code: ErrorCode }>([{ code: 'KMS_REFUSED' }])(
    'keeps $code for half a minute, so that a grant takes effect soon',
    async ({ code }) => {
      const keys = keysOf()
      answer = code
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe(code)
      answer = p256
      clock += KMS_REFUSAL_TTL_MS - 1
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe(code)
      expect(asked).toBe(1)
      clock += 1
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
    },
  )

  test.each<{ code: ErrorCode }>([{ code: 'KMS_UNAVAILABLE' }, { code: 'DEADLINE_EXCEEDED' }])(
    'keeps no $code',
    async ({ code }) => {
      const keys = keysOf()
      answer = code
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe(code)
      answer = p256
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
    },
  )

  test('serves a stale key for ten minutes while KMS is unavailable, asking every few seconds', async () => {
    const keys = keysOf()
    await keys.publicKey(REFERENCE, never())
    answer = 'KMS_UNAVAILABLE'
    clock += KMS_KEY_TTL_MS
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
    clock += KMS_STALE_RETRY_MS - 1
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
    expect(asked).toBe(2)
    clock += 1
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
    expect(asked).toBe(3)
    clock = NOW + KMS_KEY_TTL_MS + KMS_STALE_MS
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('KMS_UNAVAILABLE')
  })

  test('serves no stale key once KMS refuses it, also when KMS becomes unavailable after that', async () => {
    const keys = keysOf()
    await keys.publicKey(REFERENCE, never())
    clock += KMS_KEY_TTL_MS
    answer = 'KMS_REFUSED'
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('KMS_REFUSED')
    clock += KMS_REFUSAL_TTL_MS
    answer = 'KMS_UNAVAILABLE'
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('KMS_UNAVAILABLE')
  })

  test.each<{ name: string; change: Partial<KmsPublicKey>; message: string }>([
    {
      name: 'is for encryption',
      change: { keyUsage: 'ENCRYPT_DECRYPT' },
      message: 'its usage is ENCRYPT_DECRYPT, expected SIGN_VERIFY',
    },
    {
      name: 'is of an unsupported spec',
      change: { keySpec: 'ECC_SECG_P256K1' },
      message:
        'key spec ECC_SECG_P256K1 is not supported, only ECC_NIST_P256, ECC_NIST_P384, ECC_NIST_P521, ECC_NIST_EDWARDS25519, RSA_2048, RSA_3072, RSA_4096',
    },
    {
      name: 'is another key than its spec says',
      change: { keySpec: 'ECC_NIST_P384', signingAlgorithms: ['ECDSA_SHA_384'] },
      message: 'it is ECDSA P-256 although its spec is ECC_NIST_P384',
    },
    {
      name: 'signs with what its spec does not have',
      change: { signingAlgorithms: ['ECDSA_SHA_384', 'SM2DSA'] },
      message: 'it signs with ECDSA_SHA_384, SM2DSA, expected one of ECDSA_SHA_256',
    },
    {
      name: 'says of no algorithm that it signs with it',
      change: { signingAlgorithms: [] },
      message: 'it signs with no algorithm, expected one of ECDSA_SHA_256',
    },
    {
      name: 'has a spec from the prototype',
      change: { keySpec: 'constructor' },
      message:
        'key spec constructor is not supported, only ECC_NIST_P256, ECC_NIST_P384, ECC_NIST_P521, ECC_NIST_EDWARDS25519, RSA_2048, RSA_3072, RSA_4096',
    },
  ])('refuses a key that $name', async ({ change, message }) => {
    answer = { ...p256, ...change }
    await expect(keysOf().publicKey(REFERENCE, never())).rejects.toMatchObject({
      code: 'KEY_INVALID',
      message: `KMS key alias/release in eu-central-1: ${message}`,
    })
  })

  describe('of an RSA key', () => {
    const { publicKey, privateKey } = keyPair('RSA 2048')
    const message = utf8('message')
    const signed = (scheme: string, hash: string) => {
      const pss = { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: HASH_BYTES[hash]! }
      const options = scheme === 'RSASSA_PSS' ? pss : {}
      return new Uint8Array(sign(hash, message, { key: privateKey, ...options }))
    }
    const HASH_BYTES: Record<string, number> = { sha256: 32, sha384: 48, sha512: 64 }
    const schemes = ['RSASSA_PKCS1_V1_5', 'RSASSA_PSS'] as const
    const hashes = ['sha256', 'sha384', 'sha512'] as const
    const named = (scheme: string, hash: string) => `${scheme}_${hash.replace('sha', 'SHA_')}`
    const all = schemes.flatMap((scheme) => hashes.map((hash) => named(scheme, hash)))
    const keyWith = async (signingAlgorithms: readonly string[]) => {
      answer = { ...p256, spki: derOf(publicKey), keySpec: 'RSA_2048', signingAlgorithms }
      return keysOf().publicKey(REFERENCE, never())
    }
    /** The schemes and hashes whose signatures verify. */
    const accepted = async (signingAlgorithms: readonly string[], wanted?: HashAlgorithm) => {
      const key = await keyWith(signingAlgorithms)
      const found: string[] = []
      for (const scheme of schemes) {
        for (const hash of hashes) {
          const algorithm = await key.verify(message, signed(scheme, hash), wanted)
          if (algorithm === undefined) continue
          expect(algorithm).toEqual({ scheme, hash })
          found.push(named(scheme, hash))
        }
      }
      return found
    }

    test('verifies SHA-256 under both schemes when the policy names no hash', async () => {
      expect(await accepted(all)).toEqual(['RSASSA_PKCS1_V1_5_SHA_256', 'RSASSA_PSS_SHA_256'])
    })

    test.each(hashes)('verifies %s, and nothing else, when the policy names it', async (hash) => {
      expect(await accepted(all, hash)).toEqual(schemes.map((scheme) => named(scheme, hash)))
    })

    test.each([
      { name: 'PSS only', allowed: ['RSASSA_PSS_SHA_256', 'RSASSA_PSS_SHA_512'] },
      { name: 'PKCS#1 only', allowed: ['RSASSA_PKCS1_V1_5_SHA_256'] },
      { name: 'SHA-512 only', allowed: ['RSASSA_PSS_SHA_512'] },
    ])('verifies what the key allows and nothing else: $name', async ({ allowed }) => {
      for (const hash of hashes) {
        const expected = allowed.filter((algorithm) => algorithm.endsWith(hash.slice(3)))
        expect(await accepted(allowed, hash)).toEqual(expected)
      }
      expect(await accepted(allowed)).toEqual(allowed.slice(0, 1))
    })
  })

  test('makes no call when the reference has no region or an endpoint that is not listed', async () => {
    const keys = createKmsKeys({ port, now: () => clock })
    expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('KMS_REFERENCE_INVALID')
    const foreign = 'awskms://evil.test/arn:aws:kms:eu-central-1:111122223333:alias/a'
    expect(await outcome(keys.publicKey(foreign, never()))).toBe('KMS_REFERENCE_INVALID')
    expect(asked).toBe(0)
  })

  test('refuses at once a key in Vault where no Vault is configured', async () => {
    expect(await outcome(keysOf().publicKey('hashivault://release', never()))).toBe(
      'KMS_REFERENCE_INVALID',
    )
    expect(asked).toBe(0)
  })

  describe('with remote verification', () => {
    /** What KMS says of a signature. */
    let verdict: boolean | ErrorCode
    const calls: { key: KmsKey; algorithm: string; input: string; bytes: number }[] = []
    const remote: KmsPort = {
      ...port,
      async verify(key, call) {
        const [input, bytes] = 'digest' in call ? ['digest', call.digest] : ['raw', call.message]
        calls.push({ key, algorithm: call.algorithm, input: String(input), bytes: bytes.length })
        if (typeof verdict === 'string') throw new AdmissionError(verdict, 'said KMS')
        return verdict
      },
    }
    beforeEach(() => {
      verdict = true
      calls.length = 0
    })
    const open = () => keysOf({ port: remote, verifyRemotely: true })
    const call = (algorithm: SignatureAlgorithm, bytes = 5) => ({
      message: new Uint8Array(bytes),
      signature: new Uint8Array(64),
      algorithm,
    })

    test.each<{ algorithm: SignatureAlgorithm; name: string; input: string; bytes: number }>([
      ...(['RSASSA_PKCS1_V1_5', 'RSASSA_PSS', 'ECDSA'] as const).flatMap((scheme) => [
        {
          algorithm: { scheme, hash: 'sha256' as const },
          name: `${scheme}_SHA_256`,
          input: 'digest',
          bytes: 32,
        },
        {
          algorithm: { scheme, hash: 'sha384' as const },
          name: `${scheme}_SHA_384`,
          input: 'digest',
          bytes: 48,
        },
        {
          algorithm: { scheme, hash: 'sha512' as const },
          name: `${scheme}_SHA_512`,
          input: 'digest',
          bytes: 64,
        },
      ]),
      {
        algorithm: { scheme: 'ED25519' },
        name: 'ED25519_SHA_512',
        input: 'raw',
        bytes: 5,
      },
    ])('asks KMS with $name', async ({ algorithm, name, input, bytes }) => {
      expect(await open().confirm(REFERENCE, call(algorithm), never())).toBe(true)
      const key = { keyId: 'alias/release', region: 'eu-central-1' }
      expect(calls).toEqual([{ key, algorithm: name, input, bytes }])
    })

    test('passes on that the signature is wrong', async () => {
      verdict = false
      const wrong = call({ scheme: 'ECDSA', hash: 'sha256' })
      expect(await open().confirm(REFERENCE, wrong, never())).toBe(false)
    })

    test('sends Ed25519 messages up to what KMS takes, and is inconclusive for longer ones', async () => {
      const keys = open()
      const ed25519 = { scheme: 'ED25519' } as const
      expect(await keys.confirm(REFERENCE, call(ed25519, 4096), never())).toBe(true)
      await expect(keys.confirm(REFERENCE, call(ed25519, 4097), never())).rejects.toMatchObject({
        code: 'CONFIG_INVALID',
        message:
          'KMS key alias/release: kms.verifyRemotely is set, but 4097 bytes were signed and KMS takes at most 4096 bytes under an Ed25519 key',
      })
      expect(calls).toHaveLength(1)
    })

    test('forgets the public key once KMS refuses, and serves no stale one in an outage after that', async () => {
      const keys = open()
      const signed = call({ scheme: 'ECDSA', hash: 'sha256' })
      await keys.publicKey(REFERENCE, never())
      verdict = 'KMS_REFUSED'
      await expect(keys.confirm(REFERENCE, signed, never())).rejects.toMatchObject({
        code: 'KMS_REFUSED',
      })
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('KMS_REFUSED')
      expect(asked).toBe(1)
      clock += KMS_REFUSAL_TTL_MS
      answer = 'KMS_UNAVAILABLE'
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('KMS_UNAVAILABLE')
    })

    test('keeps the public key while KMS only throttles', async () => {
      const keys = open()
      const signed = call({ scheme: 'ECDSA', hash: 'sha256' })
      verdict = 'KMS_UNAVAILABLE'
      await expect(keys.confirm(REFERENCE, signed, never())).rejects.toMatchObject({
        code: 'KMS_UNAVAILABLE',
      })
      expect(await outcome(keys.publicKey(REFERENCE, never()))).toBe('ECDSA P-256')
      expect(asked).toBe(1)
    })
  })

  test('refuses settings that are wrong at once', () => {
    expect(() => keysOf({ endpoints: ['http://kms.test'] })).toThrow(
      expect.objectContaining({ code: 'CONFIG_INVALID' }),
    )
  })
})
