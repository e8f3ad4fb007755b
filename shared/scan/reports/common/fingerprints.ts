import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, utf8 } from '../../../bytes.ts'
import type { ScannedObject } from '../../report.ts'

/** Creates identifiers that stay the same when lines move. Duplicates are numbered in order. */
export class Fingerprints {
  readonly #seen = new Map<string, number>()

  of({ place, kind, namespace, name }: ScannedObject, ...more: unknown[]): string {
    const identity = JSON.stringify([place.file, kind, namespace, name, ...more])
    const hash = toHex(sha256(utf8(identity)).subarray(0, 16))
    const count = (this.#seen.get(hash) ?? 0) + 1
    this.#seen.set(hash, count)
    return count === 1 ? hash : `${hash}-${count}`
  }
}
