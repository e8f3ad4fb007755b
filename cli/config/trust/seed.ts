import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { type Bytes, fromBase64 } from '#shared/bytes.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { type JsonValue, parseJson } from '#shared/json.ts'
import { PUBLIC_GOOD } from './mirror.ts'

/** The target of a Sigstore TUF repository that holds its trusted root. */
export const TRUSTED_ROOT = 'trusted_root.json'

export interface Seed {
  /** The TUF root, which lists the keys that may sign the repository's metadata. */
  root: Bytes
  trustedRoot: Bytes
}

/**
 * The public-good snapshot shipped in `@sigstore/tuf`. It is as old as that package, which suffices
 * to verify earlier signatures and to start a refresh. Throws `TypeError` if the package's layout
 * has changed.
 */
export function loadPublicGoodSeed(): Seed {
  const file = createRequire(import.meta.url).resolve('@sigstore/tuf/seeds.json')
  const seeds = fieldAt(parseJson(readFileSync(file, 'utf8')), PUBLIC_GOOD)
  const root = bytesOf(fieldAt(seeds, 'root.json'))
  const trustedRoot = bytesOf(fieldAt(seeds, 'targets', TRUSTED_ROOT))
  if (root === undefined || trustedRoot === undefined) {
    throw new TypeError('@sigstore/tuf has no copy of the public-good instance')
  }
  return { root, trustedRoot }
}

const bytesOf = (value: JsonValue | undefined): Bytes | undefined =>
  typeof value === 'string' ? fromBase64(value) : undefined
