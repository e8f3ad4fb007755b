import { utf8 } from '../../../bytes.ts'
import type { Faulted } from '../../../cel/fault.ts'
import { goJsonInOrder, type JsonObject } from '../../../json.ts'
import { MAX_POLICY_ANNOTATION_BYTES } from '../../../limits/api-server.ts'
import {
  type ChainContext,
  type ClusterState,
  forbiddenRequest,
  type RequestAttributes,
} from '../context.ts'
import { Evaluator } from '../expressions/evaluate.ts'
import { convertRequest } from '../review.ts'
import type { InputObject } from '../source.ts'
import { StatusError } from '../status.ts'
import type { StepOutcome } from '../trace.ts'
import { type BoundPolicy, bindPolicies, type PolicyBinding } from './bind.ts'
import { REASON_CODES } from './compile-validations.ts'
import { namespaceSupplier } from './namespace.ts'
import {
  type PolicyInvocation,
  type StepLabel,
  selectPolicies,
  underFailurePolicy,
} from './select.ts'
import {
  isCounted,
  isDenying,
  type PolicyFailure,
  type PolicyFindings,
  validate,
} from './validate.ts'

/** Failed validations in the annotation of the action Audit; the API server's limit. */
const MAX_AUDITED_FAILURES = 50

const FAILURE_KEY = 'validation.policy.admission.k8s.io/validation_failure'
/** Earlier releases note only the first failure of a request. */
const LISTS_FAILURES_SINCE = 37

/** Collects what the ValidatingAdmissionPolicies of one request write to the audit log. */
class PolicyAudit {
  readonly #values = new Map<string, Set<string>>()
  readonly #failures: JsonObject[] = []

  /** Each binding and parameter object can add a value to the same key. */
  addValue(key: string, value: string): void {
    this.#values.set(key, (this.#values.get(key) ?? new Set<string>()).add(cut(value)))
  }

