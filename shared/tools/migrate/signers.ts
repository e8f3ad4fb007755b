import type { Origin } from './notes.ts'
import { failClosed } from './plan.ts'

/** The fields that are set, or undefined if none is. */
export function given(fields: Record<string, unknown>): Record<string, unknown> | undefined {
  const set = Object.entries(fields).filter(([, value]) => value !== undefined && value !== '')
  return set.length === 0 ? undefined : Object.fromEntries(set)
}

/** Each PEM block of a text, or the text itself if it has none. */
export function pemBlocks(text: string): string[] {
  // A damaged block stays one, and fails to load: without it, fewer keys would be enough.
  const blocks = `${text}\n`.split(/(?<=-----END [A-Z ]+-----)/).slice(0, -1)
  if (blocks.length === 0) return [text]
  return blocks.map((block) => `${block.slice(Math.max(0, block.indexOf('-----BEGIN ')))}\n`)
}

/**
 * `cosign.key` for PEM or for a reference to a key service. All three verifiers default to SHA-256,
 * where Countersign also tries the hash of the curve. A key in a cloud brings its own.
 */
export function toCosignKey(key: string, hash: string | undefined, origin: Origin): object {
  const named = hash || 'sha256'
  const hashAlgorithm = named === 'sha256' && /^(aws|azure|gcp)kms:/.test(key) ? undefined : named
  if (!/^[a-z0-9]+:\/\//.test(key)) return { data: key, hashAlgorithm }
  if (/^(hashivault|openbao):/.test(key))
    origin.report('note', 'this key needs kms.vault in the config')
  if (key.startsWith('azurekms:')) origin.report('note', 'this key needs kms.azure in the config')
  if (key.startsWith('gcpkms:')) origin.report('note', 'this key needs kms.google in the config')
  if (key.startsWith('awskms:') && !key.includes('arn:')) {
    origin.report('note', 'this key needs kms.region in the config')
  }
  return { kms: key, ...given({ hashAlgorithm }) }
}

/** Reads a public key from an entry of a Secret in the input. `entry` describes which. */
export function keyFromSecret(
  name: string,
  text: string | undefined,
  entry: string,
  at: Origin,
): string | false {
  if (!text?.includes('-----BEGIN PUBLIC KEY') || text.includes('PRIVATE')) {
    return failClosed(
      at,
      `the input lacks the Secret ${name} with the public key as ${entry}: add it`,
    )
  }
  at.report('note', `the key was copied from the Secret ${name}: change it here when you rotate it`)
  return text
}

/** True if an address is absent or that of Sigstore's public instance. */
export function isPublicSigstore(url: string | undefined): boolean {
  return !url || /^(https:\/\/)?(rekor|fulcio)\.sigstore\.dev\/?$/.test(url)
}

/** Trusting the public instance in its place would admit images that were signed there. */
export function privateSigstore(url: string | undefined): string {
  return `${url} is not Sigstore's public instance, and its keys are not in this file: write the attestor with trustedRoot or tuf.mirror`
}

/** Notation checks revocation, so a migrated policy does too, whatever the config says. */
export const STRICT_REVOCATION = { 'countersign.dev/notary-revocation': 'strict' }
