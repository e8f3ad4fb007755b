import { isControllerOwned, isEmptyReplicaSet } from '../admission/owner.ts'
import { isPatchable } from '../admission/patchable.ts'
import { denied } from '../admission/response.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { toAdmissionError } from '../errors.ts'
import { isPinned } from '../image/pin.ts'
import { lazy } from '../lazy.ts'
import { imagesOf } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { type RequestView, viewOf } from '../policy/request-view.ts'
import { bringsImages } from '../policy/update/new-images.ts'
import { applyPolicies } from './apply-policies.ts'
import { type Applied, evaluateAll } from './evaluation.ts'
import {
  emptyHandOver,
  isHandedOver,
  openHandOver,
  strictRefusal,
  unevaluated,
} from './hand-over/open.ts'
import { CallLedger } from './host-calls/ledger.ts'
import type { EngineRun, Isolate } from './isolate.ts'
import { lacksEvidence, requireEvidence } from './required.ts'
import type { Engine, EngineCall, EngineDecision } from './types.ts'
import { unvalidated, verdictOn } from './verdict.ts'

const loadControlled = lazy(() => import('./existing/controlled.ts'))
const loadKeptTags = lazy(() => import('./kept-tags.ts'))
const loadAffected = lazy(() => import('../policy/update/affected.ts'))

/**
 * The validate phase: evaluates the policies on the final object, with facts from the seal and live
 * for the rest, and decides. It never throws for anything a request can cause; any fault denies.
 */
export function createValidate(isolate: Isolate): Engine['validate'] {
  return async (request, call) => {
    try {
      return await validate(request, call, isolate)
    } catch (thrown) {
      return unvalidated(toAdmissionError(thrown, 'validating'))
    }
  }
}

async function validate(
  request: AdmissionRequest,
  call: EngineCall,
  isolate: Isolate,
): Promise<EngineDecision> {
  const run = { call, isolate, inquiry: isolate.inquiryFor(call) }
  const view = viewOf(request)
  const selected = await isolate.select(request, call)
  const isNew = await bringsImages(selected, view)
  const concerned = await policiesToJudge(selected, view, { ...run, isNew })
  const decision = await judge(view, run, { selected, concerned, isNew })
  if (!isNew || !isEmptyReplicaSet(request) || isControllerOwned(request)) return decision
  const skipped = selected.filter((each) => !concerned.includes(each))
  return { ...decision, warnings: [...decision.warnings, ...warnOfSkipped(skipped, view)] }
}

/** The policies whose constraints match a request, and those of them that have to judge it. */
interface Selection {
  selected: readonly PreparedPolicy[]
  concerned: readonly PreparedPolicy[]
  /** The request brings in an image. */
  isNew: boolean
}

async function judge(
  view: RequestView,
  run: EngineRun,
  { selected, concerned, isNew }: Selection,
): Promise<EngineDecision> {
  const { request } = view
  const { call, isolate, inquiry } = run
  const { options } = isolate
  const applied = await applyPolicies(concerned, view, call, isolate, inquiry)
  const { policies, exemptions, findings: settled } = applied
  const isStrict =
    options.outcomes.onMissing === 'deny' && isNew && policies.length > 0 && isHandedOver(request)
  const mayDeny = policies.some(({ policy }) => policy.validationActions.includes('Deny'))
  const refusal = isStrict && mayDeny ? strictRefusal(request) : undefined
  if (refusal !== undefined) return denied(refusal)
  const handOver =
    policies.length > 0 ? await openHandOver(request, call, options) : emptyHandOver('unused')
  inquiry.noteSilence(handOver.seal)
  const missing = isStrict ? unevaluated(policies, handOver) : []
  const covered = policies.filter((policy) => !missing.some(({ prepared }) => prepared === policy))
  const isSealed = (image: string) => isStrict && canBeSealed(image, view)
  const ledger = new CallLedger(handOver.facts, { isSealed })
  const mayKeepTags = call.pin !== undefined && isNew && isPatchable(request)
  const evaluate = async (some: Pick<Applied, 'policies' | 'exemptions'>) =>
    mayKeepTags
      ? (await loadKeptTags()).evaluateAsPinned(some, view, run, { facts: handOver.facts, ledger })
      : evaluateAll(some.policies, view, { ledger, inquiry, exemptions: some.exemptions })
  const evaluated = await evaluate({ policies: covered, exemptions })
  if (concerned.length < selected.length && evaluated.some((each) => lacksEvidence(each, ledger))) {
    // Policies that do not judge this request may still supply evidence that others require.
    const others = selected.filter((each) => !concerned.includes(each))
    await evaluate(await applyPolicies(others, view, call, isolate, inquiry))
  }
  const found = requireEvidence([...settled, ...missing, ...evaluated], view, ledger)
  if (found.every(({ status }) => status === 'pass')) return verdictOn(found, inquiry, handOver.use)
  const { explain } = await import('./messages/explain.ts')
  const findings = await explain(found, {
    request,
    call,
    options,
    handOver,
    inquiry,
    view,
    ledger,
    exemptions,
  })
  if (isNew) return verdictOn(findings, inquiry, handOver.use)
  const { markPreexisting } = await import('./existing/preexisting.ts')
  const preexisting = { ledger, inquiry, now: options.now, enabled: call.exceptions }
  return verdictOn(await markPreexisting(findings, view, preexisting), inquiry, handOver.use)
}

/**
 * The matching policies that have to judge the request. A workload that a controller owns and a
 * ReplicaSet without replicas are left to the judgement of their Pods, and an update without a new
 * image to the policies that read what it changes.
 */
export async function policiesToJudge(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  { isNew, ...run }: EngineRun & { isNew: boolean },
): Promise<readonly PreparedPolicy[]> {
  let concerned = selected
  if (isControllerOwned(view.request) || isEmptyReplicaSet(view.request)) {
    const { withoutJudgedPods } = await loadControlled()
    concerned = await withoutJudgedPods(selected, view, run)
  }
  if (isNew || concerned.length === 0) return concerned
  const { isAffected } = await loadAffected()
  return concerned.filter((each) => isAffected(each, view))
}

/** Warns that a ReplicaSet's images were not checked. A policy that only audits never warns. */
function warnOfSkipped(policies: readonly PreparedPolicy[], view: RequestView): string[] {
  return policies.flatMap((prepared) => {
    const { name, validationActions } = prepared.policy
    const images = imagesOf(prepared, view)
    const hasImages = images.status === 'error' || images.all.length > 0
    return hasImages && validationActions.some((action) => action !== 'Audit')
      ? `Policy ${name} skipped: the ReplicaSet has no replicas; its Pods are checked when it is scaled up`
      : []
  })
}

/**
 * False for a tag that the old object already had: mutate pins and seals only what an update adds.
 */
function canBeSealed(image: string, { update }: RequestView): boolean {
  return update === undefined || update.added.has(image) || isPinned(image)
}
