import seeds from '@sigstore/tuf/seeds.json' with { type: 'json' }
import { type Bytes, fromBase64, utf8 } from '#shared/bytes.ts'
import { fieldAt } from '#shared/json/fields.ts'
import type { JsonValue } from '#shared/json.ts'
import { PUBLIC_GOOD } from './mirror.ts'
import newestRoot from './newest-root.json' with { type: 'json' }

/** The target of a Sigstore TUF repository that holds its trusted root. */
export const TRUSTED_ROOT = 'trusted_root.json'

export interface Seed {
  /** The TUF root that a refresh starts from. It lists the keys that may sign the metadata. */
  root: Bytes
  /**
   * The newest TUF root that was published with this trusted root, which tells its age. It is from
   * `@sigstore/tuf` 5.0.2, which has the same trusted root but needs Node 22.
   */
  newestRoot: Bytes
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
  return { root, newestRoot: utf8(`${JSON.stringify(newestRoot, null, 2)}\n`), trustedRoot }
}

const bytesOf = (value: JsonValue | undefined): Bytes | undefined =>
  typeof value === 'string' ? fromBase64(value) : undefined
