import type { PinnedKeys } from '#functions/deployment/config.ts'
import { fromBase64 } from '#shared/bytes.ts'
import type { KmsKey, KmsPort } from '#shared/ports.ts'

/** A KmsPort that serves pinned public keys and delegates everything else, such as sealing. */
export function pinnedKms(kms: KmsPort, pinned: PinnedKeys | undefined): KmsPort {
  if (pinned === undefined) return kms
  const known = new Map(pinned.keys.map((key) => [placeOf(key), key]))
  return {
    async getPublicKey(key, signal) {
      const found = known.get(placeOf(key))
      const spki = found && fromBase64(found.spki)
      return found && spki ? { ...found, spki } : kms.getPublicKey(key, signal)
    },
    verify: (...call) => kms.verify(...call),
    generateMac: (...call) => kms.generateMac(...call),
  }
}

/** Identifies a key across regions and endpoints. */
export function placeOf({ keyId, region, endpoint = '' }: KmsKey): string {
  return JSON.stringify([keyId, region, endpoint])
}
