import { isPatchable } from '../admission/patchable.ts'
import { admitted } from '../admission/response.ts'
import type { AdmissionRequest, Decision, JsonPatchOperation } from '../admission/types.ts'
import { type AdmissionError, publicFault, toAdmissionError } from '../errors.ts'
import { pinPatches } from '../image/pin.ts'
import { decide } from '../policy/decide.ts'
import { type RequestView, viewOf } from '../policy/request-view.ts'
import {
  annotationOf,
  annotationPatch,
  OUTCOMES_ANNOTATION,
  type OutcomeAnnotations,
  SEAL_ANNOTATION,
} from '../seal/annotation.ts'
import { applyPolicies } from './apply-policies.ts'
import { evaluateAll } from './evaluation.ts'
import { appliedPolicies } from './event-data.ts'
import { warnOfMovedTags } from './existing/moved-tags.ts'
import { addsNoImage, keepDigests, restoreDigests } from './existing/unchanged.ts'
import { lastingHandOver, openHandOver } from './hand-over/open.ts'
import { withEarlierWebhooks } from './hand-over/record.ts'
import { sealFindings } from './hand-over/seal.ts'
import { CallLedger } from './host-calls/ledger.ts'
import type { EngineRun, Isolate } from './isolate.ts'
import { toTagFacts, withSealedDigests } from './kept-tags.ts'
import { withDecidingReasons } from './messages/deciding-reasons.ts'
import { withFirstOutageMessage, withPinningFailures } from './messages/explain.ts'
import { toRecord, toResults, unpinnedWarnings, warningsOf } from './messages/reporting.ts'
import {
  planPins,
  policiesToPin,
  resolvePins,
  selectKeepingTags,
  withPatches,
  writePins,
} from './pinning.ts'
import { requireEvidence } from './required.ts'
import type { Engine, EngineCall, EngineDecision } from './types.ts'

/**
 * The mutate phase: pins digests, evaluates the policies on the pinned object and seals what that
 * proved. It always allows and never throws for anything a request can cause; validate makes up for
 * what it could not do, or denies.
 *
 * Kyverno denies in this phase when a digest cannot be resolved. Here its message goes into the
 * outcomes annotation, and validate denies with it.
 */
export function createMutate(isolate: Isolate): Engine['mutate'] {
  return async (request, call) => {
    try {
      return request.object !== null && isPatchable(request)
        ? await mutate(request, call, isolate)
        : admitted()
    } catch (thrown) {
      return unmutated(request, toAdmissionError(thrown, 'mutating'))
    }
  }
}

async function mutate(
  sent: AdmissionRequest,
  call: EngineCall,
  isolate: Isolate,
): Promise<EngineDecision> {
  const run = { call, isolate, inquiry: isolate.inquiryFor(call) }
  const first = viewOf(sent)
  const kept = await keepDigests(first, run)
  const restored = restoreDigests(kept)
  const request = withPatches(sent, restored)
  const [decision, warnings] = await Promise.all([
    pinAndSeal(request === sent ? first : viewOf(request, first), run),
    warnOfMovedTags(kept, run),
  ])
  if (kept.length === 0) return decision
  return {
    ...decision,
    patch: [...restored, ...decision.patch],
    warnings: [...warnings, ...decision.warnings],
    record: { ...decision.record, kept: kept.length, calls: run.inquiry.calls },
  }
}

async function pinAndSeal(original: RequestView, run: EngineRun): Promise<EngineDecision> {
  const { request } = original
  const { call, isolate, inquiry } = run
  const { options } = isolate
  if (await addsNoImage(original, run)) return unchanged(request)
  const matching = await isolate.select(request, call)
  const selected = await policiesToPin(matching, original, run)
  if (selected.length === 0 && matching.length > 0) return admitted()
  const applied = await applyPolicies(selected, original, call, isolate, inquiry)
  const opened = await withEarlierWebhooks(await openHandOver(request, call, options), request)
  inquiry.noteSilence(opened.seal)
  const handOver = lastingHandOver(opened, options.now(), options.outcomes.lifetimeMs)
  const pins = planPins(applied, original, await selectKeepingTags(applied.policies, original, run))
  const pinning = await resolvePins(pins, inquiry)
  const written = writePins(pins, pinning.digests)
  const pinned = withPatches(
    request,
    pinPatches(pins, withSealedDigests(pins, pinning, handOver.facts)),
  )
  const ledger = new CallLedger(handOver.facts, { isSealed: () => false })
  // With nothing to pin it is the same object, and its images are known already.
  const view = pinned === request ? original : viewOf(pinned, original)
  const { exemptions } = applied
  const evaluated = await evaluateAll(applied.policies, view, { ledger, inquiry, exemptions })
  const found = requireEvidence([...applied.findings, ...evaluated], view, ledger)
  const findings = withFirstOutageMessage(
    opened,
    withPinningFailures(withDecidingReasons(found, { view, ledger, exemptions }), pinning.failures),
    options,
  )
  const { silent } = inquiry
  const sealed = await sealFindings(findings, pinned, call, {
    ledger,
    handOver,
    silent,
    tags: toTagFacts(pins, pinning.digests),
    ...options,
  })
  const decision = admitted({
    patch: [...written, ...annotationsOn(pinned, sealed.annotations)],
    warnings: [
      ...unpinnedWarnings(pinning.failures, findings),
      // Deny policies are reported by validate, their warnings included.
      ...decide(toResults(findings).filter((each) => !each.validationActions.includes('Deny')))
        .warnings,
      // Under `deny` validate verifies nothing itself, so only this phase knows the reasons.
      ...(options.outcomes.onMissing === 'deny' ? warningsOf(findings) : []),
    ],
    record: Object.assign(toRecord(findings, { inquiry, seal: handOver.use }), {
      pinned: written.length,
      sealed:
        sealed.fault === undefined ? sealed.annotations.seal !== undefined : sealed.fault.message,
    }),
  })
  return { applied: () => appliedPolicies(findings, inquiry), ...decision }
}

/**
 * An UPDATE without a new image keeps the old object's annotations. Otherwise re-applying a
 * manifest would change the object, and controllers that copy annotations would loop.
 */
function unchanged(request: AdmissionRequest): EngineDecision {
  const annotations = {
    outcomes: annotationOf(request.oldObject, OUTCOMES_ANNOTATION),
    seal: annotationOf(request.oldObject, SEAL_ANNOTATION),
  }
  return admitted({
    patch: annotationsOn(request, annotations),
    record: { pinned: 0, kept: 0, sealed: false },
  })
}

/** A subresource stores only its own part of the object, so that annotations on it would be lost or refused. */
function annotationsOn(
  request: AdmissionRequest,
  values: OutcomeAnnotations,
): JsonPatchOperation[] {
  return (request.subResource ?? '') === '' ? annotationPatch(request.object, values) : []
}

/** After a fault nothing was proved, so incoming outcomes and seal are removed. */
function unmutated(request: AdmissionRequest, error: AdmissionError): Decision {
  return admitted({
    patch: annotationsOn(request, {}),
    warnings: [`images were not pinned: ${publicFault(error).message}`],
    record: { error: error.code, message: error.message },
  })
}
