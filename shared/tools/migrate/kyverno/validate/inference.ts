import type { Origin } from '../../notes.ts'
import { not } from './cel/logic.ts'
import { countTypeTests } from './cel/shorten.ts'
import type { Verdict } from './checks.ts'
import { InferredType } from './inferred-types.ts'
import type { Scope } from './scope.ts'
import { Untranslatable } from './untranslatable.ts'
import type { Data } from './values.ts'

/** With fewer type tests than this, they read better inline than in a separate validation. */
const MIN_TYPE_TESTS = 3

/**
 * Translates a rule with the field types that follow from how it uses them, if that removes enough
 * type tests from its checks. The verdict then has `types`, a check that denies an object with
 * other types. For a custom kind,
 *
 *     foreach:
 *       - list: request.object.spec.hosts
 *         deny:
 *           conditions:
 *             all:
 *               - { key: "{{ contains(element, '*') }}", operator: Equals, value: true }
 *
 * gives two validations:
 *
 *     type(object.?spec.orValue({})) == map &&
 *     type(object.?spec.?hosts.orValue([])) == list &&
 *     object.?spec.?hosts.orValue([]).all(host, type(host) == string)
 *
 *     object.?spec.?hosts.orValue([]).all(host, !host.contains('*'))
 */
export function withInferredTypes(
  scope: Scope,
  at: Origin,
  translate: (scope: Scope, at: Origin) => Verdict,
): Verdict {
  const exact = translate(scope, at)
  // With autogen, a rule is about Pods, whose types are known.
  if (scope.pod !== scope.object) return exact
  const before = countInVerdict(exact)
  if (before < MIN_TYPE_TESTS) return exact
  const inferred = new InferredType()
  const verdict = infer(inferred, scope, (typed) => translate(typed, at.fork()))
  if (verdict === undefined) return exact
  if (before - countInVerdict(verdict) < MIN_TYPE_TESTS - 1) return exact
  const described = inferred.describe().join(', ')
  at.at('validate').report(
    'note',
    `no CustomResourceDefinition in the input describes these fields, so the policy denies an object in which they have types other than these: ${described}`,
  )
  const message = `A field has another type than the rule expects: ${described}.`
  return { ...verdict, types: { holds: inferred.check(scope.object), message } }
}

/**
 * Returns the verdict for the inferred types, or undefined if they make the rule untranslatable.
 */
function infer(inferred: InferredType, scope: Scope, translate: (scope: Scope) => Verdict) {
  try {
    let verdict: Verdict
    // Each pass can infer more: once a field is known to be a list, its items can be inferred.
    do {
      const object: Data = { ...scope.object, type: inferred.refine(scope.object.type) }
      verdict = translate({ ...scope, object, pod: object })
    } while (inferred.settle())
    return verdict
  } catch (error) {
    if (error instanceof Untranslatable) return undefined
    throw error
  }
}

function countInVerdict({ checks, hasError }: Verdict): number {
  const formulas = [not(hasError), ...checks.map(({ holds }) => holds)]
  return formulas.reduce((sum: number, formula) => sum + countTypeTests(formula), 0)
}
