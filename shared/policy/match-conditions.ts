import { type Faulted, nestFaults } from '../cel/fault.ts'
import type { Budget, Host } from '../cel/types.ts'
import { CEL_MATCH_CONDITIONS_COST } from '../limits/cel.ts'
import { failsOpen } from './decide.ts'
import { activationOf, CONTEXT_ERROR, evaluateEachConfig, POLICY_ERROR } from './evaluate.ts'
import type { PartialExemption } from './exemption.ts'
import { holdsForOtherName } from './generated-name.ts'
import type { PreparedPolicy } from './prepare.ts'
import type { RequestView } from './request-view.ts'
import { labelsIn, matchesNamespace } from './selector.ts'
import {
  type EvaluationError,
  isImagePolicy,
  isValidatingKind,
  type PlannedExpression,
} from './types.ts'
import { createEvaluator, type Evaluator, type Scope } from './written-names.ts'

/** The result of a policy's namespace selector and match conditions. */
export type ConditionsResult =
  | { status: 'matched' }
  | { status: 'unmatched'; condition: string }
  /** The conditions failed and failurePolicy is Ignore: the policy is skipped, with a warning. */
  | ({ status: 'failed-open'; message: string } & Faulted)
  | EvaluationError

/**
 * Checks the namespace selector against the namespace's labels. If they cannot be read, that is an
 * error whatever the failurePolicy (Kyverno would go on with the name label alone).
 *
 * Then evaluates the match conditions in order: any `false` decides, even after an error; errors
 * without a `false` go to the failurePolicy. A pending lookup is such an error until it is settled.
 */
export function matchConditions(
  prepared: PreparedPolicy,
  view: RequestView,
  host: Host = NO_LOOKUPS,
  exemption?: PartialExemption,
): ConditionsResult {
  const selected = selectsNamespace(prepared, view)
  if (selected !== undefined) return selected
  if (prepared.matchConditions.length === 0) return { status: 'matched' }
  const isImages = isImagePolicy(prepared.policy)
  const scope: Scope = {
    variables: prepared.policy.variables,
    exceptions: exemption?.variable,
    activate: (seen) => (isImages ? seen.activation : activationOf(prepared, seen, {}, exemption)),
  }
  return evaluateEachConfig(
    prepared,
    view,
    () => createEvaluator(view, scope),
    (evaluate) => evaluateConditions(prepared, view, { evaluate, scope, host }),
  )
}

function evaluateConditions(
  prepared: PreparedPolicy,
  view: RequestView,
  { evaluate, scope, host }: { evaluate: Evaluator; scope: Scope; host: Host },
): ConditionsResult {
  const budget: Budget = { limit: CEL_MATCH_CONDITIONS_COST, spent: 0 }
  const errors: (Faulted & { message: string })[] = []
  for (const { name, program } of prepared.matchConditions) {
    const result = evaluate(program, { host, budget })
    if (result.kind === 'error')
      errors.push({ message: `match condition ${name}: ${result.message}`, fault: result.fault })
    else if (result.value !== true && !mayHoldOnceNamed(program, view, scope, host))
      return { status: 'unmatched', condition: name }
  }
  if (errors.length === 0) return { status: 'matched' }
  const texts = errors.map((each) => each.message).join('; ')
  const message = `${isValidatingKind(prepared.policy.kind) ? CONTEXT_ERROR : POLICY_ERROR}: ${texts}`
  const status = failsOpen(prepared.policy) ? 'failed-open' : 'error'
  return { status, message, fault: nestFaults(errors) }
}

function mayHoldOnceNamed(
  program: PlannedExpression,
  view: RequestView,
  scope: Scope,
  host: Host,
): boolean {
  return holdsForOtherName(view, program, (renamed) => {
    const budget: Budget = { limit: CEL_MATCH_CONDITIONS_COST, spent: 0 }
    const result = createEvaluator(renamed, scope)(program, { host, budget })
    return result.kind === 'value' && result.value === true
  })
}

const NO_LOOKUPS: Host = ({ name }) => ({ kind: 'error', message: `${name} was not looked up` })

/** Undefined when the namespace matches. */
export function selectsNamespace(
  { policy }: PreparedPolicy,
  { request, namespace: { state } }: RequestView,
): ConditionsResult | undefined {
  const { namespaceSelector } = policy.matchConstraints
  const object = state.status === 'known' ? state.object : null
  const matched = matchesNamespace(
    namespaceSelector,
    request,
    object ? labelsIn(object) : undefined,
  )
  if (matched) return undefined
  if (matched === false) return { status: 'unmatched', condition: 'namespaceSelector' }
  const reason =
    state.status === 'unknown'
      ? state.message
      : `namespace ${JSON.stringify(request.namespace)} does not exist`
  return {
    status: 'error',
    message: `failed to execute matching: ${reason}`,
    stage: 'namespaceSelector',
    ...(state.status === 'unknown' && { fault: state.fault }),
  }
}
