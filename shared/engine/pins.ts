import type { JsonPatchOperation } from '../admission/types.ts'
import { pinPatches } from '../image/pin.ts'
import type { ImagePlace } from '../image/types.ts'
import type { CompiledPolicy } from '../policy/types.ts'

/** A tag that gets its digest, or is evaluated as if it had. */
export interface Pin extends ImagePlace {
  /** The policy whose logins resolve the tag. */
  policy: CompiledPolicy
  /** False if the object keeps the tag, and is only evaluated as if it had the digest. */
  isWritten: boolean
  /**
   * True if no registry mirror may resolve the tag: a node may pull by it, or an exception compares
   * its digest with the origin's.
   */
  needsOrigin: boolean
  /** Set if the tag gets no other digest than one of these. It also stays if it cannot be resolved. */
  onlyTo?: readonly string[]
  /** A block names those digests. Otherwise an exception does. */
  isForBlock?: true
}

/** True if the pin's tag is resolved. That of a policy without `mutateDigest` takes the digest of another pin. */
export function isResolved({ policy, onlyTo }: Pin): boolean {
  return policy.mutateDigest || onlyTo !== undefined
}

/** True if the pin takes what its tag has been resolved to. */
export function takesDigest({ image, onlyTo }: Pin, digests: ReadonlyMap<string, string>): boolean {
  const digest = digests.get(image)
  return digest !== undefined && (onlyTo?.includes(digest) ?? true)
}

/** Makes the patches that give the pins their digests, also those that are not written. */
export function applyPins(
  pins: readonly Pin[],
  digests: ReadonlyMap<string, string>,
): JsonPatchOperation[] {
  // A digest that was resolved only to be compared is none that the object's Pods would get.
  const pinned = pins.filter((pin) => isResolved(pin) && takesDigest(pin, digests))
  const isLeft = ({ image }: Pin) =>
    pins.some((pin) => pin.onlyTo && pin.image === image) &&
    !pinned.some((pin) => pin.image === image)
  return pinPatches(
    pins.filter((pin) => (isResolved(pin) ? pinned.includes(pin) : !isLeft(pin))),
    digests,
  )
}

/** Makes the patches that write digests into the object. */
export function writePins(
  pins: readonly Pin[],
  digests: ReadonlyMap<string, string>,
): JsonPatchOperation[] {
  return applyPins(
    pins.filter(({ isWritten }) => isWritten),
    digests,
  )
}
