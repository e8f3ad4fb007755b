import { applyPatch } from '../admission/patch.ts'
import { isPatchable } from '../admission/patchable.ts'
import { admitted } from '../admission/response.ts'
import type { AdmissionRequest, Decision, JsonPatchOperation } from '../admission/types.ts'
import { isOutage, toAdmissionError } from '../errors.ts'
import { lazy, startEarly } from '../lazy.ts'
import { decide, denies } from '../policy/decide.ts'
import { withStandInName } from '../policy/generated-name.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { isMutatingScope } from '../policy/types.ts'
import { dropIfAging, type IncomingSeal, openIncomingSeal } from '../seal/incoming.ts'
import { withEarlierWebhooks } from '../seal/record.ts'
import { answerMark, NOTHING_RESOLVED } from './answer-mark.ts'
import { type Applied, applyPolicies, type CachedRun } from './apply-policies.ts'
import { findDigestEffects } from './digest-effects/find.ts'
import type { Guarded, Unguarded } from './digest-effects/guard.ts'
import { evaluateForSeal } from './evaluate-for-seal.ts'
import { appliedPolicies } from './event-data.ts'
import { recordDigestManagers } from './existing/digest-managers.ts'
import { warnOfDroppedDigests, warnOfOldDigests } from './existing/old-digests.ts'
import {
  addsNoImage,
  keepDigests,
  mayUnpin,
  ofAllWebhooks,
  renewTags,
  restoreDigests,
} from './existing/unchanged.ts'
import type { Finding } from './finding.ts'
import { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun, InstanceState } from './instance.ts'
import { warnOfIgnoredAnnotation, warnOfUnwantedPins } from './messages/pin-annotation.ts'
import { exceptionErrorWarnings, toRecord, unpinnedWarnings } from './messages/reporting.ts'
import { annotationsOn, keepAnnotations, unmutated } from './own-annotations.ts'
import { type Pinned, pinTags } from './pin-tags.ts'
import { leavesTagsToPods, type Pin, patchView, policiesToPin, writePins } from './pinning.ts'
import { selectMatching } from './policies-to-evaluate.ts'
import { isLeftOut, listReported } from './reported.ts'
import { type Sealed, type SealingOptions, sealFindings } from './sealing.ts'
import { toTagFacts } from './tag-facts.ts'
import type { Engine, EngineDecision } from './types.ts'
import { isFromTerraform, mustStayAsSent } from './unsealed-workloads.ts'
import { toResults } from './verdict.ts'

const loadMutating = lazy(() => import('./mutating/request.ts'))
const loadOldTags = lazy(() => import('./existing/old-tags.ts'))
const loadGuard = lazy(() => import('./digest-effects/guard.ts'))

/**
 * The mutate phase: pins digests, evaluates the policies on the pinned object and seals what that
 * proved. It always allows and never throws for anything a request can cause; validate makes up for
 * what it could not do, or denies.
 *
 * Kyverno denies in this phase when a digest cannot be resolved. Here its message goes into the
 * outcomes annotation, and validate denies with it.
 *
 * MutatingPolicies have calls of their own, which come first and may deny.
 */
export function createMutate(instance: InstanceState): Engine['mutate'] {
  return async (request, call) => {
    if (isMutatingScope(call.scope))
      return (await loadMutating()).applyMutatingPolicies(request, call, instance)
    try {
      return request.object !== null && isPatchable(request)
        ? await mutate(createView(withStandInName(request)), {
            call,
            instance,
            resolver: instance.createResolver(call, request),
          })
        : admitted()
    } catch (thrown) {
      const error = toAdmissionError(thrown, 'mutating')
      const decision = unmutated(request, error)
      // After an error that may pass, mutate has decided nothing, so the digest map may step in.
      return isOutage(error) ? decision : withAnswer(decision, request)
    }
  }
}

type Forms = Pick<Unguarded, 'written' | 'view'>
type Mutation = EngineDecision & Partial<Pick<Guarded, 'staysAsWritten'>>

