import type { JsonObject } from '../../../json.ts'
import { CEL_POLICY_COST } from '../../../limits/cel.ts'
import type { ServedKind } from '../../apiserver/catalog.ts'
import type { ChainContext } from '../../apiserver/context.ts'
import { createActivation, type ExpressionInput } from '../../apiserver/expressions/activation.ts'
import { createAuthorizerHost } from '../../apiserver/expressions/authorizer.ts'
import { type AdmissionExpression, getPlanner } from '../../apiserver/expressions/compile.ts'
import type { PolicyPrograms } from '../../apiserver/policies/compile.ts'
import { Branches } from '../branches.ts'
import type { FailingField } from '../report.ts'
import { rankDemands } from './demands.ts'
import { FieldEvaluator, type FieldEvaluatorInput, type FieldEvaluatorSetup } from './evaluator.ts'
import { explain } from './explain.ts'
import { isHarmless, withFix } from './fixes.ts'
import { computeFootprint, type Footprint } from './footprint.ts'
import { lacksKey } from './predicates.ts'
import { type PolicyExpression, PolicyTerms, READS, type Term } from './terms.ts'

/** The most fields in one finding: enough for every container of a large Pod. */
export const MAX_FAILING_FIELDS = 50

/** How many explanations are cached per validation. Most manifests fail in the same way. */
const MAX_CACHED_ATTRIBUTIONS = 256

/** The most characters in the cache key of an explanation: ten long image references. */
const MAX_FOOTPRINT_TEXT = 2048

/** The most values in the cache key of an explanation: a dozen for each of ten containers. */
const MAX_FOOTPRINT_MARKS = 128

interface FailedValidation {
  programs: PolicyPrograms
  /** The index of the validation that is false or an error. */
  index: number
  input: ExpressionInput
  /** Answers `authorizer`. Without it, the explanation ends at the first authorization check. */
  context?: ChainContext
}

/** The state that is computed once for a validation, when it first fails. */
interface AttributionPlan {
  setup: FieldEvaluatorSetup
  term: Term
  footprint: Footprint | undefined
  answers: Answers
  remembered: number
}

/** Explanations by kind, by parameter object, and then by what the validation reads of the object. */
class Answers extends Branches<unknown, Answers> {
  fields: readonly FailingField[] | undefined
}

/** What all validations of one policy share. */
export interface AttributedPolicy extends FieldEvaluatorSetup {
  terms: PolicyTerms
}

/** An object that fails a validation. */
export interface FailedObject extends FieldEvaluatorInput {
  object: JsonObject
  kind: ServedKind
}

const policies = new WeakMap<PolicyPrograms, AttributedPolicy>()
const plans = new WeakMap<PolicyExpression, AttributionPlan>()

export function createAttributedPolicy(
  variables: ReadonlyMap<string, Pick<AdmissionExpression, 'program'>>,
  plan: FieldEvaluatorSetup['plan'],
): AttributedPolicy {
  const named = [...variables].map(([name, { program }]) => ({ name, program }))
  return { plan, variables: named, explain, terms: new PolicyTerms(variables) }
}

/** `attributeFailure` for a ValidatingAdmissionPolicy. */
export function findFailingFields({
  programs,
  index,
  input,
  context,
}: FailedValidation): FailingField[] {
  const { request, matched, params } = input
  const validation = programs.validations[index]
  if (validation === undefined || request.object === null) return []
  const policy =
    policies.get(programs) ?? createAttributedPolicy(programs.variables, getPlanner(programs.minor))
  policies.set(programs, policy)
  const { object } = request
  return attributeFailure(policy, validation, (reads) => {
    const host = context && reads & READS.authorizer ? createAuthorizerHost(context) : undefined
    return {
      object,
      kind: matched.kind,
      params,
      host,
      // A single authorization check costs more than the usual budget.
      costLimit: host && CEL_POLICY_COST,
      createActivation: (each) =>
        createActivation({ ...input, request: { ...request, object: each } }, host !== undefined),
    }
  })
}

