import seeds from '@sigstore/tuf/seeds.json' with { type: 'json' }
import { type Bytes, fromBase64 } from '#shared/bytes.ts'
import { fieldAt } from '#shared/json/fields.ts'
import type { JsonValue } from '#shared/json.ts'
import { PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'

/** The target of a Sigstore TUF repository that holds its trusted root. */
export const TRUSTED_ROOT = 'trusted_root.json'

/**
 * SHA-256 of version 14 of the TUF root, which the package had up to 0.9.0. The packaged root
 * follows from it, so a policy that names it still loads.
 */
export const EARLIER_ROOT_HASH = 'c8c41ec13f06ccabf5b48541ee2550098b4c7b5349e1d180390c29a7d5c2642c'

export interface Seed {
  /** The TUF root that a refresh starts from. It lists the keys that may sign the metadata. */
  root: Bytes
  trustedRoot: Bytes
}

/**
 * The public-good snapshot shipped in `@sigstore/tuf`, which suffices to verify earlier signatures
 * and to start a refresh. Throws `TypeError` if the package's layout has changed.
 */
export function loadPublicGoodSeed(): Seed {
  const root = bytesOf(fieldAt(seeds, PUBLIC_GOOD, 'root.json'))
  const trustedRoot = bytesOf(fieldAt(seeds, PUBLIC_GOOD, 'targets', TRUSTED_ROOT))
  if (root === undefined || trustedRoot === undefined) {
    throw new TypeError('@sigstore/tuf has no copy of the public-good instance')
  }
  return { root, trustedRoot }
}

const bytesOf = (value: JsonValue | undefined): Bytes | undefined =>
  typeof value === 'string' ? fromBase64(value) : undefined
