import { withoutDigest } from '../image/pin.ts'
import { withDigest } from '../image/reference.ts'
import { TAG_CALL } from '../policy/host-functions.ts'
import { policyKey } from '../policy/types.ts'
import type { FactSet } from '../seal/facts.ts'
import type { Fact } from '../seal/types.ts'
import { type Pin, takesDigest } from './pins.ts'

/** The fact about a tag that stays as written, because its digest is not one that is named. */
const LEFT_TAG = 'leaveTag'

/** Makes a fact of each digest that is resolved and not written, so that validate asks no registry for it. */
export function toTagFacts(pins: readonly Pin[], digests: ReadonlyMap<string, string>): Fact[] {
  return pins.flatMap((pin): Fact[] => {
    const { image, policy, isWritten } = pin
    const digest = digests.get(image)
    const isTaken = takesDigest(pin, digests)
    if (digest === undefined || (isWritten && isTaken)) return []
    const about = { policy: policyKey(policy), policyHash: policy.hash, attestor: '', digest }
    return [{ ...about, function: isTaken ? TAG_CALL : LEFT_TAG, image: withDigest(image, digest) }]
  })
}

/** Reads the digests with which tags are evaluated, whichever webhook's policy resolved them. */
export function readSealedDigests(facts: FactSet): Map<string, string> {
  return readDigests(facts, TAG_CALL)
}

/** Reads the digests that mutate has only compared with those of an exception or a block. */
export function readLeftDigests(facts: FactSet): Map<string, string> {
  return readDigests(facts, LEFT_TAG)
}

function readDigests(facts: FactSet, name: string): Map<string, string> {
  const tags = facts.outcomes().facts.filter((fact) => fact.function === name)
  return new Map(tags.map(({ image, digest }) => [withoutDigest(image), digest]))
}