/** Writes stored digests back, and asks about their tags while the rest of the phase runs. */
async function mutate(sent: RequestView, run: EngineRun): Promise<EngineDecision> {
  const kept = await keepDigests(sent, run)
  const restored = restoreDigests(kept)
  const view = patchView(sent, restored)
  const [{ staysAsWritten, ...decision }, warnings] = await Promise.all([
    pinAllAndSeal({ written: sent, view }, run),
    warnOfOldDigests(view, kept, run),
  ])
  if (staysAsWritten) return decision
  const { calls } = run.resolver
  const hasAsked = view.update !== undefined && (kept.length > 0 || calls.registry !== 0)
  return {
    ...decision,
    patch: [...restored, ...decision.patch, ...(await recordManagers(view, decision, run))],
    warnings: [
      ...warnOfIgnoredAnnotation(view.request),
      ...warnOfDroppedDigests(view, run),
      ...warnings,
      ...decision.warnings,
    ],
    record: { ...decision.record, ...(hasAsked && { kept: kept.length, calls }) },
  }
}

/** The old tags that an update pins are new images to the rest of the phase. */
async function pinAllAndSeal({ written, view }: Forms, run: EngineRun): Promise<Mutation> {
  if (!run.call.pinsOldTags || view.update === undefined)
    return pinAndSeal({ written, view: await renewTags(view, run) }, run)
  const { patch, warnings } = await (await loadOldTags()).pinOldTags(view, run)
  const decision = await pinAndSeal(
    { written, view: await renewTags(patchView(view, patch), run) },
    run,
  )
  if (decision.staysAsWritten) return decision
  return {
    ...decision,
    patch: [...patch, ...decision.patch],
    warnings: [...warnings, ...decision.warnings],
    record: { ...decision.record, ...(patch.length > 0 && { oldTags: patch.length }) },
  }
}

/** Records who supplied each digest, if a later update of the object could remove digests. */
async function recordManagers(
  view: RequestView,
  { patch }: Decision,
  run: EngineRun,
): Promise<JsonPatchOperation[]> {
  const { request } = view
  if (request.object === null || request.subResource || !mayUnpin(request)) return []
  // Terraform reports each annotation that it has not written as a change.
  if (isFromTerraform(request)) return []
  const pinned = applyPatch(request.object, patch)
  return recordDigestManagers(view, pinned, await ofAllWebhooks(request, run))
}

async function pinAndSeal({ written, view }: Forms, run: EngineRun): Promise<Mutation> {
  if (await addsNoImage(view, run))
    return mustStayAsSent(view.request, run)
      ? admitted()
      : withAnswer(keepAnnotations(view.request), view.request)
  const matched = await matchForMutate(await selectMatching(view, run), view, run)
  if (matched === undefined) return withAnswer(admitted(), view.request)
  const incoming = await openEarlierSeal(view.request, run)
  const key = startFetchingKey(matched, view, incoming, run)
  const callCache = new CallCache(incoming.facts, { isSealed: () => false })
  const guarded = await pinAndEvaluate({ written, view, matched, incoming }, { callCache, ...run })
  const { pinned, evaluation, staysAsWritten } = guarded
  const reported = listReported(evaluation.findings, pinned.view, run.call)
  const sealed = await sealFacts(guarded, { incoming, key, reported }, run)
  const decision = respond({ pinned, findings: reported, sealed, incoming }, run)
  return { ...withAnswer(decision, view.request, pinned), staysAsWritten }
}

/** Takes the longer way only if a digest would change what a denying policy applies to. */
async function pinAndEvaluate(unguarded: Unguarded, run: CachedRun): Promise<Guarded> {
  const { written, view, matched, incoming } = unguarded
  const pinned = await pinTags(matched, view, incoming, run)
  const stored = pinned.pins.every(({ isWritten }) => isWritten)
    ? pinned.view
    : patchView(view, writePins(pinned.pins, pinned.digests))
  if ((await findDigestEffects({ written, pinned: stored }, run)).length > 0)
    return (await loadGuard()).pinAndGuard(unguarded, run)
  const evaluation = await evaluateForSeal(matched, pinned, incoming, run)
  return { pinned, evaluation, passed: [], staysAsWritten: false }
}

