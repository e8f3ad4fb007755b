import type { CompiledPolicy } from '../types.ts'
import { findCalls } from './evidence.ts'
import { isBlocked } from './signature-counts.ts'

const known = new WeakMap<CompiledPolicy, boolean>()

/**
 * True for a cluster-wide image policy that verifies with an attestor which it does not block. This
 * reads the policy's text, and is for grouping and for messages. Whether a verification counts for
 * a default-deny policy is decided for each image, in `engine/required-signature.ts`.
 */
export function namesSigner(policy: CompiledPolicy): boolean {
  if (policy.kind !== 'ImageValidatingPolicy') return false
  const answer =
    known.get(policy) ??
    findCalls(policy).some(({ attestor }) => !isBlocked(policy, { name: attestor }))
  known.set(policy, answer)
  return answer
}
