import type { Finding } from '../../../engine/finding.ts'
import { type Mutated, runPolicy } from '../../../engine/mutating/policy.ts'
import { listExcepted, mutateObject } from '../../../engine/mutating/request.ts'
import { objectAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { getRunningPath, withValue } from '../../../policy/mutation/stored.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import type { RequestView } from '../../../policy/request-view.ts'
import { matchesNamespace } from '../../../policy/selector.ts'
import { describeUnmetCondition, UNKNOWN_OLD_OBJECT } from '../report.ts'
import { type Examination, toCheck } from './checks.ts'
import { falseCondition, getOutcome } from './match.ts'
import { noteEndingExceptions } from './notes.ts'
import type { Outcomes, PolicyOutcome } from './types.ts'
import { describeMissingNamespace, type Watched } from './unknown.ts'

const CHECK = 'mutations'

/** Runs the MutatingPolicies of one webhook in the engine, and notes what each had to guess. */
export async function examineMutations(
  exam: Examination,
): Promise<{ object: JsonObject; outcomes: Outcomes }> {
  const outcomes: Outcomes = new Map()
  const { object, findings } = await mutateObject(exam.view, exam, async (prepared, before) => {
    const { outcome, ...result } = await examinePolicy(prepared, before, exam)
    if (outcome) outcomes.set(prepared.policy, outcome)
    return result
  })
  for (const found of findings) {
    const { policy } = found.prepared
    if (!outcomes.has(policy)) outcomes.set(policy, toOutcome(found, exam))
  }
  await noteEndingExceptions(outcomes, { policies: listExcepted(findings), view: exam.view }, exam)
  return { object, outcomes }
}

/** There is an outcome only if the policy does not match, or if its result is not known. */
async function examinePolicy(
  prepared: PreparedPolicy,
  object: JsonObject,
  exam: Examination,
): Promise<Mutated & { outcome?: PolicyOutcome }> {
  const views: RequestView[] = []
  function watch(plain: RequestView): RequestView {
    const view = withWatches(plain, exam)
    if (!prepared.policy.autogen || isTemplate(view, exam)) views.push(view)
    return view
  }
  const result = await exam.callCache.watch(() =>
    runPolicy(prepared, object, exam.view, { ...exam, watch }),
  )
  const unknownReason = findUnknownReason(result, object, exam)
  if (unknownReason === undefined && result.value.finding) return result.value
  const [view] = views
  // Conditions can read what exceptions allow.
  const condition =
    view && !(prepared.exceptions && unknownReason)
      ? await falseCondition(prepared, { ...exam, view })
      : undefined
  if (condition !== undefined)
    return { object, outcome: { skipped: describeUnmetCondition(condition).reason, condition } }
  return {
    object,
    outcome: unknownReason
      ? getOutcome('unknown', unknownReason, CHECK)
      : { skipped: 'its selectors do not match' },
  }
}

function findUnknownReason(
  { value: { finding, object }, unknownReasons }: Watched<Mutated>,
  before: JsonObject,
  { view: { request, namespace }, asked }: Examination,
): string | undefined {
  const hasError = finding?.status === 'error' || finding?.failedOpen || finding?.unjudged
  const reason = unknownReasons.find(({ isGuess }) => isGuess || hasError)
  if (reason || !finding) return reason?.message
  const { kind } = request.kind
  if (finding.needsDefinition)
    return `it merges a list of ${kind}; give its CustomResourceDefinition`
  const { namespaceSelector } = finding.prepared.policy.matchConstraints
  if (
    hasError &&
    namespace.state.status === 'unknown' &&
    matchesNamespace(namespaceSelector, request) === undefined
  )
    return describeMissingNamespace(request.namespace)
  // In these specs an update is mutated only where it differs from the stored object.
  const needsStored =
    asked.isOldKnown === false && request.operation === 'UPDATE' && ['Pod', 'Job'].includes(kind)
  return needsStored && !isJsonEqual(before.spec ?? null, object.spec ?? null)
    ? UNKNOWN_OLD_OBJECT
    : undefined
}

function toOutcome(found: Finding, { view }: Examination): PolicyOutcome {
  const { status, message, failedOpen, unverified } = found
  if (unverified) return getOutcome('tolerated', unverified, CHECK)
  if (status === 'fail' && found.stage === 'namespaceSelector')
    return getOutcome('unknown', describeMissingNamespace(view.request.namespace), CHECK)
  if (status === 'skip') return { skipped: message }
  return { checks: status === 'pass' && !failedOpen ? [] : [toCheck(CHECK, found)] }
}

/** True if the view shows the template of the examined workload as a Pod. */
function isTemplate({ request }: RequestView, { view }: Examination): boolean {
  return request.kind.kind !== view.request.kind.kind
}

/** The view with variables that report reads of what the input has not given. */
function withWatches(view: RequestView, exam: Examination): RequestView {
  const { view: sent, callCache, asked } = exam
  const watch = (object: JsonObject | null) =>
    callCache.viewOf({ ...sent.request, object }, sent).activation.object
  const path = isTemplate(view, exam) ? getRunningPath(sent.request) : undefined
  if (path === undefined)
    return { ...view, activation: { ...sent.activation, object: watch(view.request.object) } }
  // Guesses have the paths of the workload, so the Pod is watched in the place of its template.
  const watchPod = (pod: JsonObject | null) =>
    objectAt(Object(watch(withValue({}, path, pod))), ...path)
  const { oldObject } = (asked.isOldKnown === false ? sent : view).activation
  const { userInfo, options } = Object(sent.activation.request)
  const own = Object(view.activation.request)
  const request = {
    ...own,
    userInfo,
    oldObject,
    object: watchPod(own.object),
    ...(options && { options }),
  }
  return {
    ...view,
    activation: { ...sent.activation, request, oldObject, object: watchPod(view.request.object) },
  }
}
