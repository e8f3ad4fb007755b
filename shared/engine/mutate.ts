import { applyPatch } from '../admission/patch.ts'
import { isPatchable } from '../admission/patchable.ts'
import { admitted } from '../admission/response.ts'
import type { AdmissionRequest, Decision, JsonPatchOperation } from '../admission/types.ts'
import { isOutage, toAdmissionError } from '../errors.ts'
import { lazy, startEarly } from '../lazy.ts'
import { decide, denies } from '../policy/decide.ts'
import { withStandInName } from '../policy/generated-name.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { isMutatingScope } from '../policy/types.ts'
import { listPinnedTexts, listSealedAdded, listUnsealedAdded } from '../seal/added-digests.ts'
import { dropIfAging, type IncomingSeal, openIncomingSeal } from '../seal/incoming.ts'
import { withEarlierWebhooks } from '../seal/record.ts'
import { answerMark, NOTHING_RESOLVED } from './answer-mark.ts'
import type { Applied } from './apply-policies.ts'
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
import { patchView, withPatches } from './pinning.ts'
import { writePins } from './pins.ts'
import { matchForMutate } from './plan-pins.ts'
import { selectMatching } from './policies-to-evaluate.ts'
import { isLeftOut, listReported } from './reported.ts'
import { readResolvedTags } from './resolved-tags.ts'
import { type Sealed, type SealingOptions, sealFindings } from './sealing.ts'
import { toTagFacts } from './tag-facts.ts'
import type { Engine, EngineDecision } from './types.ts'
import { isFromTerraform, mustStayAsSent } from './unsealed-workloads.ts'
import { toResults } from './verdict.ts'

const loadMutating = lazy(() => import('./mutating/request.ts'))
const loadOldTags = lazy(() => import('./existing/old-tags.ts'))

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
        ? await mutate(withStandInName(request), {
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

/** Writes stored digests back, and asks about their tags while the rest of the phase runs. */
async function mutate(request: AdmissionRequest, run: EngineRun): Promise<EngineDecision> {
  const incoming = await openEarlierSeal(request, run)
  run.resolver.noteResolvedTags(() => readResolvedTags(request, incoming, run))
  const sent = createView({ ...request, addedDigests: request.addedDigests ?? incoming.added })
  const kept = await keepDigests(sent, run)
  const restored = restoreDigests(kept)
  const view = patchView(sent, restored)
  const [decision, warnings] = await Promise.all([
    pinAllAndSeal(view, incoming, run),
    warnOfOldDigests(view, kept, run),
  ])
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
async function pinAllAndSeal(
  view: RequestView,
  incoming: EarlierSeal,
  run: EngineRun,
): Promise<EngineDecision> {
  if (!run.call.pinsOldTags || view.update === undefined)
    return pinAndSeal(await renewTags(view, run), incoming, run)
  const { patch, warnings } = await (await loadOldTags()).pinOldTags(view, run)
  const decision = await pinAndSeal(await renewTags(patchView(view, patch), run), incoming, run)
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

async function pinAndSeal(
  view: RequestView,
  incoming: EarlierSeal,
  run: EngineRun,
): Promise<EngineDecision> {
  if (await addsNoImage(view, run))
    return mustStayAsSent(view.request, run)
      ? admitted()
      : withAnswer(keepAnnotations(view.request), view.request)
  const matched = await matchForMutate(await selectMatching(view, run), view, run)
  if (matched === undefined) return withAnswer(admitted(), view.request)
  const key = startFetchingKey(matched, view, incoming, run)
  const cached = { callCache: new CallCache(incoming.facts, { isSealed: () => false }), ...run }
  const pinned = await pinTags(matched, view, incoming, cached)
  const evaluation = await evaluateForSeal(matched, pinned, incoming, cached)
  const reported = listReported(evaluation.findings, pinned.view, run.call)
  const written = writePins(pinned.pins, pinned.digests)
  const { addedDigests: added = [] } = withPatches(view.request, written)
  const sealed = await sealFindings(evaluation.findings, pinned.view.request, run.call, {
    callCache: cached.callCache,
    reported,
    unreported: evaluation.unreported,
    incoming,
    key,
    silent: run.resolver.silent,
    tags: toTagFacts(pinned.pins, pinned.digests),
    added,
    ...run.instance.options,
  })
  const hasFailed = run.instance.options.keyRing && sealed.annotations.seal === undefined
  const unsealed = [...incoming.unsealed, ...(hasFailed ? added : [])].join(' ')
  if (unsealed !== '') sealed.annotations.unsealed = unsealed
  const decision = respond({ pinned, written, findings: reported, sealed, incoming }, run)
  return withAnswer(decision, view.request, pinned)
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

/** The seal that came with the object, and the images that earlier calls of this request have pinned. */
interface EarlierSeal extends IncomingSeal {
  added: readonly string[]
  unsealed: readonly string[]
}

/** Opens the seal that an earlier webhook of this request, or an earlier request, has left. */
async function openEarlierSeal(
  request: AdmissionRequest,
  { call, instance: { options }, resolver }: EngineRun,
): Promise<EarlierSeal> {
  const seal = await withEarlierWebhooks(await openIncomingSeal(request, call, options), request)
  resolver.noteSeal(seal.opened)
  // A seal that is refused was made for another object, as in an exported manifest.
  const isForeign = seal.use.status === 'refused'
  const sealed = listSealedAdded(request, seal)
  const present = sealed.length > 0 ? listPinnedTexts(request.object) : []
  const added = sealed.filter((image) => present.includes(image))
  const unsealed = isForeign ? [] : listUnsealedAdded(request, seal)
  const usable = dropIfAging(seal, options.now(), options.outcomes.lifetimeMs)
  // Nothing can prove again who has added a digest, so a new seal must not say it in place of an old one.
  return usable.opened
    ? { added, unsealed, ...usable }
    : { added: [], unsealed: [...unsealed, ...added], ...usable }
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

interface Results {
  pinned: Pinned
  written: readonly JsonPatchOperation[]
  findings: readonly Finding[]
  sealed: Sealed
  incoming: IncomingSeal
}

function respond(
  { pinned, written, findings, sealed, incoming }: Results,
  { instance, resolver }: EngineRun,
): EngineDecision {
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
