import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { isReview } from '../../../policy/unlabelled.ts'
import type { ServedResource } from '../catalog.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { type MatchCriteria, matchRequest, type RequestMatch, type Unmatched } from '../match.ts'
import { resourceText, StatusError } from '../status.ts'
import type { Mismatch, StepReport } from '../trace.ts'
import type { BoundPolicies, BoundPolicy, PolicyBinding } from './bind.ts'
import { findParams } from './params.ts'

export type StepLabel = Pick<StepReport, 'name' | 'parent' | 'param' | 'place'>

/** One evaluation of a policy: under one binding, with one parameter object. */
export interface PolicyInvocation {
  status: 'run'
  label: StepLabel
  policy: BoundPolicy
  binding: PolicyBinding
  matched: ServedResource
  params: JsonObject | null
}

/** A policy or binding that is not evaluated. It refuses the request if it has an `error`. */
interface Settled extends Unmatched {
  status: 'skipped' | 'ignored' | 'failed'
  label: StepLabel
  error?: string
}

export type PolicySelection = PolicyInvocation | Settled

/**
 * Admission policies never apply to these resources or to reviews such as TokenReview, so that a
 * broken policy cannot block its own repair or a login.
 */
const EXEMPT: ReadonlySet<string> = new Set([
  'validatingadmissionpolicies.admissionregistration.k8s.io',
  'validatingadmissionpolicybindings.admissionregistration.k8s.io',
  'mutatingadmissionpolicies.admissionregistration.k8s.io',
  'mutatingadmissionpolicybindings.admissionregistration.k8s.io',
])

const NO_PARAMS = 'no params found for policy binding with `Deny` parameterNotFoundAction'

/** What becomes of each policy, binding and parameter object, before any expression is evaluated. */
export function selectPolicies(
  bound: BoundPolicies,
  request: RequestAttributes,
  context: ChainContext,
): PolicySelection[] {
  const resource = resourceText(request.resource.gvr)
  if (EXEMPT.has(resource) || isReview(request.resource.gvr))
    return skipAll(bound, `no policy applies to ${resource}`)
  const selections: PolicySelection[] = []
  for (const policy of bound.policies) {
    for (const each of selectPolicy(policy, request, context)) selections.push(each)
  }
  return selections.concat(bound.orphans.map((binding) => skipOrphan(binding, context)))
}

/** Skips every policy for the same reason. */
export function skipAll({ policies }: BoundPolicies, reason: string): PolicySelection[] {
  return policies.flatMap((policy) => skipPolicy(policy, reason))
}

function selectPolicy(
  policy: BoundPolicy,
  request: RequestAttributes,
  context: ChainContext,
): PolicySelection[] {
  const { name, place, bindings, paramKind } = policy
  if (bindings.length === 0)
    return skipPolicy(policy, 'no binding names this policy, so it has no effect')
  const match = tryMatch(policy.criteria, request, context)
  if (match instanceof StatusError) return [misconfigured(policy, { name, place }, match.message)]
  if (!match.isMatch) return skipPolicy(policy, match.reason, match.mismatch)
  if (paramKind !== undefined && paramKind.resource === undefined) {
    if (!context.cluster.isComplete) {
      context.assume(
        `the cluster does not serve ${paramKind.text}; give its CustomResourceDefinition if it does`,
      )
    }
    const cause = `failed to find resource referenced by paramKind: '${paramKind.text}'`
    return [misconfigured(policy, { name, place }, cause)]
  }
  return bindings.flatMap((binding) =>
    selectBinding({ policy, binding, matched: match.resource }, request, context),
  )
}

