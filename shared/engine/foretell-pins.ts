import type { RequestView } from '../policy/request-view.ts'
import { emptySeal } from '../seal/incoming.ts'
import type { CachedRun } from './apply-policies.ts'
import { keepDigests, renewTags, restoreDigests } from './existing/unchanged.ts'
import { pinTags, type ResolvePins } from './pin-tags.ts'
import { type Pinning, patchView } from './pinning.ts'
import type { Pin } from './pins.ts'
import { matchForMutate, selectPinning } from './plan-pins.ts'
import { selectOfAllWebhooks } from './policies-to-evaluate.ts'

/** What the mutate phase would do to the images of a request. */
export interface ForetoldPins extends Pinning {
  /** The request with the digests that its old object had. The pins apply to it. */
  view: RequestView
  pins: readonly Pin[]
}

/**
 * Runs mutate's own steps for all webhooks at once, and stops before it verifies anything. Every
 * command that foretells a verdict pins this way.
 */
export async function foretellPins(
  written: RequestView,
  run: CachedRun,
  resolve?: ResolvePins,
): Promise<ForetoldPins> {
  const restored = patchView(written, restoreDigests(await keepDigests(written, run)))
  const view = await renewTags(restored, run)
  const all = await selectOfAllWebhooks(view, run)
  const pinning = selectPinning(all, view)
  const selected = all.filter((each) => each.policy.isBlock || pinning.includes(each))
  const matched = await matchForMutate(selected, view, run)
  if (matched === undefined) return { view, pins: [], digests: new Map(), failures: [] }
  return { ...(await pinTags(matched, view, emptySeal({ status: 'unused' }), run, resolve)), view }
}
