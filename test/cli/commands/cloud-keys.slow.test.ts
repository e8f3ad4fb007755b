import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { toSigningKey } from '#cli/commands/sign/key.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { openCloudSigner } from '#cli/signing/cloud.ts'
import { getPinnedKeyId } from '#shared/signature/keys/kms-reference.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import { countersign } from '#test/cli/harness.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { startVault } from '#test/fakes/vault/server.ts'
import { vaultSigner } from '#test/fakes/vault/signer.ts'
import { never } from '#test/shared/signature/setup.ts'
import {
  cloud,
  folder,
  judge,
  PSS,
  pin,
  stage,
  TARGET,
  useCloudKeys,
  writeProject,
} from './cloud-keys-setup.ts'

useHeldTimers()

useCloudKeys()

describe('--pin-keys', () => {
  test('identifies a key as the bundles of earlier releases do', async () => {
    cloud.rotate()
    const ids = new Set((await pin()).config.kms.pinned?.cloud?.map(({ key }) => key))
    expect([...ids]).toEqual(['Azure key release in shop.vault.azure.net'])
    expect(getPinnedKeyId({ service: 'google', name: 'projects/p/x', version: '2' })).toBe(
      'Google Cloud key projects/p/x',
    )
  })
})

describe('signing', () => {
  test('keeps to one version and its padding while the key is rotated', async () => {
    cloud.rotate('RSA 2048', PSS)
    const key = await toSigningKey(await openCloudSigner(TARGET, cloud, never()))
    cloud.rotate()
    expect(await judge(await pin(), key)).toBe('verified rejected')
  })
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
