import { type Faulted, nestFaults } from '../../../cel/fault.ts'
import { CelError } from '../../../cel/values.ts'
import { stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { CEL_MATCH_CONDITIONS_COST } from '../../../limits/cel.ts'
import { MAX_MATCH_CONDITIONS } from '../../../limits/webhook.ts'
import type { ServedResource } from '../catalog.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { ObjectField } from '../kinds/validation/field.ts'
import { qualifiedNameErrors } from '../kinds/validation/names.ts'
import type { InputObject } from '../source.ts'
import { aggregate, type FieldError } from '../status.ts'
import type { ExpressionTrace } from '../trace.ts'
import { createActivation, type ExpressionInput } from './activation.ts'
import { type AdmissionExpression, compileExpression, getAdmissionEnvironment } from './compile.ts'
import { createPlaceLookup, Evaluator } from './evaluate.ts'

export interface ConditionsVerdict extends Faulted {
  outcome: 'match' | 'no-match' | 'error'
  /** The name of the condition that is false, or the API server's error. */
  message: string
}

export interface CompiledConditions {
  /** Why the API server would not store them. */
  errors: FieldError[]
  expressions: readonly AdmissionExpression[]
  /** For a webhook. The request's objects are in the version of `matched`. */
  evaluate(
    matched: ServedResource,
    request: RequestAttributes,
    context: ChainContext,
  ): ConditionsVerdict & { expressions: ExpressionTrace[] }
  /** For a policy, whose evaluator goes on to its other expressions. */
  evaluateWith(evaluator: Evaluator, input: Omit<ExpressionInput, 'namespace'>): ConditionsVerdict
}

interface Options {
  minor: number
  /** `webhooks[0].matchConditions`. */
  path: string
  locate?: InputObject['locate']
  hasParams?: boolean
}

const MATCH: ConditionsVerdict = { outcome: 'match', message: '' }

export function compileConditions(
  conditions: readonly JsonObject[],
  options: Options,
): CompiledConditions {
  const names = conditions.map((condition) => stringAt(condition, 'name'))
  const list = new ObjectField([...conditions], options.path)
  const expressions = compileList(list, options)
  const places = createPlaceLookup(options.locate)
  const evaluateWith: CompiledConditions['evaluateWith'] = (evaluator, input) => {
    if (expressions.length === 0) return MATCH
    // Conditions see the converted kind, the resource of the request, and no Namespace.
    const matched = { ...input.matched, gvr: input.request.resource.gvr }
    const activation = createActivation({ ...input, matched, namespace: () => null }, true)
    const budget = { limit: CEL_MATCH_CONDITIONS_COST, spent: 0 }
    return getVerdict(names, evaluator.group(expressions, activation, budget))
  }
  return {
    errors: list.errors,
    expressions,
    evaluateWith,
    evaluate(matched, request, context) {
      const evaluator = new Evaluator(context, places)
      const verdict = evaluateWith(evaluator, { matched, request, params: null })
      return { ...verdict, expressions: evaluator.traces }
    },
  }
}

function compileList(
  list: ObjectField,
  { minor, hasParams = false }: Options,
): AdmissionExpression[] {
  list.atMost(MAX_MATCH_CONDITIONS)
  const target = { minor, environment: getAdmissionEnvironment(minor, 'check', hasParams) }
  const rules = { allowedTypes: ['bool'], trims: 'checked and quoted' } as const
  const seen = new Set<string>()
  return list.items.map((condition, index) => {
    const field = condition.at('expression')
    const expression = compileExpression(field, `matchConditions[${index}]`, target, rules)
    const name = condition.at('name').require()
    name?.satisfies(qualifiedNameErrors)
    name?.uniqueIn(seen)
    return expression
  })
}

/**
 * A false condition takes precedence over errors in the others, but not over an exhausted budget.
 */
function getVerdict(
  names: readonly string[],
  results: ReturnType<Evaluator['group']>,
): ConditionsVerdict {
  if (results instanceof CelError) return { outcome: 'error', message: results.message }
  const unmet = names.find((_, index) => results[index] === false)
  if (unmet !== undefined) return { outcome: 'no-match', message: unmet }
  const errors = results.filter((result) => result instanceof CelError)
  if (errors.length === 0) return MATCH
  const message = aggregate(errors.map((each) => each.message))
  return { outcome: 'error', message, fault: nestFaults(errors) }
}
