import { and, not, or } from './cel/logic.ts'
import { Names } from './cel/names.ts'
import { simplify } from './cel/shorten.ts'
import { deletesPods } from './default-filters.ts'
import type { Requests, Scope } from './scope.ts'
import {
  createRuleScope,
  type Source,
  translateFilters,
  translateForAnyTypes,
  translatePreconditions,
} from './source.ts'
import { OPERATIONS, type Operation, type Target } from './targets.ts'
import { Untranslatable } from './untranslatable.ts'

/**
 * Finds the targets and operations for which the rule can fail. Other requests need not be sent to
 * the webhook.
 */
export function findRequests(source: Source, all: readonly Target[]): Requests {
  const version = source.parent.settings.kyvernoVersion
  const scopeOf = (targets: readonly Target[], operation: Operation) =>
    createRuleScope(source, { targets, operations: [operation], version }, new Names(new Map()))
  const matched = keepOperations(all, (operation, target) => {
    const { match, exclude } = translateFilters(source, scopeOf([target], operation))
    return and(match, exclude) !== false
  })
  const operations = OPERATIONS.filter((operation) => {
    const targets = matched.filter((each) => each.operations.includes(operation))
    return targets.length > 0 && canFail(source, scopeOf(targets, operation))
  })
  const targets = keepOperations(matched, (operation) => operations.includes(operation))
  if (targets.length > 0) return { targets, operations, version }
  throw new Untranslatable(
    'found no request for which this rule fails: check its kinds and its conditions',
  )
}

/**
 * Splits the deletion of Pods off into a separate policy. It needs a match condition, and so a
 * separate webhook, which the creation of a Pod should not have to call. `suffix` is appended to
 * each policy's name.
 */
export function splitOffDeletions(all: Requests): { requests: Requests; suffix: string }[] {
  const { targets, operations } = all
  const isWhole =
    !deletesPods(targets) || operations.length === 1 || targets.some(({ kind }) => kind === '*')
  if (isWhole) return [{ requests: all, suffix: '' }]
  return ['', '-delete'].map((suffix) => {
    const isKept = (operation: Operation) => (operation === 'DELETE') === (suffix !== '')
    const part = { targets: keepOperations(targets, isKept), operations: operations.filter(isKept) }
    return { requests: { ...all, ...part }, suffix }
  })
}

function keepOperations(
  targets: readonly Target[],
  isKept: (operation: Operation, target: Target) => boolean,
): Target[] {
  return targets
    .map((target) => ({
      ...target,
      operations: target.operations.filter((each) => isKept(each, target)),
    }))
    .filter(({ operations }) => operations.length > 0)
}

function canFail(source: Source, scope: Scope): boolean {
  const { isTrue, isDecided } = translatePreconditions(source, scope)
  if (isDecided !== true && !source.ignoresErrors) return true
  if (isTrue === false) return false
  if (source.rule.validate.cel) return true
  const { checks, hasError } = translateForAnyTypes(source, scope)
  const fails = or(...checks.map(({ holds }) => not(holds)), !source.ignoresErrors && hasError)
  return simplify(and(isTrue, fails)) !== false
}
