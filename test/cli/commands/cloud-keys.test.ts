import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { createPayload } from '#cli/commands/bundle/write.ts'
import { toSigningKey } from '#cli/commands/sign/key.ts'
import { readDeployment } from '#cli/common/deployment.ts'
import { pinKeys } from '#cli/common/pin-keys.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { openCloudSigner } from '#cli/signing/cloud.ts'
import type { KeySigner } from '#cli/signing/keys.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { kmsKeysFrom } from '#functions/adapters/kms/keys.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import { createBundleKey } from '#functions/policy-bundle/key.ts'
import { utf8 } from '#shared/bytes.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { MAX_KEY_VERSIONS } from '#shared/limits/kms.ts'
import { getPinnedKeyId } from '#shared/signature/keys/kms-reference.ts'
import type { Attestor } from '#shared/signature/types.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { MemoryKeys } from '#test/fakes/cloud-keys.ts'
import { runningPod, storedNamespace, writeAuditProject } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { startVault } from '#test/fakes/vault/server.ts'
import { vaultSigner } from '#test/fakes/vault/signer.ts'
import { keyAttestor, policyDocument } from '#test/shared/policy/documents.ts'
import { NO_KMS, NOW, never, openStage, type Stage } from '#test/shared/signature/setup.ts'

useHeldTimers()

const KEY = 'azurekms://shop.vault.azure.net/release'
const TARGET = {
  service: 'azure',
  origin: 'https://shop.vault.azure.net',
  name: 'release',
} as const
const PSS = { scheme: 'RSASSA_PSS', hash: 'sha512' } as const

let stage: Stage
let folder: string
let cloud: MemoryKeys
beforeAll(async () => {
  stage = await openStage()
  folder = await mkdtemp(path.join(tmpdir(), 'cloud-keys-'))
})
beforeEach(() => {
  cloud = Object.assign(new MemoryKeys(), { now: NOW })
})
afterAll(() => Promise.all([stage.close(), rm(folder, { recursive: true })]))

/** The attestor `all` trusts every version, and `latest` one. The first decides. */
async function writeProject(kms: string, config: object = {}) {
  const expression =
    'images.containers.all(image, verifyImageSignatures(image, [attestors.all]) > 0)'
  const attestors = [keyAttestor('all', { kms }), keyAttestor('latest', { kms })]
  const policy = {
    ...policyDocument({ attestors, validations: [{ expression }] }),
    metadata: { name: 'signed', annotations: { 'countersign.dev/all-key-versions': 'all' } },
  }
  const file = await writeAuditProject(folder, stage.registry.host, [JSON.stringify(policy)])
  await writeFile(file, JSON.stringify({ ...JSON.parse(await readFile(file, 'utf8')), ...config }))
  return file
}

const read = async (config?: object) =>
  (await readDeployment(await writeProject(KEY, config))).deployment
const pin = async (config?: object) =>
  pinKeys(await read(config), { kms: NO_KMS, cloud, now: () => NOW })

async function signedBy(...signers: KeySigner[]) {
  const image = await stage.image()
  await signImage(stage.target, image, signers, 'tag')
  return image
}

/** It has no login and no network, so only pinned keys can verify. */
const platform = {
  env: {},
  log: () => undefined,
  hash: nodeHash,
  maxBodyBytes: 0,
  now: () => cloud.now,
  fetch: () => Promise.reject(new TypeError('no network')),
}

/** The verdicts of `all` and `latest` on a new image. */
async function judge({ config, policies }: Deployment, signer: KeySigner) {
  const image = await signedBy(signer)
  const kms = kmsKeysFrom(config, platform, NO_KMS)
  const verdicts = policies[0]!.attestors.map((each) =>
    stage.verify(image, each as Attestor, { kms }),
  )
  return (await Promise.all(verdicts)).map(({ status }) => status).join(' ')
}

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

  test('identifies a key as the bundles of earlier releases do', async () => {
    cloud.rotate()
    const ids = new Set((await pin()).config.kms.pinned?.cloud?.map(({ key }) => key))
    expect([...ids]).toEqual(['Azure key release in shop.vault.azure.net'])
    expect(getPinnedKeyId({ service: 'google', name: 'projects/p/x', version: '2' })).toBe(
      'Google Cloud key projects/p/x',
    )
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
  test('keeps to one version and its padding while the key is rotated', async () => {
    cloud.rotate('RSA 2048', PSS)
    const key = await toSigningKey(await openCloudSigner(TARGET, cloud, never()))
    cloud.rotate()
    expect(await judge(await pin(), key)).toBe('verified rejected')
  })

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

test('audit counts an image for the newest version that has signed it', async ({
  onTestFinished,
}) => {
  const vault = await startVault()
  onTestFinished(() => vault.close())
  const key = await vault.createKey('release', 'ecdsa-p256')
  const [old, both, recent] = [await stage.image(), await stage.image(), await stage.image()]
  const sign = async (image: typeof old, layout: 'tag' | 'dsse') =>
    signImage(stage.target, image, [await vaultSigner({ ...vault, name: 'release' })], layout)
  await sign(old, 'tag')
  await sign(both, 'tag')
  await key.rotate()
  await key.rotate()
  await sign(both, 'dsse')
  await sign(recent, 'tag')
  const kms = { vault: { address: vault.url, tokenEnv: 'VAULT_TOKEN' } }
  const config = await writeProject('hashivault://release', { kms })
  const pods = [old, both, recent].map(({ reference, descriptor: { digest } }, at) =>
    runningPod(`web-${at}`, [[`${reference}@${digest}`, `${reference}@${digest}`]]),
  )
  const dump = path.join(folder, 'dump.json')
  await writeFile(
    dump,
    JSON.stringify({ apiVersion: 'v1', kind: 'List', items: [storedNamespace('shop'), ...pods] }),
  )
  const audit = (...args: string[]) =>
    countersign(['audit', '--config', config, '-f', dump, ...args], {
      env: { VAULT_TOKEN: vault.token },
    })
  const listVersions = async () => {
    const { code, out } = await audit('-o', 'json')
    const report: AuditReport = JSON.parse(out)
    return [code, ...(report.attestors[0]?.versions ?? [])]
  }
  const third = { version: '3', images: 2, alone: 2 }
  expect(await listVersions()).toEqual([0, third, { version: '1', images: 1, alone: 1 }])
  expect((await audit()).out).toMatch(/all +3 +3\n +version 3 +2 +2\n +version 1 +1 +1\n/)
  expect((await audit('-o', 'html')).out).toContain('all, version 1')
  key.minDecryptionVersion = 2
  expect(await listVersions()).toEqual([1, third])
})