function selectBinding(
  { policy, binding, matched }: Pick<PolicyInvocation, 'policy' | 'binding' | 'matched'>,
  request: RequestAttributes,
  context: ChainContext,
): PolicySelection[] {
  const label = bindingLabel(binding)
  const match = binding.criteria && tryMatch(binding.criteria, request, context)
  if (match instanceof StatusError) return [misconfigured(policy, label, match.message)]
  if (match?.isMatch === false) return [skipBinding(label, match)]
  const run = (params: JsonObject | null): PolicyInvocation => ({
    status: 'run',
    label: policyLabel(policy, binding, params),
    policy,
    binding,
    matched,
    params,
  })
  const resource = policy.paramKind?.resource
  if (resource === undefined || binding.paramRef === undefined) return [run(null)]
  const lookup = findParams(resource, binding.paramRef, request.namespace, context)
  if (lookup.status === 'found') return lookup.params.map(run)
  if (lookup.status === 'misplaced') return [misconfigured(policy, label, lookup.error)]
  const action = stringAt(binding.paramRef, 'parameterNotFoundAction')
  const reason = `there is no ${lookup.sought}, and parameterNotFoundAction is ${action}`
  return [
    action === 'Deny' ? misconfigured(policy, label, NO_PARAMS, reason) : skipped(label, reason),
  ]
}

function tryMatch(
  criteria: MatchCriteria,
  request: RequestAttributes,
  context: ChainContext,
): RequestMatch | StatusError {
  try {
    return matchRequest(criteria, request, context)
  } catch (thrown) {
    if (thrown instanceof StatusError) return thrown
    throw thrown
  }
}

/** Only the failure policy decides here: a binding that merely warns or audits refuses too. */
function misconfigured(policy: BoundPolicy, label: StepLabel, cause: string, why = cause): Settled {
  const reason = underFailurePolicy(policy, why)
  if (policy.ignoresErrors) return { status: 'ignored', label, reason }
  const error = `failed to configure ${label.parent === undefined ? 'policy' : 'binding'}: ${cause}`
  return { status: 'failed', label, reason, error }
}

/** An error for the trace, with the setting that decides what follows from it. */
export function underFailurePolicy({ ignoresErrors }: BoundPolicy, error: string): string {
  return `${error} (failurePolicy: ${ignoresErrors ? 'Ignore' : 'Fail'})`
}

function skipPolicy(policy: BoundPolicy, reason: string, mismatch?: Mismatch): Settled[] {
  const { name, place, bindings } = policy
  if (bindings.length === 0) return [skipped({ name, place }, reason, mismatch)]
  return bindings.map((binding) => skipped(policyLabel(policy, binding, null), reason, mismatch))
}

/** The policy itself covers the resource, so a binding that does not is a near miss. */
function skipBinding(label: StepLabel, { reason, mismatch }: Unmatched): Settled {
  const inBinding = (text: string) => `in the binding, ${text}`
  return mismatch?.kind === 'assumed-namespace'
    ? skipped(label, inBinding(reason), { ...mismatch, needs: inBinding(mismatch.needs) })
    : skipped(label, inBinding(reason), mismatch?.kind === 'namespace' ? mismatch : undefined)
}

function skipOrphan(binding: PolicyBinding, context: ChainContext): Settled {
  const missing = `there is no policy "${binding.policyName}"`
  if (!context.cluster.isComplete) {
    context.assume(
      `${missing}, which binding ${binding.name} names; add it to the input if the cluster has one`,
    )
  }
  return skipped(bindingLabel(binding), `${missing}, so the binding has no effect`)
}

function skipped(label: StepLabel, reason: string, mismatch?: Mismatch): Settled {
  return { status: 'skipped', label, reason, mismatch }
}

/** For a step whose cause is to be found in the binding. */
function bindingLabel({ policyName, name, place }: PolicyBinding): StepLabel {
  return { name: policyName, parent: name, place }
}

function policyLabel(
  { name, place }: BoundPolicy,
  { name: parent }: PolicyBinding,
  params: JsonObject | null,
): StepLabel {
  if (params === null) return { name, parent, place }
  const namespace = stringAt(params, 'metadata', 'namespace')
  return { name, parent, place, param: `${namespace && `${namespace}/`}${getName(params)}` }
}
