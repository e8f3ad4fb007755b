import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { type KmsEmulator, startKms } from '#cli/emulators/kms/server.ts'
import type { LocalKey } from '#cli/emulators/kms/store.ts'
import { kmsSigner, localSigner } from '#cli/emulators/publish/evidence.ts'
import { type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { createAwsKms } from '#functions/adapters/kms/aws.ts'
import type { ErrorCode } from '#shared/errors.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import {
  createKmsKeys,
  KMS_KEY_TTL_MS,
  KMS_REFUSAL_TTL_MS,
  type KmsKeysOptions,
} from '#shared/signature/keys/kms.ts'
import type { HashAlgorithm } from '#shared/signature/types.ts'
import { testVariants } from '#test/runner/variants.ts'
import { detailsOf, keyPair, NOW, openStage, type Stage } from '../setup.ts'

const CREDENTIALS = { accessKeyId: 'LOCAL', secretAccessKey: 'local' }

describe('an image signed with a key in KMS', () => {
  let kms: KmsEmulator
  let stage: Stage
  let clock: number
  beforeAll(async () => {
    kms = await startKms()
    stage = await openStage()
  })
  beforeEach(() => {
    clock = NOW
  })
  afterEach(() => kms.fail(undefined))
  afterAll(() => Promise.all([kms.close(), stage.close()]))

  const keysOf = (options: Partial<KmsKeysOptions> = {}) =>
    createKmsKeys({
      port: createAwsKms({ callTimeoutMs: 20_000, credentials: CREDENTIALS }),
      now: () => clock,
      region: kms.region,
      endpoints: [kms.url],
      ...options,
    })
  const reference = (keyId: string) => `awskms://${new URL(kms.url).host}/${keyId}`
  const attestorOf = (keyId: string, hashAlgorithm?: HashAlgorithm) =>
    createCosignKeyAttestor({
      name: 'release',
      kms: reference(keyId),
      ...(hashAlgorithm === undefined ? {} : { hashAlgorithm }),
    })
  const signerOf = (keyId: string, algorithm?: string) =>
    kmsSigner({
      keyId,
      region: kms.region,
      endpoint: kms.url,
      credentials: CREDENTIALS,
      ...(algorithm === undefined ? {} : { algorithm }),
    })

  const signingKeys = new Map<string, ReturnType<typeof kms.createKey>>()
  /** One key per spec for the tests that do not change it: generating an RSA key takes seconds. */
  function signingKey(spec: string) {
    const key = signingKeys.get(spec) ?? kms.createKey({ spec, usage: 'SIGN_VERIFY' })
    signingKeys.set(spec, key)
    return key
  }

  testVariants(
    [
      'ECC_NIST_P256',
      'ECC_NIST_P384',
      'ECC_NIST_P521',
      'RSA_2048',
      'RSA_3072',
      'RSA_4096',
      'ECC_NIST_EDWARDS25519',
    ],
    (spec) => !/3072|4096/.test(spec),
  )('of spec %s is verified in every layout with one call to KMS', async (spec) => {
    const { arn } = await signingKey(spec)
    const signer = await signerOf(arn)
    const attestor = await attestorOf(arn)
    const keys = keysOf()
    for (const layout of ['tag', 'dsse', 'message'] satisfies SignatureLayout[]) {
      const image = await stage.image()
      await signImage(stage.target, image, [signer], layout)
      const verification = await stage.verify(image, attestor, { kms: keys })
      expect(verification).toMatchObject({
        status: 'verified',
        signer: expect.stringContaining(`${reference(arn)} (`),
      })
    }
    expect(keys.calls).toBe(1)
  })

  test('by its id, its alias, its ARN and the ARN of its alias is verified', async () => {
    const { id, arn } = await kms.createKey({
      spec: 'ECC_NIST_P256',
      usage: 'SIGN_VERIFY',
      multiRegion: true,
      alias: 'alias/team/forms',
    })
    const image = await stage.image()
    await signImage(stage.target, image, [await signerOf(id)], 'tag')
    const aliasArn = arn.replace(/key\/.*/, 'alias/team/forms')
    for (const keyId of [id, 'alias/team/forms', arn, aliasArn]) {
      const verification = await stage.verify(image, await attestorOf(keyId), { kms: keysOf() })
      expect(verification.status).toBe('verified')
    }
  })

  // A curve has one hash in KMS, and the policy may only name that.
  test.each([
    { spec: 'ECC_NIST_P256', verified: ['sha256'] },
    { spec: 'ECC_NIST_P384', verified: ['sha384'] },
    { spec: 'ECC_NIST_P521', verified: ['sha512'] },
    { spec: 'ECC_NIST_EDWARDS25519', verified: ['sha256', 'sha384', 'sha512'] },
  ])('of spec $spec is verified with hashAlgorithm $verified only', async ({ spec, verified }) => {
    const { arn } = await signingKey(spec)
    const image = await stage.image()
    await signImage(stage.target, image, [await signerOf(arn)], 'tag')
    const keys = keysOf()
    for (const hash of ['sha256', 'sha384', 'sha512'] as const) {
      const { status } = await stage.verify(image, await attestorOf(arn, hash), { kms: keys })
      expect([hash, status]).toEqual([hash, verified.includes(hash) ? 'verified' : 'rejected'])
    }
  })

  testVariants(['RSA_2048', 'RSA_3072', 'RSA_4096'])(
    'of spec %s is verified under every algorithm of the key, here and by KMS',
    async (spec) => {
      const { arn, algorithms } = await signingKey(spec)
      const keys = keysOf({ verifyRemotely: true })
      expect(algorithms).toHaveLength(6)
      for (const algorithm of algorithms) {
        const image = await stage.image()
        await signImage(stage.target, image, [await signerOf(arn, algorithm)], 'tag')
        const hash = `sha${algorithm.slice(-3)}` as HashAlgorithm
        const before = kms.calls.Verify ?? 0
        const { status } = await stage.verify(image, await attestorOf(arn, hash), { kms: keys })
        expect([algorithm, status]).toEqual([algorithm, 'verified'])
        expect(kms.calls.Verify).toBe(before + 1)
      }
    },
  )

  // Every spelling of the sigstore client but the malformed one.
  test.each([
    { form: 'key ARN', of: (arn: string) => arn },
    { form: 'alias ARN', of: (arn: string) => arn.replace(/key\/.*/, 'alias/team/img-11') },
    { form: 'alias', of: () => 'alias/team/img-11' },
    { form: 'key id', of: (arn: string) => arn.replace(/.*key\//, '') },
  ])('by its $form, with and without an endpoint in the reference, is verified', async ({ of }) => {
    const { arn } = await img11()
    const image = await stage.image()
    await signImage(stage.target, image, [await signerOf(arn)], 'tag')
    const port = createAwsKms({
      callTimeoutMs: 20_000,
      credentials: CREDENTIALS,
      env: { AWS_ENDPOINT_URL_KMS: kms.url },
    })
    for (const text of [reference(of(arn)), `awskms:///${of(arn)}`]) {
      const attestor = await createCosignKeyAttestor({ name: 'release', kms: text })
      const verification = await stage.verify(image, attestor, { kms: keysOf({ port }) })
      expect(verification).toMatchObject({
        status: 'verified',
        signer: expect.stringContaining(text),
      })
    }
  })

  let madeImg11: Promise<LocalKey> | undefined
  function img11(): Promise<LocalKey> {
    const spec = { spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' }
    madeImg11 ??= kms.createKey({ ...spec, alias: 'alias/team/img-11' })
    return madeImg11
  }

  test('of another account is verified by ARN if the key is shared, and is inconclusive if not', async () => {
    const spec = { spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', account: '444455556666' }
    const shared = await kms.createKey({ ...spec, shared: true, alias: 'alias/shared' })
    const closed = await kms.createKey({ ...spec, alias: 'alias/closed' })
    const image = await stage.image()
    await signImage(stage.target, image, [await signerOf(shared.arn)], 'tag')
    const aliasArn = (name: string) => shared.arn.replace(/key\/.*/, `alias/${name}`)
    for (const keyId of [shared.arn, aliasArn('shared')]) {
      const verification = await stage.verify(image, await attestorOf(keyId), { kms: keysOf() })
      expect(verification.status).toBe('verified')
    }
    for (const keyId of [closed.arn, aliasArn('closed'), aliasArn('none')]) {
      expect(await stage.verify(image, await attestorOf(keyId), { kms: keysOf() })).toMatchObject({
        status: 'inconclusive',
        error: { code: 'KMS_REFUSED' },
      })
    }
  })

  describe('of several regions', () => {
    const far = 'us-west-2'
    let elsewhere: KmsEmulator
    beforeAll(async () => {
      elsewhere = await startKms({ region: far })
    })
    afterAll(() => elsewhere.close())
    const port = createAwsKms({
      callTimeoutMs: 20_000,
      credentials: CREDENTIALS,
      fetch: (url, init) => fetch(url.includes(`.${far}.`) ? elsewhere.url : kms.url, init),
    })
    const farKey = () =>
      elsewhere.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', multiRegion: true })
    const signedBy = async (keyId: string) => {
      const image = await stage.image()
      const { url: endpoint } = elsewhere
      const signer = await kmsSigner({ keyId, region: far, endpoint, credentials: CREDENTIALS })
      await signImage(stage.target, image, [signer], 'tag')
      return image
    }
    const verifyFar = async (arn: string, options: Partial<KmsKeysOptions>) => {
      const image = await signedBy(arn)
      const attestor = await createCosignKeyAttestor({ name: 'release', kms: `awskms:///${arn}` })
      return stage.verify(image, attestor, { kms: keysOf({ port, ...options }) })
    }

    test('is verified with the replica here when the operator prefers it, also while the other region is down', async () => {
      const key = await farKey()
      kms.replicate(key)
      const image = await signedBy(key.arn)
      const kmsText = `awskms:///${key.arn}`
      const attestor = await createCosignKeyAttestor({ name: 'release', kms: kmsText })
      elsewhere.fail({ kind: 'down' })
      const keys = keysOf({ port, preferRegion: kms.region })
      expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('verified')
      const without = await stage.verify(image, attestor, { kms: keysOf({ port }) })
      elsewhere.fail(undefined)
      expect(without).toMatchObject({ status: 'inconclusive', error: { code: 'KMS_UNAVAILABLE' } })
    })

    test('is verified where its ARN says when the operator prefers no region', async () => {
      const key = await farKey()
      const before = kms.calls.GetPublicKey
      expect((await verifyFar(key.arn, {})).status).toBe('verified')
      expect(kms.calls.GetPublicKey).toBe(before)
    })

    test('is inconclusive if there is no replica in the preferred region', async () => {
      const key = await farKey()
      expect(await verifyFar(key.arn, { preferRegion: kms.region })).toMatchObject({
        status: 'inconclusive',
        error: { code: 'KMS_REFUSED' },
      })
    })
  })

  test.each([
    { name: 'disabled', operation: 'DisableKey' },
    { name: 'pending deletion', operation: 'ScheduleKeyDeletion' },
  ] as const)(
    'is inconclusive within five minutes once its key is $name, also in a later outage',
    async ({ operation }) => {
      const { id } = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      await signImage(stage.target, image, [await signerOf(id)], 'tag')
      const keys = keysOf()
      const attestor = await attestorOf(id)
      const statusNow = async () => (await stage.verify(image, attestor, { kms: keys })).status
      expect(await statusNow()).toBe('verified')
      await kmsAdmin(operation, id)
      clock += KMS_KEY_TTL_MS
      const before = kms.calls.GetPublicKey ?? 0
      expect(await statusNow()).toBe('inconclusive')
      // One try: a refusal is not tried again.
      expect(kms.calls.GetPublicKey).toBe(before + 1)
      clock += KMS_REFUSAL_TTL_MS
      kms.fail({ kind: 'down' })
      expect(await statusNow()).toBe('inconclusive')
    },
  )

  test('is rejected under another key of KMS', async () => {
    const [one, other] = await Promise.all(
      [1, 2].map(() => kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })),
    )
    const image = await stage.image()
    await signImage(stage.target, image, [await signerOf(one!.arn)], 'tag')
    const verification = await stage.verify(image, await attestorOf(other!.arn), { kms: keysOf() })
    expect(verification.status).toBe('rejected')
  })

  describe('is inconclusive', () => {
    test.each<{ name: string; code: ErrorCode; prepare: (keyId: string) => Promise<string> }>([
      {
        name: 'while KMS throttles',
        code: 'KMS_UNAVAILABLE',
        async prepare(keyId) {
          kms.fail({ kind: 'throttle', times: 99 })
          return keyId
        },
      },
      {
        name: 'while KMS is down',
        code: 'KMS_UNAVAILABLE',
        async prepare(keyId) {
          kms.fail({ kind: 'down' })
          return keyId
        },
      },
      {
        name: 'with a disabled key',
        code: 'KMS_REFUSED',
        async prepare(keyId) {
          await kmsAdmin('DisableKey', keyId)
          return keyId
        },
      },
      {
        name: 'with a key that is pending deletion',
        code: 'KMS_REFUSED',
        async prepare(keyId) {
          await kmsAdmin('ScheduleKeyDeletion', keyId)
          return keyId
        },
      },
      {
        name: 'with a key that is gone',
        code: 'KMS_REFUSED',
        prepare: async (keyId) => keyId.replace(/.$/, (last) => (last === '0' ? '1' : '0')),
      },
      {
        name: 'with a key for encryption',
        code: 'KEY_INVALID',
        prepare: async () =>
          (await kms.createKey({ spec: 'RSA_2048', usage: 'ENCRYPT_DECRYPT' })).id,
      },
      {
        name: 'with a MAC key',
        code: 'KMS_REFUSED',
        prepare: async () =>
          (await kms.createKey({ spec: 'HMAC_256', usage: 'GENERATE_VERIFY_MAC' })).id,
      },
      {
        name: 'with a secp256k1 key',
        code: 'KEY_INVALID',
        prepare: async () =>
          (await kms.createKey({ spec: 'ECC_SECG_P256K1', usage: 'SIGN_VERIFY' })).id,
      },
    ])('$name', async ({ code, prepare }) => {
      const { id } = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      await signImage(stage.target, image, [await signerOf(id)], 'tag')
      const attestor = await attestorOf(await prepare(id))
      const verification = await stage.verify(image, attestor, { kms: keysOf() })
      expect(verification).toMatchObject({ status: 'inconclusive', error: { code } })
      expect(detailsOf(verification)).toEqual([expect.stringMatching(new RegExp(`^${code}: `))])
    })

    test('and KMS is not asked again for every further signature', async () => {
      const { id } = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      const signer = await signerOf(id)
      await signImage(stage.target, image, Array(9).fill(signer), 'tag')
      kms.fail({ kind: 'down' })
      const keys = keysOf()
      const attestor = await attestorOf(id)
      expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('inconclusive')
      expect(keys.calls).toBe(1)
    })
  })

  describe('with remote verification', () => {
    test.each([
      'ECC_NIST_P256',
      'ECC_NIST_P384',
      'ECC_NIST_P521',
      'RSA_2048',
      'ECC_NIST_EDWARDS25519',
    ])('is verified by KMS too, for %s', async (spec) => {
      const { id } = await kms.createKey({ spec, usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      await signImage(stage.target, image, [await signerOf(id)], 'dsse')
      const before = kms.calls.Verify ?? 0
      const keys = keysOf({ verifyRemotely: true })
      const verification = await stage.verify(image, await attestorOf(id), { kms: keys })
      expect(verification.status).toBe('verified')
      expect([kms.calls.Verify ?? 0, keys.calls]).toEqual([before + 1, 2])
    })

    test('is inconclusive once the key is disabled, although its public key is still known', async () => {
      const { id } = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      await signImage(stage.target, image, [await signerOf(id)], 'tag')
      const keys = keysOf({ verifyRemotely: true })
      const attestor = await attestorOf(id)
      expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('verified')
      await kmsAdmin('DisableKey', id)
      expect(await stage.verify(image, attestor, { kms: keys })).toMatchObject({
        status: 'inconclusive',
        error: { code: 'KMS_REFUSED' },
      })
    })

    test('is rejected when the alias has moved to another key', async () => {
      const alias = 'alias/moving'
      const { id } = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY', alias })
      const image = await stage.image()
      await signImage(stage.target, image, [await signerOf(id)], 'tag')
      const keys = keysOf({ verifyRemotely: true })
      const attestor = await attestorOf(alias)
      expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('verified')
      const next = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      await kmsAdmin('UpdateAlias', next.id, alias)
      const verification = await stage.verify(image, attestor, { kms: keys })
      expect(verification.status).toBe('rejected')
      expect(detailsOf(verification)).toEqual([
        'KMS reports that the signature does not match this key',
      ])
    })

    test('asks KMS nothing about a signature that does not verify here', async () => {
      const { id } = await kms.createKey({ spec: 'ECC_NIST_P256', usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      const foreign = localSigner(keyPair('P-256', 'theirs').privateKey)
      await signImage(stage.target, image, [foreign], 'tag')
      const before = kms.calls.Verify ?? 0
      const keys = keysOf({ verifyRemotely: true })
      expect((await stage.verify(image, await attestorOf(id), { kms: keys })).status).toBe(
        'rejected',
      )
      expect(kms.calls.Verify ?? 0).toBe(before)
    })

    test('is inconclusive while KMS throttles, and is verified afterwards', async () => {
      const { id } = await kms.createKey({ spec: 'RSA_2048', usage: 'SIGN_VERIFY' })
      const image = await stage.image()
      await signImage(stage.target, image, [await signerOf(id)], 'tag')
      const keys = keysOf({ verifyRemotely: true })
      const attestor = await attestorOf(id)
      kms.fail({ kind: 'throttle', times: 2, operation: 'Verify' })
      expect(await stage.verify(image, attestor, { kms: keys })).toMatchObject({
        status: 'inconclusive',
        error: { code: 'KMS_UNAVAILABLE' },
      })
      expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('verified')
    })
  })

  async function kmsAdmin(
    operation: 'DisableKey' | 'ScheduleKeyDeletion' | 'UpdateAlias',
    keyId: string,
    alias?: string,
  ): Promise<void> {
    const { KMS } = await import('@aws-sdk/client-kms')
    const client = new KMS({ region: kms.region, endpoint: kms.url, credentials: CREDENTIALS })
    if (operation === 'DisableKey') await client.disableKey({ KeyId: keyId })
    if (operation === 'ScheduleKeyDeletion') await client.scheduleKeyDeletion({ KeyId: keyId })
    if (operation === 'UpdateAlias') {
      await client.updateAlias({ AliasName: alias, TargetKeyId: keyId })
    }
    client.destroy()
  }
})
