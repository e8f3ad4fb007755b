import type { RequestView } from '../../policy/request-view.ts'
import { findTags } from '../../policy/tags.ts'
import { policyKey } from '../../policy/types.ts'
import { emptySeal } from '../../seal/incoming.ts'
import type { CachedRun } from '../apply-policies.ts'
import { keepDigests, renewTags, restoreDigests } from '../existing/unchanged.ts'
import { matchForMutate } from '../mutate.ts'
import type { ResolvePins } from '../pin-tags.ts'
import { type Pin, type Pinning, patchView } from '../pinning.ts'
import type { PolicyMatch } from '../types.ts'
import { type DigestEffect, selectOfAllWebhooks } from './find.ts'
import { matchDespiteDigests, pinForAll } from './guard.ts'

/** What the mutate phase would do to the images of a request. */
export interface ForetoldPins extends Pinning {
  /** The request with the digests that its old object had. The pins apply to it. */
  view: RequestView
  pins: readonly Pin[]
  /** The denying policies that the digests take images out of, and that mutate evaluates itself. */
  takenOut: readonly DigestEffect[]
}

/**
 * Runs mutate's own steps for all webhooks at once, and stops before it verifies anything. Every
 * command that foretells a verdict pins this way. If a policy of `takenOut` fails, the request is
 * denied, so the pins are right for each request that gets in.
 */
export async function foretellPins(
  written: RequestView,
  run: CachedRun,
  resolve?: ResolvePins,
): Promise<ForetoldPins> {
  const restored = patchView(written, restoreDigests(await keepDigests(written, run)))
  const view = await renewTags(restored, run)
  const pinning = (await selectOfAllWebhooks(view, run)).filter(
    (each) => each.policy.mutateDigest && findTags(each, view).length > 0,
  )
  const matched = await matchForMutate(pinning, view, run)
  if (matched === undefined)
    return { view, pins: [], digests: new Map(), failures: [], takenOut: [] }
  const incoming = emptySeal({ status: 'unused' })
  const { pinned, effects } = await pinForAll(
    { written, view, matched, incoming, resolve },
    [],
    run,
  )
  return { ...pinned, view, takenOut: effects }
}

/** Lets validate evaluate the policies that mutate would have evaluated in its place. */
export function matchTakenOut(
  match: PolicyMatch,
  { takenOut }: Pick<ForetoldPins, 'takenOut'>,
): PolicyMatch {
  const key = policyKey(match.prepared.policy)
  const effect = takenOut.find(({ prepared }) => policyKey(prepared.policy) === key)
  return effect ? matchDespiteDigests(match, effect) : match
}

/** True if a policy finds an image only as a tag, so that it has to be evaluated on the request as written. */
export function needsWrittenTags({ takenOut }: Pick<ForetoldPins, 'takenOut'>): boolean {
  return takenOut.some(({ losesImage }) => losesImage)
}