/**
 * The fields of an object that make a validation fail, most relevant first. If all of them have a
 * fix, the validation holds once those are applied. `getObject` gets the validation's `READS`.
 */
export function attributeFailure(
  policy: AttributedPolicy,
  validation: PolicyExpression,
  getObject: (reads: number) => FailedObject,
): FailingField[] {
  try {
    const plan = plans.get(validation) ?? createPlan(policy, validation)
    return plan ? rememberedFields(plan, getObject(plan.term.reads)).slice() : []
  } catch (thrown) {
    // Variables can nest deeper than the stack. The finding stands without its fields.
    if (thrown instanceof RangeError) return []
    throw thrown
  }
}

function createPlan(
  setup: AttributedPolicy,
  validation: PolicyExpression,
): AttributionPlan | undefined {
  const term = setup.terms.of(validation)
  if (term === undefined) return undefined
  const plan = {
    setup,
    term,
    footprint: computeFootprint(term),
    answers: new Answers(),
    remembered: 0,
  }
  plans.set(validation, plan)
  return plan
}

/** Objects that look the same to a validation share one explanation. */
function rememberedFields(plan: AttributionPlan, failed: FailedObject): readonly FailingField[] {
  const { object, kind, params } = failed
  const marks: unknown[] = [kind, plan.term.reads & READS.params && params]
  plan.footprint?.addMarks(object, marks)
  if (plan.footprint === undefined || !isSmall(marks)) return getFields(plan, failed)
  if (plan.remembered === MAX_CACHED_ATTRIBUTIONS) {
    plan.answers = new Answers()
    plan.remembered = 0
  }
  let at = plan.answers
  for (const mark of marks) at = at.get(mark) ?? at.set(mark, new Answers())
  if (at.fields === undefined) plan.remembered++
  at.fields ??= getFields(plan, failed)
  return at.fields
}

function isSmall(marks: readonly unknown[]): boolean {
  let chars = 0
  for (const mark of marks) chars += typeof mark === 'string' ? mark.length : 0
  return marks.length <= MAX_FOOTPRINT_MARKS && chars <= MAX_FOOTPRINT_TEXT
}

function getFields({ setup, term }: AttributionPlan, failed: FailedObject): FailingField[] {
  const { object, kind } = failed
  const evaluator = new FieldEvaluator(setup, failed, object)
  const demands = rankDemands(evaluator.explain(term, true)?.demands ?? [])
  // If a key is missing, say in the params, a field that is set may be right as it is.
  const overwrites = demands.some(({ field, fix }) => fix && field.value !== undefined)
  const isSure = !(overwrites && lacksKey(evaluator.evaluate(term))) && !evaluator.isExhausted
  const fields: FailingField[] = []
  let fixed = object
  for (const { field, fix } of demands) {
    const { path, value } = field
    // A truncated list must not suggest that its fixes are sufficient.
    const isCut = fields.length === MAX_FAILING_FIELDS - 1 && demands.length > MAX_FAILING_FIELDS
    const isOffered = fix && isSure && !isCut && isHarmless(object, path, value, fix)
    const next = isOffered && withFix(kind, fixed, path, fix)
    fields.push(next ? { path, fix } : { path })
    fixed = next || fixed
    if (isCut) break
  }
  if (fixed === object) return fields
  const after = new FieldEvaluator(setup, failed, fixed)
  return doFixesWork(after, term, fields) ? fields : fields.map(({ path }) => ({ path }))
}

/** True if the validation now holds, or fails only over fields that were not fixed. */
function doFixesWork(after: FieldEvaluator, term: Term, fields: readonly FailingField[]): boolean {
  if (fields.every(({ fix }) => fix)) return after.evaluate(term) === true
  const left = after.explain(term, true)?.demands ?? []
  const fixed = fields
    .filter(({ fix }) => fix)
    .map(({ path }) => path.reduce((field, step) => field.at(step), after.root))
  return !after.isExhausted && !left.some(({ field }) => fixed.includes(field))
}
