import type { AdmissionRequest } from '../../admission/types.ts'
import { getPodTemplate } from '../../image/extract.ts'
import { fieldAt } from '../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../json.ts'
import { lazy } from '../../lazy.ts'
import { MAX_SETTLE_ROUNDS } from '../../limits/cel.ts'
import { failure } from '../../policy/evaluate.ts'
import type { KindSchema } from '../../policy/mutation/apply.ts'
import { evaluateMutations, type MutationOptions } from '../../policy/mutation/evaluate.ts'
import { getRunningPath, withValue } from '../../policy/mutation/stored.ts'
import { toPodRequest } from '../../policy/pod-templates.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { matchesObject } from '../../policy/selector.ts'
import { applyPolicies } from '../apply-policies.ts'
import { errorFinding, type Finding, finding, withExceptions } from '../finding.ts'
import { withLookups } from '../host-calls/lookups.ts'
import type { EngineRun } from '../instance.ts'

/** What one policy makes of an object. A policy that does not match has no finding. */
export interface Mutated {
  object: JsonObject
  finding?: Finding | undefined
}

export interface MutatingRun extends EngineRun {
  /** Returns the view that expressions get. A scan uses it to notice reads of what it has guessed. */
  watch?(view: RequestView): RequestView
}

/** What of a mutated Pod goes back into its template. */
const TEMPLATE_FIELDS = [['spec'], ['metadata', 'labels'], ['metadata', 'annotations']]

const loadSchemas = lazy(() => import('./schemas.ts'))

/** Runs one policy on `object`, which earlier policies have made of the object that was `sent`. */
export function runPolicy(
  prepared: PreparedPolicy,
  object: JsonObject,
  sent: RequestView,
  run: MutatingRun,
): Promise<Mutated> {
  return (prepared.policy.autogen ? runOnTemplate : runOnObject)(prepared, object, sent, run)
}

/** As `runPolicy`, and marks a policy that would change its result if that were sent in turn. */
export async function runPolicyTwice(
  prepared: PreparedPolicy,
  object: JsonObject,
  sent: RequestView,
  run: MutatingRun,
): Promise<Mutated> {
  const first = await runPolicy(prepared, object, sent, run)
  if (!first.finding?.mutated) return first
  const resent = createView({ ...sent.request, object: first.object }, sent)
  const second = await runPolicy(prepared, first.object, resent, run)
  return isJsonEqual(first.object, second.object)
    ? first
    : { ...first, finding: { ...first.finding, mutatesAgain: true } }
}

/** `request.object` stays as it was sent. */
function withObject(sent: RequestView, object: JsonObject, { watch }: MutatingRun): RequestView {
  const view = {
    ...sent,
    request: { ...sent.request, object },
    activation: { ...sent.activation, object },
  }
  return watch?.(view) ?? view
}

async function runOnObject(
  prepared: PreparedPolicy,
  object: JsonObject,
  sent: RequestView,
  run: MutatingRun,
): Promise<Mutated> {
  const view = withObject(sent, object, run)
  if (!matchesObject(prepared.policy.matchConstraints.objectSelector, view.request))
    return { object }
  const { policies, exemptions, findings } = await applyPolicies([prepared], view, run)
  if (policies.length === 0) return { object, finding: findings[0] }
  const exemption = exemptions.get(prepared)
  const toVariable = (next: JsonObject) => withObject(sent, next, run).activation.object
  const result = await evaluate(prepared, view, { exemption, toVariable }, run)
  if (result.status === 'error') return { object, finding: errorFinding(prepared, result) }
  const passed = {
    ...finding(prepared, 'pass', 'success'),
    auditAnnotations: result.auditAnnotations,
  }
  const found = withExceptions(passed, exemption)
  return isJsonEqual(result.object, object)
    ? { object, finding: found }
    : { object: result.object, finding: { ...found, mutated: true } }
}

/** The cluster is asked for a CRD only once a list has to be merged. */
async function evaluate(
  prepared: PreparedPolicy,
  view: RequestView,
  { exemption, toVariable }: Pick<MutationOptions, 'exemption' | 'toVariable'>,
  run: MutatingRun,
) {
  const { policy, mutations } = prepared
  const schemas = mutations.some(({ patchType }) => patchType === 'ApplyConfiguration')
    ? await loadSchemas()
    : undefined
  const attempt = (kind: KindSchema | undefined) =>
    withLookups(run, (lookups) =>
      evaluateMutations(prepared, view, { host: lookups(policy), exemption, kind, toVariable }),
    )
  let result = await attempt(schemas?.findSchema(policy, view.request))
  if (result.status === 'error' && result.needsDefinition)
    result = await attempt(await schemas?.fetchSchema(view.request, run.resolver))
  return result.status === 'pending'
    ? failure({ message: `more than ${MAX_SETTLE_ROUNDS} lookups wait for one another` })
    : result
}

/** Shows a workload's template to the policy as a Pod. Exceptions see the workload, as for the other kinds. */
async function runOnTemplate(
  prepared: PreparedPolicy,
  object: JsonObject,
  sent: RequestView,
  run: MutatingRun,
): Promise<Mutated> {
  const workload = withObject(sent, object, run)
  const path = getRunningPath(sent.request)
  const pod = asPodRequest(workload.request).object
  if (path === undefined || pod === null) return { object }
  const { exceptions } = prepared
  const forPod: PreparedPolicy = exceptions
    ? {
        ...prepared,
        exceptions: { ...exceptions, about: (_, ...rest) => exceptions.about(workload, ...rest) },
      }
    : prepared
  const result = await runOnObject(forPod, pod, createView(asPodRequest(sent.request), sent), run)
  const copy = (into: JsonObject, field: string[]) =>
    withValue(into, [...path, ...field], fieldAt(result.object, ...field))
  return {
    object: result.object === pod ? object : TEMPLATE_FIELDS.reduce(copy, object),
    finding: result.finding && { ...result.finding, prepared },
  }
}

function asPodRequest(request: AdmissionRequest): AdmissionRequest {
  return toPodRequest(request, getPodTemplate(request), getPodTemplate(request, request.oldObject))
}
