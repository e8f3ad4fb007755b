import { withoutDigest } from '../image/pin.ts'
import { withDigest } from '../image/reference.ts'
import { TAG_CALL } from '../policy/host-functions.ts'
import { type CompiledPolicy, policyKey } from '../policy/types.ts'
import type { FactSet } from '../seal/facts.ts'
import type { Fact } from '../seal/types.ts'

/**
 * Makes a fact of the digest of each of these tags, so that validate verifies the same digest
 * without asking the registry.
 */
export function toTagFacts(
  tags: readonly { image: string; policy: CompiledPolicy }[],
  digests: ReadonlyMap<string, string>,
): Fact[] {
  return tags.flatMap(({ image, policy }): Fact[] => {
    const digest = digests.get(image)
    if (digest === undefined) return []
    const about = { policy: policyKey(policy), policyHash: policy.hash, attestor: '' }
    return [{ ...about, function: TAG_CALL, image: withDigest(image, digest), digest }]
  })
}

/** Reads the digests that a seal gives for tags, whichever webhook's policy resolved them. */
export function readSealedDigests(
  facts: FactSet,
  isWanted = (_: Fact) => true,
): Map<string, string> {
  const tags = facts.outcomes().facts.filter((fact) => fact.function === TAG_CALL && isWanted(fact))
  return new Map(tags.map(({ image, digest }) => [withoutDigest(image), digest]))
}
