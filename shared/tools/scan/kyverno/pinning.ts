import { isControllerOwned } from '../../../admission/owner.ts'
import { isPatchableIfUnowned } from '../../../admission/patchable.ts'
import type { AdmissionRequest } from '../../../admission/types.ts'
import { applyPolicies } from '../../../engine/apply-policies.ts'
import type { Applied } from '../../../engine/evaluation.ts'
import { withoutJudgedPods } from '../../../engine/existing/controlled.ts'
import { keepDigests, ofAllWebhooks, restoreDigests } from '../../../engine/existing/unchanged.ts'
import { describeUnpinned } from '../../../engine/messages/outage.ts'
import { checkMirroredTags } from '../../../engine/mirrored-tags.ts'
import {
  findDigest,
  getPurpose,
  groupByTag,
  patchView,
  planPins,
  policiesToPin,
  selectKeepingTags,
  withPatches,
  writePins,
} from '../../../engine/pinning.ts'
import { toAdmissionError } from '../../../errors.ts'
import { pinPatches } from '../../../image/pin.ts'
import { withDigest } from '../../../image/reference.ts'
import { hasDigest } from '../../../policy/images.ts'
import { createView, type RequestView } from '../../../policy/request-view.ts'
import { findTags } from '../../../policy/tags.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { ScanRun, UnresolvedImages } from './types.ts'
import { NO_REGISTRY, ScanCallCache } from './unknown.ts'

/**
 * The placeholder digest for a tag that cannot be resolved, because validate only sees pinned
 * images.
 */
const STAND_IN_DIGEST = `sha256:${'5ca9'.repeat(16)}`

export interface PinnedRequest {
  /** The request with the digests that are known and get written. */
  known: AdmissionRequest
  /** The request with all evaluated digests, and placeholders for the unknown ones. */
  judged: AdmissionRequest
  /** The same without the digests that are not written; absent if all are. */
  stored?: AdmissionRequest
  unresolved: UnresolvedImages
  /** Images that their registry does not have, with the message of mutate. */
  missing: ReadonlyMap<string, string>
}

/** The request as the mutating webhooks leave it, apart from their annotations. */
export async function pinRequest(sent: AdmissionRequest, run: ScanRun): Promise<PinnedRequest> {
  const asSent = createView(sent)
  if (!isPatchableIfUnowned(sent) || (await isLeftToPods(asSent, run))) return notPinned(sent)
  const kept = isControllerOwned(sent) ? [] : await keepDigests(asSent, run)
  const view = patchView(asSent, restoreDigests(kept))
  const { request } = view
  const applied = await applyPinningPolicies(view, run)
  const pins = planPins(applied, view, await selectKeepingTags(applied.policies, view, run))
  const resolved = new Map<string, string>()
  const unresolved = new Map<string, string>()
  const missing = new Map<string, string>()
  const standIns = new Map<string, string>()
  const standIn = (image: string, why: string) => {
    standIns.set(image, STAND_IN_DIGEST)
    unresolved.set(withDigest(image, STAND_IN_DIGEST), why)
  }
  const resolve = async ([image, by]: [string, CompiledPolicy[]]) => {
    if (hasDigest(view, image) !== false) return
    if (run.settings.services === undefined) return standIn(image, NO_REGISTRY)
    try {
      resolved.set(image, await findDigest(image, by, getPurpose(image, pins), run.resolver))
    } catch (thrown) {
      const error = toAdmissionError(thrown, 'resolving')
      if (error.code === 'REGISTRY_NOT_FOUND')
        missing.set(image, describeUnpinned([{ image, error }]))
      else standIn(image, `could not resolve ${image}: ${error.message}`)
    }
  }
  await Promise.all([...groupByTag(pins)].map(resolve))
  const callCache = new ScanCallCache(run, unresolved)
  const mirrored = { applied, view, pins, resolver: run.resolver, callCache }
  const digests = await checkMirroredTags(resolved, mirrored)
  const known = withPatches(request, writePins(pins, digests))
  const all = new Map([...digests, ...standIns])
  const judged = withPatches(request, pinPatches(pins, all))
  if (pins.every(({ isWritten }) => isWritten)) return { known, judged, unresolved, missing }
  return { known, judged, stored: withPatches(request, writePins(pins, all)), unresolved, missing }
}

async function isLeftToPods(view: RequestView, run: ScanRun): Promise<boolean> {
  if (!isControllerOwned(view.request)) return false
  return (await withoutJudgedPods(await ofAllWebhooks(view.request, run), view, run)).length === 0
}

export function notPinned(request: AdmissionRequest): PinnedRequest {
  return { known: request, judged: request, unresolved: new Map(), missing: new Map() }
}

async function applyPinningPolicies(view: RequestView, run: ScanRun): Promise<Applied> {
  const selected = await ofAllWebhooks(view.request, run)
  const pinning = selected.filter(
    (each) => each.policy.mutateDigest && findTags(each, view).length > 0,
  )
  const left = await policiesToPin(pinning, view, run)
  return applyPolicies(left, view, run)
}

export function withoutStandIns(text: string): string {
  return text.replaceAll(`@${STAND_IN_DIGEST}`, '').replaceAll(STAND_IN_DIGEST, 'sha256:…')
}
