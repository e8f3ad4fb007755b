import { type CompiledException, type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import { describeOwnedRequests, findDifferences } from '../../differences/find.ts'
import { dependsOnVersion, hasComplexException } from './causes.ts'
import type { Place } from './fields.ts'
import { guardCondition, type Outcomes, Unguarded } from './guarded.ts'
import { and, FALSE, not, or, TRUE } from './text.ts'

/**
 * Adds a policy's exceptions to `passes`, the CEL that is true if the policy passes. `passes` then
 * counts only for requests for which the functions would evaluate the policy too. Throws
 * `NotCopied`.
 */
export function addExceptions(passes: string, form: CompiledPolicy, mayDelete: boolean): string {
  const copies = form.exceptions.map((exception) => {
    const { isTrue, isFalse } = copyConditions(exception, form, mayDelete)
    const { isValid, hasEnded } = compareTime(exception)
    const skipsPolicy = exception.images === undefined && exception.allowedValues === undefined
    return {
      exempts: skipsPolicy ? and(isValid, isTrue) : FALSE,
      // This is true if the policy is certainly evaluated despite the exception. An exception for
      // images or values never skips the policy, so it matters only if it ends in an error.
      isClear: or(hasEnded, isFalse, skipsPolicy ? FALSE : isTrue),
    }
  })
  return or(
    ...copies.map(({ exempts }) => exempts),
    and(...copies.map(({ isClear }) => isClear), passes),
  )
}

function copyConditions(
  { name, matchConditions }: CompiledException,
  { autogen }: CompiledPolicy,
  mayDelete: boolean,
): Outcomes {
  const requests = describeOwnedRequests()
  const conditions = matchConditions.map(({ expression }) => {
    const differences = findDifferences(expression.ast, requests)
    // The guarded form leaves out an `orValue` on a value that is not optional.
    const lasting = differences.find(({ kind }) => kind !== 'equality' && kind !== 'optional')
    if (lasting) throw dependsOnVersion(lasting, `the exception ${name}`)
    return { expression, failing: differences.map(({ node }) => node.id) }
  })
  const copy = (view: Place['view']): Outcomes => {
    const each = conditions.map((c) => guardCondition(c.expression, { view, mayDelete }, c.failing))
    return {
      isTrue: and(...each.map(({ isTrue }) => isTrue)),
      isFalse: or(...each.map(({ isFalse }) => isFalse)),
    }
  }
  try {
    if (autogen === undefined) return copy('written')
    // On a template, the functions ignore an exception that ends in an error.
    const isTrue = or(copy('spec').isTrue, copy('pod').isTrue)
    return { isTrue, isFalse: not(isTrue) }
  } catch (thrown) {
    throw thrown instanceof Unguarded ? hasComplexException(name) : thrown
  }
}

/**
 * Returns CEL that compares an exception's expiry with the current time. A match condition knows
 * the time only from a new object's `creationTimestamp`, in whole seconds. So both tests are false
 * for other requests.
 */
function compareTime({ expiresAt }: CompiledException): { isValid: string; hasEnded: string } {
  if (expiresAt === undefined) return { isValid: TRUE, hasEnded: FALSE }
  const compare = (operator: string) =>
    `(request.operation == 'CREATE' && int(timestamp(object.metadata.creationTimestamp)) ${operator} ${Math.floor(expiresAt / 1000)})`
  return { isValid: compare('<'), hasEnded: compare('>') }
}

/**
 * Serializes each exception as an assumption for `hashList`. Once an exception is deleted, a
 * refresh then removes the entry of the webhooks that still apply it.
 */
export function describeExceptions(policy: CompiledPolicy): string[] {
  return policy.exceptions.map(({ matchConditions, images, allowedValues, expiresAt }) => {
    const conditions = matchConditions.map(({ expression }) => expression.source)
    return JSON.stringify([policyId(policy), conditions, images, allowedValues, expiresAt])
  })
}
