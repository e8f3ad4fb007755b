import { createPublicKey, verify } from 'node:crypto'
import { type CreateKeyCommandInput, KMS, type SigningAlgorithmSpec } from '@aws-sdk/client-kms'
import { expect, onTestFinished, test } from 'vitest'
import { createAwsKms } from '#functions/adapters/kms/aws.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { utf8 } from '#shared/bytes.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'

const REGION = 'eu-central-1'
const credentials = { accessKeyId: 'test', secretAccessKey: 'test' }
const never = () => new AbortController().signal

const SIGNING_KEYS = [
  { spec: 'ECC_NIST_P256', algorithm: 'ECDSA_SHA_256', name: 'ECDSA P-256' },
  { spec: 'ECC_NIST_P384', algorithm: 'ECDSA_SHA_384', name: 'ECDSA P-384' },
  { spec: 'ECC_NIST_P521', algorithm: 'ECDSA_SHA_512', name: 'ECDSA P-521' },
  { spec: 'RSA_2048', algorithm: 'RSASSA_PKCS1_V1_5_SHA_256', name: 'RSA 2048' },
  { spec: 'RSA_2048', algorithm: 'RSASSA_PSS_SHA_256', name: 'RSA 2048' },
] as const

/**
 * What the KMS client must do with every implementation of KMS. Keys are made and used through the
 * API alone, so the same tests run on our emulator and on moto. Digests are left out, as moto takes every message as raw.
 */
export function kmsContract(endpoint: () => string): void {
  const port = createAwsKms({ callTimeoutMs: 20_000, credentials, fetch: nodeFetch })
  const keyOf = (keyId: string) => ({ keyId, region: REGION, endpoint: endpoint() })
  const referenceOf = (keyId: string) => `awskms://${new URL(endpoint()).host}/${keyId}`
  const keys = () => createKmsKeys({ port, now: Date.now, region: REGION, endpoints: [endpoint()] })

  async function made(input: CreateKeyCommandInput) {
    const kms = new KMS({ region: REGION, endpoint: endpoint(), credentials })
    onTestFinished(() => kms.destroy())
    const { KeyMetadata } = await kms.createKey({ KeyUsage: 'SIGN_VERIFY', ...input })
    const [id = '', arn = ''] = [KeyMetadata?.KeyId, KeyMetadata?.Arn]
    const sign = async (Message: Uint8Array, SigningAlgorithm: SigningAlgorithmSpec) =>
      new Uint8Array((await kms.sign({ KeyId: id, Message, SigningAlgorithm })).Signature ?? [])
    return { kms, id, arn, sign }
  }

  // moto salts PSS with as many bytes as fit, and AWS with as many as the hash has.
  test.each(SIGNING_KEYS.filter(({ algorithm }) => !algorithm.includes('PSS')))(
    'the public key of $spec verifies what KMS signed with $algorithm, and nothing else',
    async ({ spec, algorithm, name }) => {
      const { id, sign } = await made({ KeySpec: spec })
      const signature = await sign(utf8('a'), algorithm)
      const key = await keys().publicKey(referenceOf(id), never())
      expect(key.name).toBe(name)
      expect(await key.verify(utf8('a'), signature, undefined)).toBeDefined()
      expect(await key.verify(utf8('b'), signature, undefined)).toBeUndefined()
    },
  )

  test.each(SIGNING_KEYS)(
    'KMS tells a right $algorithm signature from a wrong one',
    async ({ spec, algorithm }) => {
      const { id, sign } = await made({ KeySpec: spec })
      const signature = await sign(utf8('a'), algorithm)
      const confirm = (text: string) =>
        port.verify(keyOf(id), { message: utf8(text), signature, algorithm }, never())
      expect([await confirm('a'), await confirm('b')]).toEqual([true, false])
    },
  )

  test('a key is the same by id, ARN, alias and ARN of the alias', async () => {
    const { kms, id, arn, sign } = await made({ KeySpec: 'ECC_NIST_P384' })
    const alias = `alias/release-${id}`
    await kms.createAlias({ AliasName: alias, TargetKeyId: id })
    const signature = await sign(utf8('a'), 'ECDSA_SHA_384')
    for (const name of [id, arn, alias, arn.replace(`key/${id}`, alias)]) {
      const { spki, ...found } = await port.getPublicKey(keyOf(name), never())
      expect(found).toEqual({
        keySpec: 'ECC_NIST_P384',
        keyUsage: 'SIGN_VERIFY',
        signingAlgorithms: ['ECDSA_SHA_384'],
        keyArn: expect.stringContaining(id),
      })
      const key = createPublicKey({ key: Buffer.from(spki), format: 'der', type: 'spki' })
      expect(verify('sha384', utf8('a'), key, signature)).toBe(true)
    }
  })

  test('a MAC is the same for the same message, and another for another', async () => {
    const { id } = await made({ KeySpec: 'HMAC_256', KeyUsage: 'GENERATE_VERIFY_MAC' })
    const macs = await Promise.all(
      ['a', 'a', 'b'].map((text) => port.generateMac(keyOf(id), utf8(text), never())),
    )
    expect(macs[0]).toHaveLength(32)
    expect(macs[0]).toEqual(macs[1])
    expect(macs[0]).not.toEqual(macs[2])
  })

  test.each(['alias/nobody', '11111111-2222-3333-4444-555555555555'])(
    '%s, which does not exist, is refused',
    async (keyId) => {
      await expect(port.getPublicKey(keyOf(keyId), never())).rejects.toMatchObject({
        code: 'KMS_REFUSED',
        message: expect.stringContaining(SIGN_SAYS.noSuchKey),
      })
    },
  )

  test('a key for encryption verifies nothing', async () => {
    const { id } = await made({ KeySpec: 'RSA_2048', KeyUsage: 'ENCRYPT_DECRYPT' })
    await expect(keys().publicKey(referenceOf(id), never())).rejects.toMatchObject({
      code: 'KEY_INVALID',
      message: expect.stringContaining('its usage is ENCRYPT_DECRYPT'),
    })
  })
}
