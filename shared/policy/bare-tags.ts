import type { CompiledPolicy } from './types.ts'

/** True if validate denies a Pod in which one of the policy's images has no digest. */
export function deniesBareTags({ verifyDigest, validationActions }: CompiledPolicy): boolean {
  return verifyDigest && validationActions.includes('Deny')
}
