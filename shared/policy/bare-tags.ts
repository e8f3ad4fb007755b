import { denies } from './decide.ts'
import type { CompiledPolicy } from './types.ts'

/** True if validate denies a Pod in which one of the policy's images has no digest. */
export function deniesBareTags(policy: CompiledPolicy): boolean {
  return policy.verifyDigest && denies(policy)
}
