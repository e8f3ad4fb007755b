import { findCounts } from '#shared/policy/analysis/evidence.ts'
import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Mistake } from './mistake.ts'

/** Finds where a policy has to know that a signature is absent, which no seal can show under `onMissing: deny`. */
export function findNeededAbsences(policy: CompiledPolicy): Mistake[] {
  const blockLists = findBlockLists(policy)
  return blockLists.length > 0 ? blockLists : findExactCounts(policy)
}

/** Finds a call that counts several attestors, in a policy that may need the exact number. */
function findExactCounts(policy: CompiledPolicy): Mistake[] {
  if (policy.moreNeverHurts) return []
  const calls = policy.attestors.flatMap((attestor) => findCounts(policy, attestor))
  if (new Set(calls).size === calls.length) return []
  const message =
    'this policy fails an image that only some attestors of one list have signed, because it may need their exact number, and under outcomes.onMissing: deny the seal cannot show that a signature is absent'
  const fix =
    'set outcomes.onMissing to verify, or if one signature is enough, write each validation as `….all(image, verifyImageSignatures(…) > 0 && …)`'
  return [{ message, fix, at: { path: ['attestors'] } }]
}

/** Finds the attestors whose signature must be absent. */
function findBlockLists(policy: CompiledPolicy): Mistake[] {
  return policy.attestors.flatMap((attestor, index) => {
    if (!isBlocked(policy, attestor)) return []
    const message = `this block list also fails the images that attestor ${attestor.name} has not signed, because under outcomes.onMissing: deny only the seal counts, and it cannot show that a signature is absent: set outcomes.onMissing to verify`
    return { message, at: { path: ['attestors', index] } }
  })
}
