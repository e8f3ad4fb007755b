import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { localSigner, type Signer } from '#cli/emulators/publish/evidence.ts'
import { attest, signImage } from '#cli/emulators/publish/sign.ts'
import { MAX_KEY_VERSIONS } from '#shared/limits/kms.ts'
import { SIGNATURE_BATCH } from '#shared/limits/signature.ts'
import type { CloudAlgorithm } from '#shared/ports.ts'
import { createCosignKeyAttestor } from '#shared/signature/attestor.ts'
import {
  createKmsKeys,
  KMS_KEY_TTL_MS,
  KMS_STALE_MS,
  type KmsKeys,
} from '#shared/signature/keys/kms.ts'
import { KMS_RELIST_MS } from '#shared/signature/keys/kms-versions.ts'
import type { HashAlgorithm, Verification } from '#shared/signature/types.ts'
import { createVerifier } from '#shared/signature/verify.ts'
import { GOOGLE_KEY, MemoryKeys } from '#test/fakes/cloud-keys.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { SIGNATURE_SAYS } from '#test/sentences/signatures.ts'
import {
  detailsOf,
  type KeyKind,
  keyPair,
  NO_KMS,
  NOW,
  never,
  openStage,
  type Stage,
} from '../setup.ts'

useHeldTimers()

let stage: Stage
let cloud: MemoryKeys
let kms: KmsKeys
beforeAll(async () => {
  stage = await openStage()
})
afterAll(() => stage.close())
beforeEach(() => {
  cloud = new MemoryKeys()
  cloud.now = NOW
  kms = openKeys()
})

const stranger = localSigner(keyPair('P-256', 'stranger').privateKey)

function openKeys(verifyRemotely = false): KmsKeys {
  return createKmsKeys({ port: NO_KMS, cloudPort: cloud, now: () => cloud.now, verifyRemotely })
}

async function signedBy(...signers: Signer[]) {
  const image = await stage.image()
  await signImage(stage.target, image, signers, 'tag')
  return image
}

type Image = Awaited<ReturnType<typeof signedBy>>
type Fields = { kms?: string; allVersions?: true; hashAlgorithm?: HashAlgorithm }
const ALL = { allVersions: true } as const

const createAttestor = (fields: Fields) =>
  createCosignKeyAttestor({ name: 'release', kms: GOOGLE_KEY, ...fields })

/** Verdicts are not cached between calls; keys are. */
const verify = async (image: Image, fields: Fields = {}, thorough = false) =>
  stage.verify(image, await createAttestor(fields), { kms, thorough })

function summarize(found: Verification): string {
  if (found.status === 'verified') return `version ${found.keyVersion?.name}`
  return found.status === 'rejected' ? 'rejected' : found.error.code
}

const judge = async (...call: Parameters<typeof verify>) => summarize(await verify(...call))

