import { isPatchable } from '../../../admission/patchable.ts'
import type { AdmissionRequest } from '../../../admission/types.ts'
import type { Applied } from '../../../engine/apply-policies.ts'
import { foretellPins } from '../../../engine/foretell-pins.ts'
import { planKeptTags } from '../../../engine/kept-tags.ts'
import { describeUnpinned } from '../../../engine/messages/outage.ts'
import { groupByTag, resolvePins, withPatches } from '../../../engine/pinning.ts'
import { applyPins, type Pin, writePins } from '../../../engine/pins.ts'
import { withDigest } from '../../../image/reference.ts'
import { STAND_IN_DIGEST } from '../../../policy/digest-reads.ts'
import { hasDigest } from '../../../policy/images.ts'
import { createView, type RequestView } from '../../../policy/request-view.ts'
import type { Examination } from './checks.ts'
import type { ScanRun } from './types.ts'
import { NO_REGISTRY, ScanCallCache } from './unknown.ts'

/** A request as the mutating webhooks leave it, apart from their annotations. */
export interface PinnedRequest {
  /** It has the digests that are known. */
  known: AdmissionRequest
  /** It also has placeholders for the other digests. */
  judged: AdmissionRequest
}

export function leaveUnpinned(sent: AdmissionRequest): PinnedRequest {
  return { known: sent, judged: sent }
}

export async function pinRequest(sent: AdmissionRequest, run: ScanRun): Promise<PinnedRequest> {
  if (!isPatchable(sent)) return leaveUnpinned(sent)
  const written = createView(sent)
  const { view, pins, digests } = await foretellPins(
    written,
    { ...run, callCache: new ScanCallCache(run) },
    async (planned) => ({
      digests: await resolveTags(planned, written, run),
      failures: [],
      errors: [],
    }),
  )
  const real = new Map([...digests].filter(([, digest]) => digest !== STAND_IN_DIGEST))
  const known = withPatches(view.request, writePins(pins, real))
  const isGuessed = pins.some(
    ({ image, isWritten }) => isWritten && digests.get(image) === STAND_IN_DIGEST,
  )
  const judged = isGuessed ? withPatches(view.request, writePins(pins, digests)) : known
  // A Pod has the digests of its pinned template from the start, also those that are not known.
  const inherited = run.asked.addedImages ?? []
  const addedDigests = judged.addedDigests?.filter((image) => !inherited.includes(image))
  return { known, judged: inherited.length > 0 && isGuessed ? { ...judged, addedDigests } : judged }
}

/**
 * Adds digests to the tags that mutate leaves unpinned, for evaluation only. Returns that view, and
 * the policies (`demanding`) that must see the request as it was sent instead.
 */
export async function pinKeptTags(applied: Applied, exam: Examination) {
  const { view, callCache } = exam
  const { pins, open, demanding } = await planKeptTags(applied, view, exam)
  const patches = applyPins(pins, await resolveTags(open, view, exam))
  return { view: callCache.viewOf(withPatches(view.request, patches), view), demanding }
}

/** Resolves tags to digests, and records in `run` why a tag got a placeholder or no digest. */
async function resolveTags(pins: readonly Pin[], view: RequestView, run: ScanRun) {
  const tags = pins.filter(({ image }) => hasDigest(view, image) === false)
  const standIns = new Map<string, string>()
  const standIn = (image: string, why: string) => {
    standIns.set(image, STAND_IN_DIGEST)
    run.unresolved.set(withDigest(image, STAND_IN_DIGEST), why)
    for (const pin of tags) if (pin.onlyTo && pin.image === image) run.undecided.set(pin, why)
  }
  if (run.settings.services === undefined) {
    for (const image of groupByTag(tags).keys()) standIn(image, NO_REGISTRY)
    return standIns
  }
  const { digests, errors } = await resolvePins(tags, run.resolver)
  for (const { image, error } of errors) {
    if (error.code === 'REGISTRY_NOT_FOUND')
      run.missing.set(image, describeUnpinned([{ image, error }]))
    else standIn(image, `could not resolve ${image}: ${error.message}`)
  }
  return new Map([...digests, ...standIns])
}
