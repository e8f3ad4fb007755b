import { toHex, utf8 } from '../bytes.ts'
import type { HashPort } from '../ports.ts'
import type { Config, PinnedKeys } from './config.ts'

/** The hashes are sent in a warning, and the API server drops warnings past 4,096 characters. */
const MAX_HASHES = 60
const TOO_MANY = 'many'

/** Returns `PLACE.VALUE` for each key version: hashes of its location and of its public key. */
function listHashes({ keys, cloud = [] }: PinnedKeys, hash: HashPort): string[] {
  const hashOf = (value: unknown, chars: number) =>
    toHex(hash.sha256(utf8(JSON.stringify(value)))).slice(0, chars)
  const pairs = [
    ...keys.map(({ keyId, region, endpoint = '', spki }) => [[keyId, region, endpoint], spki]),
    ...cloud.map(({ key, spki }) => [[key], spki]),
    ...cloud.filter(({ isLatest }) => isLatest).map(({ key, spki }) => [[key, 'latest'], spki]),
  ]
  return pairs.map(([place, spki]) => `${hashOf(place, 6)}.${hashOf(spki, 10)}`).sort()
}

/** The pinned keys that a deployment verifies with, as functions report them. Undefined if it has none. */
export function describePinnedKeys({ kms }: Config, hash: HashPort): string | undefined {
  const hashes = kms.pinned && !kms.verifyRemotely ? listHashes(kms.pinned, hash) : []
  return hashes.length > MAX_HASHES ? TOO_MANY : hashes.join(',') || undefined
}

/**
 * True if, for each key in `live`, the functions that sent `reported` have either pinned the same
 * public key, or have not pinned that key and so fetch it from the key service.
 */
export function agreesWithPinned(reported: string, live: PinnedKeys, hash: HashPort): boolean {
  if (reported === TOO_MANY) return false
  const pinned = reported.split(',')
  const places = new Set(pinned.map(getPlace))
  return listHashes(live, hash).every(
    (each) => pinned.includes(each) || !places.has(getPlace(each)),
  )
}

function getPlace(each: string): string {
  return each.slice(0, each.indexOf('.'))
}
