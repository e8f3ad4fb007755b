import { createPatch } from '../../admission/diff.ts'
import { isOwnedReplicaSet } from '../../admission/owner.ts'
import { isPatchableIfUnowned } from '../../admission/patchable.ts'
import { recordRewrittenImages } from '../../admission/rewritten-images.ts'
import type { AdmissionRequest } from '../../admission/types.ts'
import { isPod } from '../../admission/workloads.ts'
import { toAdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../json.ts'
import { failsOpen } from '../../policy/decide.ts'
import { keepStored, runsAsStored, withValue } from '../../policy/mutation/stored.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { createView, type RequestView } from '../../policy/request-view.ts'
import { changesAtMostFinalizers } from '../../policy/update/validating.ts'
import {
  DIGEST_MANAGERS_ANNOTATION,
  OUTCOMES_ANNOTATION,
  SEAL_ANNOTATION,
} from '../../seal/annotation.ts'
import { loadEndingExceptions, mayWarnOfEnding } from '../ending-warnings.ts'
import { blameStaleSelector } from '../failures/out-of-step.ts'
import { type Finding, finding, isExcepted } from '../finding.ts'
import type { EngineRun, InstanceState } from '../instance.ts'
import { withEndedExceptions } from '../messages/ended-exceptions.ts'
import type { EngineCall, EngineDecision, WebhookShare } from '../types.ts'
import { decideUnfinished, type Mutation, toMutationDecision } from './decision.ts'
import { markBrokenPins } from './pinned.ts'
import { runPolicy, runPolicyTwice } from './policy.ts'
import { keepTemplatePins } from './template-pins.ts'
import { failUnverified, type Step } from './unverified.ts'

/** Answers a call with the scope `mpol` or `nmpol`. It never throws: a fault follows `failurePolicy`. */
export async function applyMutatingPolicies(
  request: AdmissionRequest,
  call: EngineCall,
  instance: InstanceState,
): Promise<EngineDecision> {
  try {
    const run = { call, instance, resolver: instance.createResolver(call, request) }
    const view = createView(request)
    const mutation = await mutateObject(view, run)
    const findings = mutation.findings.map((each) => blameStaleSelector(each, view, call))
    const decision = toMutationDecision({ ...mutation, findings }, request, run)
    if (!decision.allowed || !mayWarnOfEnding(request, instance)) return decision
    const policies = listExcepted(findings)
    const { withEndingWarnings } = await loadEndingExceptions()
    return withEndingWarnings(decision, [{ policies, view }], request, run)
  } catch (thrown) {
    return decideUnfinished(
      toAdmissionError(thrown, 'mutating'),
      { call, request },
      instance.options.policies,
    )
  }
}

/** Runs the MutatingPolicies of a call by name, each on the result of the one before it. */
export async function mutateObject(
  view: RequestView,
  run: EngineRun,
  apply = run.call.forCommand?.triesAgain ? runPolicyTwice : runPolicy,
): Promise<Mutation> {
  const { request } = view
  const { policies, findings } = takeShare(
    await selectPolicies(request, run),
    run.call.stale?.share,
  )
  const steps: Step[] = []
  let mutated = request.object ?? {}
  for (const prepared of policies) {
    const { object: after, finding } = await apply(prepared, mutated, view, run)
    if (finding) steps.push({ finding, before: mutated, after })
    mutated = after
  }
  mutated = await keepTemplatePins(view, keepOwnAnnotations(request, mutated), run)
  const object = run.call.forCommand?.evaluatesEveryUpdate ? mutated : keepStored(request, mutated)
  const found = [...findings, ...(await failUnverified(steps, object, view, run))]
  if (run.call.forCommand?.triesAgain) await markBrokenPins(found, mutated, { policies, view, run })
  const isRecorded =
    isPod(request) && request.operation === 'CREATE' && !run.call.forCommand?.evaluatesEveryUpdate
  return {
    object: isRecorded ? recordRewrittenImages(request.object ?? {}, object) : object,
    dropped: listDropped(object, mutated),
    findings: withEndedExceptions(await excuseErrors(found, object, view, run), view, run),
  }
}

/** Lists the policies on which an exception has had an effect. */
export function listExcepted(findings: readonly Finding[]): PreparedPolicy[] {
  return findings.filter(isExcepted).map(({ prepared }) => prepared)
}

/** The API server stores no empty list, so adding one is no change. */
function listDropped(kept: JsonObject, mutated: JsonObject): string[] {
  return createPatch(kept, mutated).flatMap((each) =>
    each.op === 'add' && isJsonEqual(each.value, []) ? [] : each.path,
  )
}

async function selectPolicies(
  request: AdmissionRequest,
  { call, instance }: EngineRun,
): Promise<PreparedPolicy[]> {
  if (request.object === null || !isPatchableIfUnowned(request)) return []
  if (call.forCommand?.evaluatesEveryUpdate) return instance.select(request, call)
  if (isOwnedReplicaSet(request) || changesAtMostFinalizers(request)) return []
  const selected = await instance.select(request, call)
  return runsAsStored(request, request.object)
    ? selected.filter(({ policy }) => !policy.autogen)
    : selected
}

/** The policies that a stale webhook runs, and an error for each that might run twice or not at all. */
function takeShare(
  selected: PreparedPolicy[],
  share: WebhookShare | undefined,
): { policies: PreparedPolicy[]; findings: Finding[] } {
  if (share === undefined) return { policies: selected, findings: [] }
  const unsafe = selected.filter(({ policy }) =>
    share.includes(policy.name) ? share.isReinvoked && !policy.isReinvoked : share.mayHaveLost,
  )
  const message =
    'the webhooks were generated from other policies, so this policy might not run exactly once; an operator has to finish the deployment, or update the webhooks'
  return {
    policies: selected.filter((each) => share.includes(each.policy.name) && !unsafe.includes(each)),
    findings: unsafe.map((each) => finding(each, 'error', message)),
  }
}

/** Only the webhook that pins may write Countersign's annotations. */
function keepOwnAnnotations({ object: sent }: AdmissionRequest, mutated: JsonObject): JsonObject {
  return [SEAL_ANNOTATION, OUTCOMES_ANNOTATION, DIGEST_MANAGERS_ANNOTATION]
    .map((key) => ['metadata', 'annotations', key])
    .reduce((object, path) => withValue(object, path, fieldAt(sent, ...path)), mutated)
}

/** Applies `failurePolicy: Ignore`, and lets a Pod or workload that is older than a policy be labelled and scaled. */
function excuseErrors(
  findings: Finding[],
  object: JsonObject,
  view: RequestView,
  run: EngineRun,
): Promise<Finding[]> {
  const excuse = async (found: Finding): Promise<Finding> => {
    if (found.status !== 'error') return found
    if (failsOpen(found.prepared.policy)) return { ...found, status: 'pass', failedOpen: true }
    const stored = view.update?.unchanged
    // An outage fails the stored object too, and says nothing about it.
    if (
      !stored ||
      run.call.forCommand?.evaluatesEveryUpdate ||
      run.resolver.isInconclusive ||
      !runsAsStored(view.request, object)
    )
      return found
    const before = await runPolicy(found.prepared, stored.request.object ?? {}, stored, run)
    return before.finding?.message === found.message ? { ...found, excuse: 'preexisting' } : found
  }
  return Promise.all(findings.map(excuse))
}
