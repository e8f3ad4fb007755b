import { withPlainWords } from '../../../cel/fault.ts'
import type { JsonObject } from '../../../json.ts'
import type { RequestAttributes } from '../../apiserver/context.ts'
import type { ExpressionInput } from '../../apiserver/expressions/activation.ts'
import { Evaluator } from '../../apiserver/expressions/evaluate.ts'
import { NAMESPACES } from '../../apiserver/match.ts'
import type { PolicyPrograms } from '../../apiserver/policies/compile.ts'
import { namespaceSupplier } from '../../apiserver/policies/namespace.ts'
import { type PolicyInvocation, underFailurePolicy } from '../../apiserver/policies/select.ts'
import {
  isCounted,
  isDenying,
  type PolicyFailure,
  type PolicyFindings,
  validate,
} from '../../apiserver/policies/validate.ts'
import { convertRequest } from '../../apiserver/review.ts'
import { findFailingFields } from '../attribution/fields.ts'
import { toWrittenFields } from '../attribution/written.ts'
import type { PolicyJudgement, UnplacedFinding } from '../ports.ts'
import { describeUnmetCondition } from '../report.ts'
import type { TrackingContext } from './context.ts'
import { createFinding } from './context.ts'
import { describeUnknownNamespace, guessNamespace } from './guesses.ts'

/** Evaluates ValidatingAdmissionPolicies on one request, whose guessed parts are watched. */
export class PolicyJudge {
  readonly #request: RequestAttributes
  readonly #written: JsonObject
  readonly #context: TrackingContext

  constructor(request: RequestAttributes, written: JsonObject, context: TrackingContext) {
    this.#request = request
    this.#written = written
    this.#context = context
  }

  /** Throws `StatusError` once the request would have timed out. */
  judge(invocation: PolicyInvocation): PolicyJudgement[] {
    const { matched, params, label, policy } = invocation
    const context = this.#context
    context.takeUnknownReason()
    const request = convertRequest(matched, this.#request, context)
    const unconverted = context.takeUnknownReason()
    if (unconverted !== undefined)
      return [createFinding(label, 'unknown', 'matchConstraints', unconverted)]
    const input = { matched, request, params, namespace: this.#namespace }
    const found = validate(policy.programs, input, this.#evaluator(invocation))
    const unknownReason = context.takeUnknownReason()
    if (unknownReason === undefined) return this.#verdicts(invocation, found, input)
    const unknown = this.#undecided(invocation, input)
    if (unknown[0]?.check === 'matchConditions') return unknown
    const isCertain = ({ name }: PolicyFailure) =>
      name.startsWith('validations[') && !unknown.some(({ check }) => check === name)
    const failures = found.failures.filter(isCertain)
    const other = found.failures.find(({ name }) => !name.startsWith('validations['))
    if (other !== undefined)
      unknown.push(createFinding(label, 'unknown', other.name, unknownReason))
    return [...this.#verdicts(invocation, { ...found, failures }, input), ...unknown]
  }

  readonly #namespace = (): JsonObject | null => {
    const { resource, namespace } = this.#request
    const { cluster, markUnknown } = this.#context
    return resource.isNamespaced && !cluster.isComplete && !cluster.get(NAMESPACES, '', namespace)
      ? guessNamespace(namespace, () => markUnknown(describeUnknownNamespace(namespace)))
      : namespaceSupplier(this.#request, this.#context)()
  }

  #evaluator({ policy }: PolicyInvocation): Evaluator {
    return new Evaluator(this.#context, policy.places, policy.programs.variables)
  }

  /**
   * Finds the checks that read a guess. Each runs alone, because variables are evaluated only once.
   */
  #undecided(invocation: PolicyInvocation, input: ExpressionInput): UnplacedFinding[] {
    const { label, policy } = invocation
    const alone = (check: string, validations: PolicyPrograms['validations']) => {
      const programs = { ...policy.programs, validations, messages: [], annotations: [] }
      validate(programs, input, this.#evaluator(invocation))
      const unknownReason = this.#context.takeUnknownReason()
      const place = policy.places(`spec.${check}`)
      return unknownReason === undefined
        ? []
        : [createFinding({ ...label, place }, 'unknown', check, unknownReason)]
    }
    const conditions = alone('matchConditions', [])
    if (conditions.length > 0) return conditions
    return policy.programs.validations.flatMap((each) => alone(each.name, [each]))
  }

  #verdicts(
    invocation: PolicyInvocation,
    { unmet, failures }: PolicyFindings,
    input: ExpressionInput,
  ): PolicyJudgement[] {
    const { policy } = invocation
    if (unmet !== undefined)
      return [{ verdict: 'skip', policy: policy.name, ...describeUnmetCondition(unmet) }]
    if (failures.length === 0) return [{ verdict: 'pass', policy: policy.name }]
    return failures.map((failure) => {
      if (isCounted(failure, policy)) return this.#finding(invocation, failure, input)
      const reason = underFailurePolicy(policy, `${failure.name}: ${failure.message}`)
      const plainReason = withPlainWords(reason, failure.fault)
      return {
        verdict: 'skip',
        policy: policy.name,
        reason,
        ...(plainReason !== reason && { plainReason }),
      }
    })
  }

  #finding(
    { label, policy, binding }: PolicyInvocation,
    failure: PolicyFailure,
    input: ExpressionInput,
  ): UnplacedFinding {
    const { name, index, message } = failure
    const { programs, places } = policy
    const { object } = input.request
    const finding = createFinding(
      label,
      isDenying(failure, binding) ? 'fail' : 'warn',
      name,
      message,
    )
    finding.fault = failure.fault
    const validation = programs.validations[index]
    const isValidation = validation?.name === name
    finding.checkPlace = places(isValidation ? validation.path : `spec.${name}`)
    if (isValidation && object !== null)
      finding.fields = toWrittenFields(
        findFailingFields({ programs, index, input, context: this.#context }),
        object,
        this.#written,
      )
    return finding
  }
}