/** Adds mutate's answer to the mark of the digest map, if the Pod has one. */
function withAnswer(
  decision: EngineDecision,
  request: AdmissionRequest,
  resolved = NOTHING_RESOLVED,
): EngineDecision {
  const answer = answerMark(request, resolved)
  return answer.length === 0 ? decision : { ...decision, patch: [...decision.patch, ...answer] }
}

/**
 * Selects the policies whose results are sealed. If the selection is empty, mutate only removes any
 * seal and outcomes that came with the object. Undefined means that the object must not be changed.
 */
export async function matchForMutate(
  matching: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<Applied | undefined> {
  const selected = await policiesToPin(matching, view, run)
  if (selected.length === 0 && matching.length > 0) return undefined
  const applied = await applyPolicies(selected, view, run)
  if (!(await leavesTagsToPods(applied.policies, view, run))) return applied
  return mustStayAsSent(view.request, run) ? undefined : applyPolicies([], view, run)
}

/** Opens the seal that an earlier webhook of this request, or an earlier request, has left. */
async function openEarlierSeal(
  request: AdmissionRequest,
  { call, instance: { options }, resolver }: EngineRun,
): Promise<IncomingSeal> {
  const seal = await withEarlierWebhooks(await openIncomingSeal(request, call, options), request)
  resolver.noteSeal(seal.opened)
  return dropIfAging(seal, options.now(), options.outcomes.lifetimeMs)
}

/** Asks for the sealing key beside the registry's calls. An open seal may be reused, and needs none. */
function startFetchingKey(
  { policies }: Applied,
  view: RequestView,
  { opened }: IncomingSeal,
  { call, instance: { options } }: EngineRun,
): SealingOptions['key'] {
  if (opened !== undefined || policies.every((each) => isLeftOut(each, view))) return undefined
  return options.keyRing && startEarly(options.keyRing.current(options.now(), call.signal))
}

function sealFacts(
  {
    evaluation: { findings, unreported, callCache },
    pinned: { view, pins, digests },
    passed,
  }: Guarded,
  { incoming, key, reported }: Pick<SealingOptions, 'incoming' | 'key' | 'reported'>,
  { call, instance, resolver: { silent } }: EngineRun,
): Promise<Sealed> {
  // Default deny has to know which digests a signer's match conditions would not have seen.
  const isWanted = ({ isWritten, policy }: Pin) =>
    !isWritten || passed.some((each) => each.policy.hash === policy.hash)
  const tags = toTagFacts(pins.filter(isWanted), digests)
  return sealFindings(findings, view.request, call, {
    callCache,
    reported,
    unreported,
    incoming,
    key,
    silent,
    tags,
    ...instance.options,
  })
}

interface Results {
  pinned: Pinned
  findings: readonly Finding[]
  sealed: Sealed
  incoming: IncomingSeal
}

function respond(
  { pinned, findings, sealed, incoming }: Results,
  { instance, resolver }: EngineRun,
): EngineDecision {
  const written = writePins(pinned.pins, pinned.digests)
  // Deny policies are reported by validate, their warnings included.
  const { warnings, warnsOfFailure } = decide(toResults(findings).filter((each) => !denies(each)))
  const decision = admitted({
    ...(warnsOfFailure && { warnsOfFailure }),
    patch: [...written, ...annotationsOn(pinned.view.request, sealed.annotations)],
    warnings: [
      ...unpinnedWarnings(pinned.failures, findings),
      ...warnOfUnwantedPins(pinned.view.request, pinned.pins, pinned.digests),
      ...warnings,
      // With `onMissing: deny`, validate calls no registry, so only mutate knows why an exception
      // could not be evaluated for a tag.
      ...(instance.options.outcomes.onMissing === 'deny' ? exceptionErrorWarnings(findings) : []),
    ],
    record: Object.assign(toRecord(findings, { resolver, seal: incoming.use }), {
      pinned: written.length,
      sealed:
        sealed.error === undefined ? sealed.annotations.seal !== undefined : sealed.error.message,
    }),
  })
  return { applied: () => appliedPolicies(findings, resolver), ...decision }
}
