import type { RequestView } from '../policy/request-view.ts'
import type { IncomingSeal } from '../seal/incoming.ts'
import type { Resolved } from './answer-mark.ts'
import type { Applied, CachedRun } from './apply-policies.ts'
import { withSealedDigests } from './kept-tags.ts'
import { checkMirroredTags } from './mirrored-tags.ts'
import { type Pinning, patchView, resolvePins } from './pinning.ts'
import { applyPins } from './pins.ts'
import { planPins } from './plan-pins.ts'

export interface Pinned extends Pinning, Resolved {
  /** The object with all digests, those that are not written included. */
  view: RequestView
}

export type ResolvePins = typeof resolvePins

/** Plans and resolves the pins of one call of mutate. */
export async function pinTags(
  matched: Applied,
  view: RequestView,
  { facts }: IncomingSeal,
  run: CachedRun,
  resolve: ResolvePins = resolvePins,
): Promise<Pinned> {
  const { pins } = await planPins(matched, view, run)
  const resolved = await resolve(pins, run.resolver)
  const mirrored = { applied: matched, view, pins, ...run }
  const pinning = { ...resolved, digests: await checkMirroredTags(resolved.digests, mirrored) }
  const patches = applyPins(pins, withSealedDigests(pins, pinning, facts))
  return { pins, view: patchView(view, patches), ...pinning }
}
