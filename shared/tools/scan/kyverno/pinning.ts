import { isPatchable } from '../../../admission/patchable.ts'
import type { AdmissionRequest } from '../../../admission/types.ts'
import { type Applied, applyPolicies } from '../../../engine/apply-policies.ts'
import {
  keepDigests,
  ofAllWebhooks,
  renewTags,
  restoreDigests,
} from '../../../engine/existing/unchanged.ts'
import { planKeptTags } from '../../../engine/kept-tags.ts'
import { describeUnpinned } from '../../../engine/messages/outage.ts'
import { checkMirroredTags } from '../../../engine/mirrored-tags.ts'
import {
  groupByTag,
  type Pin,
  patchView,
  planPins,
  policiesToPin,
  resolvePins,
  withPatches,
  writePins,
} from '../../../engine/pinning.ts'
import { pinPatches } from '../../../image/pin.ts'
import { withDigest } from '../../../image/reference.ts'
import { STAND_IN_DIGEST } from '../../../policy/digest-reads.ts'
import { hasDigest } from '../../../policy/images.ts'
import { createView, type RequestView } from '../../../policy/request-view.ts'
import { findTags } from '../../../policy/tags.ts'
import type { Examination } from './checks.ts'
import type { ScanRun } from './types.ts'
import { NO_REGISTRY, ScanCallCache } from './unknown.ts'

/**
 * The request as the mutating webhooks leave it, apart from their annotations: `known` with the
 * digests that are known, and `judged` with placeholders for the others.
 */
export async function pinRequest(
  sent: AdmissionRequest,
  run: ScanRun,
): Promise<{ known: AdmissionRequest; judged: AdmissionRequest }> {
  if (!isPatchable(sent)) return { known: sent, judged: sent }
  const asSent = createView(sent)
  const restored = patchView(asSent, restoreDigests(await keepDigests(asSent, run)))
  const view = await renewTags(restored, run)
  const pinning = (await ofAllWebhooks(view.request, run)).filter(
    (each) => each.policy.mutateDigest && findTags(each, view).length > 0,
  )
  const applied = await applyPolicies(await policiesToPin(pinning, view, run), view, run)
  const { pins } = await planPins(applied, view, run)
  const { resolved, standIns } = await resolveTags(pins, view, run)
  const callCache = new ScanCallCache(run)
  const digests = await checkMirroredTags(resolved, { ...run, applied, view, pins, callCache })
  return {
    known: withPatches(view.request, writePins(pins, digests)),
    judged: withPatches(view.request, writePins(pins, new Map([...digests, ...standIns]))),
  }
}

/**
 * Adds digests to the tags that mutate leaves unpinned, for evaluation only. Returns that view, and
 * the policies (`demanding`) that must see the request as it was sent instead.
 */
export async function pinKeptTags(applied: Applied, exam: Examination) {
  const { view, callCache } = exam
  const { pins, open, demanding } = await planKeptTags(applied, view, exam)
  const { resolved, standIns } = await resolveTags(open, view, exam)
  const patches = pinPatches(pins, new Map([...resolved, ...standIns]))
  return { view: callCache.viewOf(withPatches(view.request, patches), view), demanding }
}

/** Resolves tags to digests, and records in `run` why a tag got a placeholder or no digest. */
async function resolveTags(pins: readonly Pin[], view: RequestView, run: ScanRun) {
  const tags = pins.filter(({ image }) => hasDigest(view, image) === false)
  const standIns = new Map<string, string>()
  const standIn = (image: string, why: string) => {
    standIns.set(image, STAND_IN_DIGEST)
    run.unresolved.set(withDigest(image, STAND_IN_DIGEST), why)
  }
  if (run.settings.services === undefined) {
    for (const image of groupByTag(tags).keys()) standIn(image, NO_REGISTRY)
    return { resolved: new Map<string, string>(), standIns }
  }
  const { digests, errors } = await resolvePins(tags, run.resolver)
  for (const { image, error } of errors) {
    if (error.code === 'REGISTRY_NOT_FOUND')
      run.missing.set(image, describeUnpinned([{ image, error }]))
    else standIn(image, `could not resolve ${image}: ${error.message}`)
  }
  return { resolved: digests, standIns }
}