  addFailure({ message, index }: PolicyFailure, binding: PolicyBinding): void {
    this.#failures.push({
      message,
      policy: binding.policyName,
      binding: binding.name,
      expressionIndex: index,
      validationActions: [...binding.validationActions],
    })
  }

  publish(context: ChainContext): void {
    for (const [key, values] of this.#values) context.annotate(key, [...values].join(', '))
    if (this.#failures.length === 0) return
    const count = context.cluster.minor >= LISTS_FAILURES_SINCE ? MAX_AUDITED_FAILURES : 1
    context.annotate(FAILURE_KEY, goJsonInOrder(this.#failures.slice(0, count)))
  }
}

/** The cut may split a character, which then shows as U+FFFD. */
function cut(value: string): string {
  const bytes = utf8(value)
  if (bytes.length <= MAX_POLICY_ANNOTATION_BYTES) return value
  return new TextDecoder().decode(bytes.subarray(0, MAX_POLICY_ANNOTATION_BYTES))
}

const stage = 'validating-policy'
const RIVAL = '; the API server names only one denial, and its order of policies is random'

/** The ValidatingAdmissionPolicy stage. Every policy runs; the first denial is thrown at the end. */
export function validatingPolicies(
  policies: readonly InputObject[],
  bindings: readonly InputObject[],
  cluster: ClusterState,
): (request: RequestAttributes, context: ChainContext) => void {
  const bound = bindPolicies(policies, bindings, cluster)
  return (request, context) => {
    const pass = new ValidatingPass(request, context)
    for (const selection of selectPolicies(bound, request, context)) {
      if (selection.status === 'run') pass.run(selection)
      else {
        const { label, status, reason, mismatch, error } = selection
        const note = error === undefined ? '' : pass.deny(label, error, 'Invalid')
        context.report({ stage, outcome: status, reason: reason + note, mismatch, ...label })
      }
    }
    pass.finish()
  }
}

class ValidatingPass {
  readonly #request: RequestAttributes
  readonly #context: ChainContext
  readonly #audit = new PolicyAudit()
  #denial: StatusError | undefined

  constructor(request: RequestAttributes, context: ChainContext) {
    this.#request = request
    this.#context = context
  }

  run(invocation: PolicyInvocation): void {
    const { label, policy, matched, params } = invocation
    const context = this.#context
    const request = convertRequest(matched, this.#request, context)
    const input = { matched, request, params, namespace: namespaceSupplier(request, context) }
    const evaluator = new Evaluator(context, policy.places, policy.programs.variables)
    const findings = validate(policy.programs, input, evaluator)
    for (const [key, value] of findings.annotations)
      this.#audit.addValue(`${policy.name}/${key}`, value)
    const ending = this.#act(invocation, findings)
    context.report({ stage, expressions: evaluator.traces, ...label, ...ending })
  }

  /** Keeps the first denial. For any later one, returns what the trace adds to its reason. */
  deny(label: StepLabel, cause: string, reason: string): string {
    if (this.#denial !== undefined) return RIVAL
    const message = `${getSubject(label)} denied request: ${cause}`
    const { status } = forbiddenRequest(this.#request, message)
    const details = { ...status.details, causes: [{ message }] }
    this.#denial = new StatusError({
      ...status,
      code: REASON_CODES.get(reason) ?? 422,
      reason,
      details,
    })
    return ''
  }

  finish(): void {
    this.#audit.publish(this.#context)
    if (this.#denial !== undefined) throw this.#denial
  }

  /** Applies the failure policy, and then the binding's actions. */
  #act(
    invocation: PolicyInvocation,
    { unmet, failures }: PolicyFindings,
  ): Faulted & { outcome: StepOutcome; reason: string; warnings?: string[] } {
    const { label, policy, binding } = invocation
    if (unmet !== undefined)
      return { outcome: 'skipped', reason: `match condition ${unmet} is false` }
    if (failures[0] === undefined) return { outcome: 'passed', reason: passedText(policy) }
    const explain = (failure: PolicyFailure) => failureText(policy, failure, failures.length - 1)
    const counted = failures.filter((each) => isCounted(each, policy))
    if (counted[0] === undefined) return { outcome: 'ignored', reason: explain(failures[0]) }
    const warnings = this.#warnAndAudit(invocation, counted)
    const actions = binding.validationActions
    const denying = counted.find((each) => isDenying(each, binding))
    if (denying === undefined) {
      const reason = `${explain(counted[0])} (validationActions: ${actions.join(', ')})`
      return { outcome: 'warned', reason, warnings }
    }
    const reason = explain(denying) + this.deny(label, denying.message, denying.reason)
    if (denying.type === 'false') return { outcome: 'denied', reason, warnings }
    return { outcome: 'failed', reason, warnings, fault: denying.fault }
  }

  #warnAndAudit({ label, binding }: PolicyInvocation, failures: PolicyFailure[]): string[] {
    const warnings: string[] = []
    for (const failure of failures) {
      if (failure.type === 'annotation-error') continue
      if (binding.validationActions.includes('Audit')) this.#audit.addFailure(failure, binding)
      if (binding.validationActions.includes('Warn')) {
        warnings.push(`Validation failed for ${getSubject(label)}: ${failure.message}`)
      }
    }
    for (const warning of warnings) this.#context.warn(warning)
    return warnings
  }
}

function getSubject({ name, parent }: StepLabel): string {
  return `ValidatingAdmissionPolicy '${name}'${parent === undefined ? '' : ` with binding '${parent}'`}`
}

function passedText({ programs }: BoundPolicy): string {
  const count = programs.validations.length
  if (count === 0) return 'it has only auditAnnotations'
  return count === 1 ? 'its validation passes' : `its ${count} validations pass`
}

function failureText(
  policy: BoundPolicy,
  { type, name, message }: PolicyFailure,
  others: number,
): string {
  const text =
    type === 'false'
      ? `${name} is false: ${message}`
      : underFailurePolicy(policy, `${name}: ${message}`)
  return others === 0 ? text : `${text}; ${others} more failed`
}
