import { isBlocked } from '#shared/policy/analysis/signature-counts.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Mistake } from './mistake.ts'

/** Finds the attestors whose signature must be absent, which no seal can show under `onMissing: deny`. */
export function findBlockLists(policy: CompiledPolicy): Mistake[] {
  return policy.attestors.flatMap((attestor, index) => {
    if (!isBlocked(policy, attestor)) return []
    const message = `this block list also fails the images that attestor ${attestor.name} has not signed, because under outcomes.onMissing: deny only the seal counts, and it cannot show that a signature is absent: set outcomes.onMissing to verify`
    return { message, at: { path: ['attestors', index] } }
  })
}
