import { utf8 } from '../../../bytes.ts'
import type { Faulted } from '../../../cel/fault.ts'
import { trim } from '../../../cel/library/strings.ts'
import type { Activation } from '../../../cel/run/frame.ts'
import { CelError, type CelResult } from '../../../cel/values.ts'
import { MAX_POLICY_MESSAGE_BYTES } from '../../../limits/api-server.ts'
import { CEL_POLICY_COST } from '../../../limits/cel.ts'
import { createActivation, type ExpressionInput } from '../expressions/activation.ts'
import type { Evaluator } from '../expressions/evaluate.ts'
import type { BoundPolicy, PolicyBinding } from './bind.ts'
import type { PolicyPrograms } from './compile.ts'

/** A validation that is false, or an error on the way. */
export interface PolicyFailure extends Faulted {
  /** An error in an audit annotation denies whatever the binding's actions are. */
  type: 'false' | 'error' | 'annotation-error'
  /** For the trace: `validations[1]`, or a whole group such as `matchConditions`. */
  name: string
  /** Of the validation; 0 for a whole group. */
  index: number
  message: string
  reason: string
}

/** What a policy's expressions say, before its failure policy and its binding's actions apply. */
export interface PolicyFindings {
  /** The match condition that is false. */
  unmet?: string
  failures: PolicyFailure[]
  annotations: [key: string, value: string][]
}

/** Evaluates a ValidatingAdmissionPolicy. A budget that runs out voids everything found before. */
export function validate(
  programs: PolicyPrograms,
  input: ExpressionInput,
  evaluator: Evaluator,
): PolicyFindings {
  const conditions = programs.conditions.evaluateWith(evaluator, input)
  if (conditions.outcome === 'no-match')
    return { unmet: conditions.message, failures: [], annotations: [] }
  if (conditions.outcome === 'error') return aborted('matchConditions', conditions)
  const budget = { limit: CEL_POLICY_COST, spent: 0 }
  const results = evaluator.group(programs.validations, createActivation(input, true), budget)
  if (results instanceof CelError) return aborted('validations', results)
  // Messages are evaluated for validations that hold too, on what is left of their budget.
  const activation = createActivation(input, false)
  const messages = evaluator.group(programs.messages, activation, budget)
  return withAnnotations(getFailures(programs, results, messages), programs, activation, evaluator)
}

/** False for an error that `failurePolicy: Ignore` ignores. */
export function isCounted({ type }: PolicyFailure, policy: BoundPolicy): boolean {
  return type === 'false' || !policy.ignoresErrors
}

/** True if a failure that is not ignored denies the request. */
export function isDenying({ type }: PolicyFailure, binding: PolicyBinding): boolean {
  return type === 'annotation-error' || binding.validationActions.includes('Deny')
}

function getFailures(
  { validations }: PolicyPrograms,
  results: CelResult[],
  messages: CelResult[] | CelError,
): PolicyFailure[] {
  const failures: PolicyFailure[] = []
  for (const [index, { name, message, messageIndex, reason }] of validations.entries()) {
    const result = results[index]
    if (result instanceof CelError) failures.push(errorIn(name, result, index))
    else if (messages instanceof CelError) {
      failures.push(
        errorIn(name, { message: `failed messageExpression: ${messages.message}` }, index),
      )
    } else if (result !== true) {
      const computed = messageIndex === undefined ? '' : usableMessage(messages[messageIndex])
      failures.push({ type: 'false', name, index, message: computed || message, reason })
    }
  }
  return failures
}

function usableMessage(result: CelResult | undefined): string {
  const text = typeof result === 'string' ? trim(result) : ''
  // A character has at most three bytes, so most messages need not be encoded.
  const isLong =
    text.length * 3 > MAX_POLICY_MESSAGE_BYTES && utf8(text).length > MAX_POLICY_MESSAGE_BYTES
  return isLong || text.includes('\n') ? '' : text
}

function withAnnotations(
  failures: PolicyFailure[],
  programs: PolicyPrograms,
  activation: Activation,
  evaluator: Evaluator,
): PolicyFindings {
  const budget = { limit: CEL_POLICY_COST, spent: 0 }
  const results = evaluator.group(programs.annotations, activation, budget)
  if (results instanceof CelError) return aborted('auditAnnotations', results)
  const annotations: PolicyFindings['annotations'] = []
  for (const [index, { name, key }] of programs.annotations.entries()) {
    const result = results[index]
    if (result instanceof CelError) {
      failures.push({ ...errorIn(name, result), type: 'annotation-error' })
    } else if (typeof result === 'string' && trim(result) !== '') {
      annotations.push([key, trim(result)])
    }
  }
  return { failures, annotations }
}

type Cause = Pick<PolicyFailure, 'message' | 'fault'>

function aborted(group: string, cause: Cause): PolicyFindings {
  return { failures: [errorIn(group, cause)], annotations: [] }
}

function errorIn(name: string, { message, fault }: Cause, index = 0): PolicyFailure {
  return { type: 'error', name, index, message, fault, reason: 'Invalid' }
}
