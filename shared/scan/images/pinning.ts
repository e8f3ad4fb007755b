import { isPatchable } from '../../admission/patchable.ts'
import type { AdmissionRequest } from '../../admission/types.ts'
import { applyPolicies } from '../../engine/apply-policies.ts'
import { keepDigests, ofAllWebhooks } from '../../engine/existing/unchanged.ts'
import { unpinnedText } from '../../engine/messages/outage.ts'
import { withPatches } from '../../engine/mutate.ts'
import { digestOf, imagesToPin } from '../../engine/pinning.ts'
import { toAdmissionError } from '../../errors.ts'
import { pinPatches } from '../../image/pin.ts'
import { withDigest } from '../../image/reference.ts'
import { hasDigest } from '../../policy/images.ts'
import { type RequestView, viewOf } from '../../policy/request-view.ts'
import { NO_REGISTRY } from './doubts.ts'
import type { EngineRun, UnresolvedImages } from './types.ts'

/** Validate never sees a tag that mutate pins, so a tag that cannot be resolved here gets this. */
const STAND_IN_DIGEST = `sha256:${'5ca9'.repeat(16)}`

export interface PinnedRequest {
  /** With the digests that are known. */
  known: AdmissionRequest
  /** With stand-ins for the others. */
  judged: AdmissionRequest
  unresolved: UnresolvedImages
  /** Images that their registry does not have, with the message of mutate. */
  missing: ReadonlyMap<string, string>
}

/** The request as the mutating webhooks leave it, apart from their annotations. */
export async function pinRequest(sent: AdmissionRequest, run: EngineRun): Promise<PinnedRequest> {
  if (!isPatchable(sent)) return notPinned(sent)
  const request = withPatches(sent, await keepDigests(viewOf(sent), run.call, run.isolate))
  const view = viewOf(request)
  const { extraction, update } = view
  const places =
    update?.images.places ?? (extraction.status === 'ok' ? extraction.found.images : [])
  const policies = places.length === 0 ? [] : await pinningPolicies(view, run)
  const digests = new Map<string, string>()
  const unresolved = new Map<string, string>()
  const missing = new Map<string, string>()
  const standIns = new Map<string, string>()
  const standIn = (image: string, why: string) => {
    standIns.set(image, STAND_IN_DIGEST)
    unresolved.set(withDigest(image, STAND_IN_DIGEST), why)
  }
  const resolve = async (image: string) => {
    const by = policies.filter(({ images }) => images.has(image)).map(({ policy }) => policy)
    if (by.length === 0 || hasDigest(view, image) !== false) return
    if (run.settings.services === undefined) return standIn(image, NO_REGISTRY)
    try {
      digests.set(image, await digestOf(image, by, run.inquiry))
    } catch (thrown) {
      const error = toAdmissionError(thrown, 'resolving')
      if (error.code === 'REGISTRY_NOT_FOUND') missing.set(image, unpinnedText([{ image, error }]))
      else standIn(image, `could not resolve ${image}: ${error.message}`)
    }
  }
  await Promise.all([...new Set(places.map(({ image }) => image))].map(resolve))
  const known = withPatches(request, pinPatches(places, digests))
  return { known, judged: withPatches(known, pinPatches(places, standIns)), unresolved, missing }
}

export function notPinned(request: AdmissionRequest): PinnedRequest {
  return { known: request, judged: request, unresolved: new Map(), missing: new Map() }
}

async function pinningPolicies(view: RequestView, { call, isolate, inquiry }: EngineRun) {
  const selected = await ofAllWebhooks(view.request, call, isolate)
  const pinning = selected.filter(({ policy }) => policy.mutateDigest)
  const { policies } = await applyPolicies(pinning, view, call, isolate, inquiry)
  return policies.map((each) => ({ policy: each.policy, images: new Set(imagesToPin(each, view)) }))
}

export function withoutStandIns(text: string): string {
  return text.replaceAll(`@${STAND_IN_DIGEST}`, '').replaceAll(STAND_IN_DIGEST, 'sha256:…')
}
