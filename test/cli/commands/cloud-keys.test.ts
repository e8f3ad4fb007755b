import { describe, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { openCloudSigner } from '#cli/signing/cloud.ts'
import type { KeySigner } from '#cli/signing/keys.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { createBundleKey } from '#functions/policy-bundle/key.ts'
import { utf8 } from '#shared/bytes.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { MAX_KEY_VERSIONS } from '#shared/limits/kms.ts'
import { countersign } from '#test/cli/harness.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { NOW, never } from '#test/shared/signature/setup.ts'
import {
  cloud,
  judge,
  KEY,
  PSS,
  pin,
  platform,
  read,
  TARGET,
  useCloudKeys,
  writeProject,
} from './cloud-keys-setup.ts'

useHeldTimers()

useCloudKeys()

async function viaBundle(pinned: Deployment, into: Deployment, change = (text: string) => text) {
  const payload = Buffer.from(createPayload(pinned, { sequence: 1, issuedAt: NOW })).toString()
  return (await acceptPayload(utf8(change(payload)), into.config, undefined, NOW))!.deployment
}

describe('--pin-keys', () => {
  test('embeds the enabled versions with their hash, padding and expiry, in a bundle too', async () => {
    const disabled = Object.assign(cloud.rotate(), { isEnabled: false })
    const expiring = Object.assign(cloud.rotate(), { expiresAt: NOW + 1000 })
    const latest = Object.assign(cloud.rotate('RSA 2048', PSS), { expiresAt: NOW + 2000 })
    const pinned = await pin()
    for (const deployment of [pinned, await viaBundle(pinned, await read())]) {
      cloud.now = NOW
      expect(await judge(deployment, latest)).toBe('verified verified')
      expect(await judge(deployment, expiring)).toBe('verified rejected')
      expect(await judge(deployment, disabled)).toBe('rejected rejected')
      cloud.now = NOW + 1000
      expect(await judge(deployment, expiring)).toBe('rejected rejected')
      cloud.now = NOW + 2000
      expect(await judge(deployment, latest)).toBe('inconclusive inconclusive')
    }
  })

  test("a bundle's keys do not stand in for kms.verifyRemotely", async () => {
    const version = cloud.rotate()
    const deployment = await viaBundle(await pin(), await read({ kms: { verifyRemotely: true } }))
    expect(await judge(deployment, version)).toBe('inconclusive inconclusive')
  })

  test('a bundle with a pinned key of an unknown form is refused', async () => {
    cloud.rotate()
    const change = (text: string) => text.replace('"isLatest":true', '"expiresAt":"tomorrow"')
    await expect(viaBundle(await pin(), await read(), change)).rejects.toThrow(
      'pinned keys are invalid',
    )
  })

  test.each([
    { name: 'no version is enabled', count: 0, says: 'no version is enabled' },
    { name: 'too many are', count: MAX_KEY_VERSIONS + 1, says: 'more than 10 versions' },
    { name: 'an old one cannot be fetched', count: 2, says: 'version 1 failed' },
  ])('builds nothing where $name', async ({ count, says }) => {
    while (cloud.versions.length < count) cloud.rotate()
    if (count === 2) cloud.versions[1]!.failure = 'KMS_UNAVAILABLE'
    await expect(pin()).rejects.toThrow(says)
  })

  test('embeds the key of policy bundles, which verifies with its own padding', async () => {
    const [other] = [cloud.rotate(), cloud.rotate('RSA 2048', PSS)]
    const policyBundle = { url: 'https://bundles.test/prod.json', key: { kms: `${KEY}/2` } }
    const { config } = await pin({ policyBundle })
    const key = createBundleKey(policyBundle, config, platform)
    const message = utf8('policies')
    const isBy = async (signer: KeySigner) =>
      key.verify(message, new Uint8Array(await signer.sign(message)), never())
    expect(await isBy(await openCloudSigner(TARGET, cloud, never()))).toBe(true)
    expect(await isBy(other)).toBe(false)
  })
})

describe('signing', () => {
  test('fails if the service signs with another key', async () => {
    const version = cloud.rotate()
    const signer = await openCloudSigner(TARGET, cloud, never())
    version.privateKey = cloud.rotate().privateKey
    await expect(signer.sign(utf8('image'))).rejects.toThrow('does not verify under its public key')
  })
})

test.each([
  ['a key in Azure without a login', KEY, {}, 'warning', 'kms.azure'],
  [
    'a key in Google Cloud without a login',
    'gcpkms://projects/p/locations/l/keyRings/r/cryptoKeys/k',
    {},
    'warning',
    'kms.google',
  ],
  [
    'a host that is not Key Vault',
    'azurekms://vault.example.com/release',
    {},
    'error',
    'not a host of Azure',
  ],
  [
    'a malformed key for bundles',
    KEY,
    { policyBundle: { url: 'https://bundles.test/a', key: { kms: 'gcpkms://a' } } },
    'error',
    'expected gcpkms://',
  ],
])('lint reports %s', async (_, key, config, severity, says) => {
  const { code, out, err } = await countersign([
    'lint',
    '--config',
    await writeProject(key, config),
  ])
  expect(out + err).toContain(says)
  expect(code === 0).toBe(severity === 'warning')
})
