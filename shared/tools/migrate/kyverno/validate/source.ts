import type { Origin } from '../../notes.ts'
import type { SourceSelector } from '../../terms.ts'
import type { Parent } from '../policy.ts'
import { branch, not } from './cel/logic.ts'
import type { Names } from './cel/names.ts'
import { toVerdict, translateDeny, translatePatterns, type Verdict } from './checks.ts'
import { type Outcome, translateConditions } from './conditions.ts'
import { translateForeach } from './foreach.ts'
import { withInferredTypes } from './inference.ts'
import { translateMatch } from './match.ts'
import { translatePodSecurity } from './pod-security.ts'
import { createScope, hasMetadata, isOperation, type Requests, type Scope } from './scope.ts'
import type { ValidateRule } from './shapes.ts'
import { throwUntranslatable } from './untranslatable.ts'
import type { Use } from './values.ts'
import { withContext } from './variables.ts'

/** A validate rule, with the settings of its policy that the translation needs. */
export interface Source {
  rule: ValidateRule
  parent: Parent
  at: Origin
  hoisted: SourceSelector | undefined
  /** `failurePolicy: Ignore`, with which Kyverno admits where a rule ends in an error. */
  ignoresErrors: boolean
}

export function createRuleScope({ rule }: Source, requests: Requests, names: Names): Scope {
  return withContext(createScope(requests, names), rule.context)
}

/** Returns two formulas: that the request fits `match`, and that it does not fit `exclude`. */
export function translateFilters({ rule, at, hoisted }: Source, scope: Scope) {
  const match = translateMatch(rule.match, scope, at.at('match'), { hoisted })
  const isExcluded = match && translateMatch(rule.exclude ?? {}, scope, at.at('exclude'))
  return { match, exclude: not(isExcluded) }
}

export function translatePreconditions({ rule, at }: Source, scope: Scope): Outcome {
  return translateConditions(rule.preconditions, scope, at.at('preconditions'))
}

/** Translates a rule's checks, and infers the types of fields without a schema where that helps. */
export function translateVerdict(source: Source, scope: Scope): Verdict {
  return withInferredTypes(scope, source.at, (typed, at) =>
    translateForAnyTypes({ ...source, at }, typed),
  )
}

/** Infers no types. A `cel` rule has no checks here, since its expressions are copied. */
export function translateForAnyTypes(source: Source, given: Scope): Verdict {
  const { validate } = source.rule
  const at = source.at.at('validate')
  const scope = { ...given, errorsDeny: !source.ignoresErrors }
  for (const field of ['assert', 'manifests'] as const) {
    if (Object.keys(validate[field] ?? {}).length > 0)
      throwUntranslatable(`validate.${field}`, at.at(field))
  }
  if (validate.podSecurity)
    return translatePodSecurity(validate.podSecurity, scope, at.at('podSecurity'))
  if (validate.cel) return toVerdict([])
  if (validate.deny) return translateDeny(validate.deny, scope, at.at('deny'))
  if (validate.pattern === undefined && validate.anyPattern === undefined)
    return translateForeach(validate.foreach ?? [], scope, at)
  if (!hasMetadata(scope)) throwUntranslatable('a pattern for this subresource', at)
  const applyToSubject = (admits: Use) =>
    branch(isOperation(scope, 'DELETE'), true, () => admits(scope.pod))
  return translatePatterns(validate, applyToSubject, scope, at)
}
