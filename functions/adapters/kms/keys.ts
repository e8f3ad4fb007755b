import { fromBase64 } from '#shared/bytes.ts'
import type { Config, PinnedKeys } from '#shared/deployment/config.ts'
import type { KmsKey, KmsPort } from '#shared/ports.ts'
import { createKmsKeys, type KmsKeys } from '#shared/signature/keys/kms.ts'
import { createLazyVault, type Platform } from '../ports.ts'
import { createCloudKeys } from './cloud.ts'
import { createPinnedCloudKeys } from './pinned-cloud.ts'

/**
 * Access to keys in every key service. Throws `CONFIG_INVALID` for bad settings.
 */
export function kmsKeysFrom({ kms }: Config, platform: Platform, port: KmsPort): KmsKeys {
  const { now = Date.now, sharesQuestions } = platform
  const vaultPort = kms.vault && createLazyVault(platform, platform.vaultLogin ?? kms.vault)
  const live = createCloudKeys(kms, platform)
  // A policy bundle may bring pinned keys, which must not answer in place of a remote verification.
  const pinned = kms.verifyRemotely ? undefined : kms.pinned?.cloud
  const cloudPort = pinned ? createPinnedCloudKeys(live, pinned, now) : live
  return createKmsKeys({
    port,
    cloudPort,
    now,
    sharesQuestions,
    ...kms,
    ...(vaultPort && { vaultPort }),
  })
}

/** A KmsPort that serves pinned public keys and delegates everything else, such as sealing. */
export function createPinnedKms(kms: KmsPort, pinned: PinnedKeys | undefined): KmsPort {
  if (pinned === undefined) return kms
  const known = new Map(pinned.keys.map((key) => [getPlace(key), key]))
  return {
    async getPublicKey(key, signal) {
      const found = known.get(getPlace(key))
      const spki = found && fromBase64(found.spki)
      return found && spki ? { ...found, spki } : kms.getPublicKey(key, signal)
    },
    verify: (...call) => kms.verify(...call),
    generateMac: (...call) => kms.generateMac(...call),
  }
}

/** Identifies a key across regions and endpoints. */
export function getPlace({ keyId, region, endpoint = '' }: KmsKey): string {
  return JSON.stringify([keyId, region, endpoint])
}
