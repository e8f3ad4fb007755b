import { sign } from 'node:crypto'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { localSigner } from '#cli/emulators/publish/evidence.ts'
import { type SignatureLayout, signImage } from '#cli/emulators/publish/sign.ts'
import { createVault } from '#functions/adapters/kms/vault/keys.ts'
import type { ErrorCode } from '#shared/errors.ts'
import type { VaultPort, VaultPublicKey } from '#shared/ports.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import { createKmsKeys, type KmsKeysOptions } from '#shared/signature/keys/kms.ts'
import { fetchVaultKey } from '#shared/signature/keys/kms-vault.ts'
import type { HashAlgorithm } from '#shared/signature/types.ts'
import { startVault, type VaultEmulator, type VaultFailure } from '#test/fakes/vault/server.ts'
import { type VaultSigningKey, vaultSigner } from '#test/fakes/vault/signer.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import { detailsOf, keyPair, NO_KMS, NOW, never, openStage, pemOf, type Stage } from '../setup.ts'

describe('an image signed with a key in Vault', () => {
  let vault: VaultEmulator
  let stage: Stage
  let clock: number
  beforeAll(async () => {
    vault = await startVault()
    stage = await openStage()
  })
  beforeEach(() => {
    clock = NOW
  })
  afterEach(() => vault.fail(undefined))
  afterAll(() => Promise.all([vault.close(), stage.close()]))

  let names = 0
  const newKey = (type: string) => vault.createKey(`key-${++names}`, type)
  const keysOf = (options: Partial<KmsKeysOptions> = {}) =>
    createKmsKeys({
      port: NO_KMS,
      vaultPort: createVault({ callTimeoutMs: 20_000, fetch, token: () => vault.token }),
      vault: { address: vault.url },
      now: () => clock,
      ...options,
    })
  const attestorOf = (name: string, hashAlgorithm?: HashAlgorithm) =>
    createCosignKeyAttestor({
      name: 'release',
      kms: `hashivault://${name}`,
      ...(hashAlgorithm === undefined ? {} : { hashAlgorithm }),
    })
  const signerOf = (name: string, options: Partial<VaultSigningKey> = {}) =>
    vaultSigner({ url: vault.url, token: vault.token, name, ...options })
  const signedBy = async (name: string, options: Partial<VaultSigningKey> = {}) => {
    const image = await stage.image()
    await signImage(stage.target, image, [await signerOf(name, options)], 'tag')
    return image
  }
  const verifies = () => vault.requests.filter(({ path }) => path.includes('/verify/')).length

  testVariants<{ type: string; hash?: HashAlgorithm; raw?: boolean }>(
    [
      { type: 'ecdsa-p256' },
      { type: 'ecdsa-p384' },
      { type: 'ecdsa-p384', hash: 'sha384' },
      { type: 'ecdsa-p521' },
      { type: 'ecdsa-p521', hash: 'sha512' },
      { type: 'ed25519', raw: true },
      { type: 'rsa-2048' },
      { type: 'rsa-3072' },
      { type: 'rsa-4096' },
    ],
    ({ type }) => !/3072|4096/.test(type),
  )(
    'with %j is verified in every layout with one call, and by Vault itself when asked to',
    async ({ type, ...options }) => {
      const { name } = await newKey(type)
      const signer = await signerOf(name, options)
      const attestor = await attestorOf(name)
      const [local, remote] = [keysOf(), keysOf({ verifyRemotely: true })]
      for (const layout of ['tag', 'dsse', 'message'] satisfies SignatureLayout[]) {
        const image = await stage.image()
        await signImage(stage.target, image, [signer], layout)
        const before = verifies()
        expect(await stage.verify(image, attestor, { kms: local })).toMatchObject({
          status: 'verified',
          signer: expect.stringContaining(`hashivault://${name} (`),
        })
        expect(verifies()).toBe(before)
        expect((await stage.verify(image, attestor, { kms: remote })).status).toBe('verified')
        expect(verifies()).toBe(before + 1)
      }
      expect(local.calls).toBe(1)
    },
  )

  test.each([
    { type: 'ecdsa-p384', hash: 'sha256' as const },
    { type: 'rsa-2048', hash: 'sha512' as const },
  ])('of type $type is verified with the hash the policy names only', async ({ type, hash }) => {
    const { name } = await newKey(type)
    const image = await signedBy(name, { hash })
    const keys = keysOf({ verifyRemotely: true })
    for (const wanted of ['sha256', 'sha384', 'sha512'] as const) {
      const attestor = await attestorOf(name, wanted)
      const { status } = await stage.verify(image, attestor, { kms: keys })
      expect([wanted, status]).toEqual([wanted, wanted === hash ? 'verified' : 'rejected'])
    }
  })

  test('is rejected under another key of Vault', async () => {
    const [one, other] = [await newKey('ecdsa-p256'), await newKey('ecdsa-p256')]
    const image = await signedBy(one.name)
    const attestor = await attestorOf(other.name)
    const verification = await stage.verify(image, attestor, { kms: keysOf() })
    expect(verification.status).toBe('rejected')
    expect(detailsOf(verification)).toEqual(['signature does not match this ECDSA P-256 key'])
  })

  test('is verified only while its key version is the latest, as in cosign', async () => {
    const key = await newKey('ecdsa-p256')
    const old = await signedBy(key.name)
    const attestor = await attestorOf(key.name)
    const statusOf = async (image: typeof old, options: Partial<KmsKeysOptions> = {}) =>
      (await stage.verify(image, attestor, { kms: keysOf(options) })).status
    expect(await statusOf(old)).toBe('verified')
    await key.rotate()
    const recent = await signedBy(key.name)
    expect([await statusOf(old), await statusOf(recent)]).toEqual(['rejected', 'verified'])
    expect(await statusOf(recent, { verifyRemotely: true })).toBe('verified')
    key.minDecryptionVersion = 2
    expect([await statusOf(old), await statusOf(recent)]).toEqual(['rejected', 'verified'])
  })

  test('with Ed25519 over the digest, as cosign makes it, is neither verified nor rejected', async () => {
    const { name } = await newKey('ed25519')
    const image = await signedBy(name)
    const verification = await stage.verify(image, await attestorOf(name), { kms: keysOf() })
    expect(verification).toMatchObject({
      status: 'inconclusive',
      error: {
        code: 'POLICY_UNSUPPORTED',
        message: `Vault key ${name}: the signature is of the SHA-256 digest, as cosign makes it with an Ed25519 key, which other tools cannot verify; sign with an ecdsa-p256 key`,
      },
    })
    const foreign = await stage.image()
    const theirs = localSigner(keyPair('Ed25519', 'theirs').privateKey)
    await signImage(stage.target, foreign, [theirs], 'tag')
    const { status } = await stage.verify(foreign, await attestorOf(name), { kms: keysOf() })
    expect(status).toBe('rejected')
  })

  describe('is inconclusive', () => {
    test.each<{
      name: string
      code: ErrorCode
      error?: VaultFailure
      spoil?: (name: string) => unknown
    }>([
      { name: 'while Vault is sealed', code: 'KMS_UNAVAILABLE', error: { kind: 'sealed' } },
      { name: 'while Vault is down', code: 'KMS_UNAVAILABLE', error: { kind: 'down' } },
      {
        name: 'while Vault throttles',
        code: 'KMS_UNAVAILABLE',
        error: { kind: 'status', status: 429, times: 9 },
      },
      {
        name: 'while Vault answers nonsense',
        code: 'KMS_UNAVAILABLE',
        error: { kind: 'body', body: '<html>' },
      },
      {
        name: 'with a token that has ended',
        code: 'KMS_REFUSED',
        error: { kind: 'status', status: 403, times: 9 },
      },
      { name: 'with a key that is gone', code: 'KMS_REFUSED', spoil: (n) => vault.deleteKey(n) },
      {
        name: 'with a key that is a symmetric one now',
        code: 'KEY_INVALID',
        spoil: (n) => vault.createKey(n, 'aes256-gcm96'),
      },
      {
        name: 'with a derived key',
        code: 'KEY_INVALID',
        spoil: (n) => vault.createKey(n, 'ed25519', { derived: true }),
      },
    ])('$name', async ({ code, error, spoil }) => {
      const { name } = await newKey('ecdsa-p256')
      const image = await signedBy(name)
      await spoil?.(name)
      vault.fail(error)
      const verification = await stage.verify(image, await attestorOf(name), { kms: keysOf() })
      expect(verification).toMatchObject({ status: 'inconclusive', error: { code } })
      expect(detailsOf(verification)).toEqual([expect.stringMatching(new RegExp(`^${code}: `))])
    })

    test('with remote verification once the key is deleted, although its public key is still known', async () => {
      const { name } = await newKey('ecdsa-p256')
      const image = await signedBy(name)
      const keys = keysOf({ verifyRemotely: true })
      const attestor = await attestorOf(name)
      expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('verified')
      vault.deleteKey(name)
      expect(await stage.verify(image, attestor, { kms: keys })).toMatchObject({
        status: 'inconclusive',
        error: { code: 'KMS_REFUSED' },
      })
    })
  })

  test('is rejected when Vault says so, because the key was made anew under its name', async () => {
    const { name } = await newKey('ecdsa-p256')
    const image = await signedBy(name)
    const keys = keysOf({ verifyRemotely: true })
    const attestor = await attestorOf(name)
    expect((await stage.verify(image, attestor, { kms: keys })).status).toBe('verified')
    await vault.createKey(name, 'ecdsa-p256')
    const verification = await stage.verify(image, attestor, { kms: keys })
    expect(verification.status).toBe('rejected')
    expect(detailsOf(verification)).toEqual([
      'KMS reports that the signature does not match this key',
    ])
  })
})

test('a signature by an older version of a key in Vault is named with what to do', async () => {
  const [older, latest] = [keyPair('P-256', 'stranger'), keyPair('P-256')]
  const answer: VaultPublicKey = {
    ...{ type: 'ecdsa-p256', version: 2, publicKey: pemOf(latest.publicKey) },
    older: [{ version: 1, publicKey: pemOf(older.publicKey) }],
  }
  const port: VaultPort = { getPublicKey: async () => answer, verify: async () => false }
  const target = { address: 'https://vault.test', mount: 'transit', name: 'release' }
  const { explain } = await fetchVaultKey(target, port, never())
  const message = Uint8Array.of(1)
  const signature = new Uint8Array(sign('sha256', message, older.privateKey))
  expect(await explain?.({ message, signature })).toMatch(
    new RegExp(SIGNATURE_SAYS.olderVersion(1)),
  )
})
