import type { Certificate } from './certificate.ts'
import { checkNameConstraints, readNameConstraints } from './name-constraints.ts'
import { checkPolicies } from './policies.ts'
import { type Failure, UnreadableExtension } from './support.ts'

/**
 * Checks the name constraints and certificate policies of a chain, which has its leaf first and its
 * trust anchor last. They apply whether or not they are critical. Returns undefined if all are met.
 */
export function checkConstraints(chain: readonly Certificate[]): Failure | undefined {
  const failures = [checkNameConstraints, checkPolicies].map((check): Failure | undefined => {
    try {
      return check(chain)
    } catch (thrown) {
      if (!(thrown instanceof UnreadableExtension)) throw thrown
      return { status: 'unsupported', reason: thrown.message }
    }
  })
  return failures.find((each) => each?.status === 'refused') ?? failures.find(Boolean)
}

/** Why no chain through this CA can be evaluated, if its name constraints are malformed. */
export function whyUnreadableConstraints(authority: Certificate): string | undefined {
  try {
    if (authority.basicConstraints?.ca === true) readNameConstraints(authority)
    return undefined
  } catch (thrown) {
    if (!(thrown instanceof UnreadableExtension)) throw thrown
    return thrown.message
  }
}
