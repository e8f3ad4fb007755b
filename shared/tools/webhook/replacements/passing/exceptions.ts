import { type CompiledException, type CompiledPolicy, policyId } from '../../../../policy/types.ts'
import { hasComplexException } from './causes.ts'
import type { Place } from './fields.ts'
import { guardCondition, type Outcomes, Unguarded } from './guarded.ts'
import { and, FALSE, not, or, TRUE } from './text.ts'

/**
 * Puts a policy's exceptions before the CEL that says whether it passes. That CEL then decides only
 * where the functions evaluate the policy too. Throws `NotCopied`.
 */
export function addExceptions(passes: string, form: CompiledPolicy, mayDelete: boolean): string {
  const copies = form.exceptions.map((exception) => {
    const { isTrue, isFalse } = copyConditions(exception, form, mayDelete)
    const { isValid, hasEnded } = compareTime(exception)
    const skipsPolicy = exception.images === undefined && exception.allowedValues === undefined
    return {
      exempts: skipsPolicy ? and(isValid, isTrue) : FALSE,
      // An exception that names images or values changes nothing here, unless its error denies.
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
  const copy = (view: Place['view']): Outcomes => {
    const each = matchConditions.map((c) => guardCondition(c.expression, { view, mayDelete }))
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

/** Only a creation has a clock: the timestamp that the API server sets, in whole seconds. */
function compareTime({ expiresAt }: CompiledException): { isValid: string; hasEnded: string } {
  if (expiresAt === undefined) return { isValid: TRUE, hasEnded: FALSE }
  const compare = (operator: string) =>
    `(request.operation == 'CREATE' && int(timestamp(object.metadata.creationTimestamp)) ${operator} ${Math.floor(expiresAt / 1000)})`
  return { isValid: compare('<'), hasEnded: compare('>') }
}

/** What a list assumes of each exception, so that a refresh ends the list once one is deleted. */
export function describeExceptions(policy: CompiledPolicy): string[] {
  return policy.exceptions.map(({ matchConditions, images, allowedValues, expiresAt }) => {
    const conditions = matchConditions.map(({ expression }) => expression.source)
    return JSON.stringify([policyId(policy), conditions, images, allowedValues, expiresAt])
  })
}