describe('hash and padding', () => {
  test.each<[KeyKind, CloudAlgorithm['scheme'], HashAlgorithm]>([
    ['P-384', 'ECDSA', 'sha384'],
    ['P-521', 'ECDSA', 'sha512'],
    ['RSA 2048', 'RSASSA_PKCS1_V1_5', 'sha384'],
    ['RSA 2048', 'RSASSA_PSS', 'sha256'],
    ['RSA 2048', 'RSASSA_PSS', 'sha512'],
  ])('are those of the key, and no others: %s, %s, %s', async (kind, scheme, hash) => {
    const version = cloud.rotate(kind, { scheme, hash })
    kms = openKeys(true)
    for (const layout of ['tag', 'dsse'] as const) {
      const image = await stage.image()
      await signImage(stage.target, image, [version], layout)
      expect(await judge(image)).toBe('version 1')
      expect(await judge(image, { hashAlgorithm: hash })).toBe('version 1')
      const other = hash === 'sha256' ? 'sha512' : 'sha256'
      expect(await judge(image, { hashAlgorithm: other })).toBe('rejected')
    }
    expect(await judge(await signedBy(localSigner(version.privateKey)))).toBe('rejected')
  })

  test('that do not fit the key leave it unusable', async () => {
    const { privateKey } = cloud.rotate('P-256', { scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha256' })
    expect(await judge(await signedBy(localSigner(privateKey)))).toBe('KEY_INVALID')
  })
})

describe.each([
  { name: 'the latest version', fields: {} },
  { name: 'a named version', fields: { kms: `${GOOGLE_KEY}/versions/1` } },
  { name: 'every version', fields: ALL },
])('an attestor that trusts $name', ({ fields }) => {
  test('verifies nothing once the key has expired, though the service is down', async () => {
    const version = Object.assign(cloud.rotate(), { expiresAt: NOW + 1000 })
    const image = await signedBy(version)
    expect(await judge(image, fields)).toBe('version 1')
    Object.assign(cloud, { now: NOW + 1000, failure: 'KMS_UNAVAILABLE' })
    expect(await judge(image, fields)).toBe('KMS_UNAVAILABLE')
  })

  test('does not go back to a disabled key in a later outage', async () => {
    const version = cloud.rotate()
    const image = await signedBy(version)
    expect(await judge(image, fields)).toBe('version 1')
    version.isEnabled = false
    cloud.now += KMS_KEY_TTL_MS
    expect(await judge(image, fields)).toBe('KMS_REFUSED')
    Object.assign(cloud, { now: cloud.now + 60_000, failure: 'KMS_UNAVAILABLE' })
    expect((await verify(image, fields)).status).toBe('inconclusive')
  })

  test('is inconclusive in an outage if a new version that would count may have signed', async () => {
    const image = await signedBy(cloud.rotate())
    await verify(image, fields)
    const next = await signedBy(cloud.rotate())
    Object.assign(cloud, { now: NOW + KMS_KEY_TTL_MS, failure: 'KMS_UNAVAILABLE' })
    expect(await judge(next, fields)).toBe('kms' in fields ? 'rejected' : 'KMS_UNAVAILABLE')
  })

  test('outlasts an outage for ten minutes, and no longer', async () => {
    const image = await signedBy(cloud.rotate())
    await verify(image, fields)
    Object.assign(cloud, {
      now: NOW + KMS_KEY_TTL_MS + KMS_STALE_MS - 1,
      failure: 'KMS_UNAVAILABLE',
    })
    expect(await judge(image, fields)).toBe('version 1')
    cloud.now++
    expect(await judge(image, fields)).toBe('KMS_UNAVAILABLE')
  })

  test('with verifyRemotely notices at once that the version is disabled, although the service cannot verify', async () => {
    const version = cloud.rotate()
    const image = await signedBy(version)
    kms = openKeys(true)
    expect(await judge(image, fields)).toBe('version 1')
    version.isEnabled = false
    expect(await judge(image, fields)).toBe('KMS_REFUSED')
  })
})

describe('after a rotation', () => {
  test('the old version is rejected unless all versions are trusted, and the reason says how to trust them', async () => {
    const image = await signedBy(cloud.rotate())
    cloud.rotate()
    expect(detailsOf(await verify(image))).toEqual([
      expect.stringMatching(/latest version \(2\).+countersign\.dev\/all-key-versions$/),
    ])
    expect(cloud.calls).toEqual(['get latest'])
    expect(await verify(image, ALL)).toMatchObject({
      signer: expect.stringContaining(`${GOOGLE_KEY} (version 1, ECDSA P-256 key`),
    })
    expect(detailsOf(await verify(await signedBy(stranger), ALL))).toEqual([
      `signature ${SIGNATURE_SAYS.noEnabledVersion} of this key (2 tried)`,
    ])
  })

  test('older versions are fetched only when needed, and once', async () => {
    const [old, recent] = [await signedBy(cloud.rotate()), await signedBy(cloud.rotate())]
    expect([await judge(recent, ALL), ...cloud.calls]).toEqual(['version 2', 'list', 'get 2'])
    for (const image of [old, old, recent]) await verify(image, ALL)
    expect([kms.calls, ...cloud.calls]).toEqual([3, 'list', 'get 2', 'get 1'])
  })

  test('a new version is found within half a minute', async () => {
    await verify(await signedBy(cloud.rotate()), ALL)
    const image = await signedBy(cloud.rotate())
    expect(await judge(image, ALL)).toBe('rejected')
    cloud.now += KMS_RELIST_MS
    cloud.failure = 'KMS_UNAVAILABLE'
    expect(await judge(image, ALL)).toBe('KMS_UNAVAILABLE')
    cloud.now += KMS_RELIST_MS
    cloud.failure = undefined
    expect(await judge(image, ALL)).toBe('version 2')
  })

  test('a disabled version is rejected, and the others go on', async () => {
    const first = cloud.rotate()
    const [old, recent] = [await signedBy(first), await signedBy(cloud.rotate())]
    expect(await judge(old, ALL)).toBe('version 1')
    first.isEnabled = false
    cloud.now += KMS_KEY_TTL_MS
    expect([await judge(old, ALL), await judge(recent, ALL)]).toEqual(['rejected', 'version 2'])
  })

  test.each(['KMS_UNAVAILABLE', 'KMS_REFUSED', 'KEY_INVALID'] as const)(
    'a version that fails with %s makes a miss inconclusive, and hides no other signature',
    async (failure) => {
      const [first, second] = [cloud.rotate(), Object.assign(cloud.rotate(), { failure })]
      const others = Array.from({ length: SIGNATURE_BATCH + 1 }, () => stranger)
      expect(await judge(await signedBy(...others, first, ...others), ALL)).toBe('version 1')
      expect(cloud.calls.filter((call) => call === 'get 2')).toHaveLength(1)
      expect(await judge(await signedBy(second), ALL)).toBe(failure)
      expect(await judge(await signedBy(stranger), ALL)).toBe(failure)
    },
  )

  test('only the newest versions count where there are too many, and a miss says so', async () => {
    const [first, second] = [cloud.rotate(), cloud.rotate()]
    while (cloud.versions.length <= MAX_KEY_VERSIONS) cloud.rotate()
    expect(await judge(await signedBy(second), ALL)).toBe('version 2')
    expect(await verify(await signedBy(first), ALL)).toMatchObject({
      status: 'inconclusive',
      error: { message: expect.stringContaining('more than 10 versions are enabled') },
    })
    first.isEnabled = false
    cloud.now += KMS_RELIST_MS
    expect(await judge(await signedBy(first), ALL)).toBe('rejected')
  })

  test.each(['tag', 'dsse'] as const)(
    'the newest version that signed is known, from layout %s too',
    async (layout) => {
      const [first, second] = [cloud.rotate(), cloud.rotate()]
      cloud.rotate()
      const image = await stage.image()
      await signImage(
        stage.target,
        image,
        layout === 'tag' ? [first, second, first] : [first],
        'tag',
      )
      if (layout === 'dsse') await signImage(stage.target, image, [second], layout)
      expect(await judge(image, ALL, true)).toBe('version 2')
    },
  )

  test('an attestation by an old version counts by the same choice', async () => {
    const image = await stage.image()
    const intoto = 'https://example.com/scan'
    await attest(stage.target, image, cloud.rotate(), {
      layout: 'tag',
      predicateType: intoto,
      predicate: {},
    })
    cloud.rotate()
    const verifier = createVerifier({ now: () => NOW, kms })
    const ask = async (fields: Fields) =>
      verifier.verifyAttestation(
        stage.resolved(image),
        { name: 'scan', intoto },
        await createAttestor(fields),
        { cluster: 'prod', registry: stage.session(), signal: never() },
      )
    expect(await ask(ALL)).toMatchObject({ status: 'verified', keyVersion: { name: '1' } })
    expect(await ask({})).toMatchObject({ status: 'rejected' })
  })
})
