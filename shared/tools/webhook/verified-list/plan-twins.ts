import { deniesBareTags } from '../../../policy/bare-tags.ts'
import { groupIntoEntries, type Prepared } from '../entries.ts'
import { groupInOrder } from '../mutating.ts'
import { checksImages, mutates } from '../sources.ts'
import { getTimeout, type Shortened } from '../timeout.ts'
import type { WebhookOptions } from '../types.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import { listPinningExemptTags } from './exempt-tags.ts'
import { findList, type PlannedList } from './lists.ts'
import { HAS_NO_TWIN, type Obstacle } from './obstacles.ts'
import { failsOpen, fitTimeout, groupExclusive, maySharePod, shortenTrials } from './twin-time.ts'

interface Plan {
  lists: PlannedList[]
  obstacles: Obstacle[]
  shortened?: Shortened
}

/**
 * Decides which webhooks that pin get a twin that fails open.
 *
 * For the exempt tags of listed Pods, a webhook that fails open needs none. One that fails closed
 * gets a twin, unless the request would then time out in a network that drops packets. In that case
 * it takes those Pods itself, and its policies are obstacles.
 *
 * For the Pods that the digest map has marked, a webhook gets a twin only if validate denies each
 * tag that the twin leaves bare.
 *
 * Trials are shortened to leave time for the twins, and for the Pods that need none, also in a
 * cluster without the verified list.
 *
 * @param inMutate those of `policies` that get a mutating webhook
 */
export async function planTwins(
  plan: Plan,
  policies: readonly Prepared[],
  inMutate: readonly Prepared[],
  options: WebhookOptions,
): Promise<Plan> {
  if (!options.replacements && policies.every(({ failure }) => failure === 'fail')) return plan
  const pinning = await groupIntoEntries(inMutate.filter(({ source }) => checksImages(source)))
  const candidates = pinning.flatMap((entry) => {
    const list = findList(plan.lists, entry.sources)
    // In audit mode, mutate pins nothing.
    if (list === undefined || options.replacements?.isAuditMode) return []
    const resolving = listPinningExemptTags(list, entry, policies)
    // A policy that pins only for an exception denies the tag without that digest.
    const mayMap =
      options.replacements?.hasDigestMap === true &&
      entry.sources.every(
        ({ base }) => deniesBareTags(base) || (!base.mutateDigest && options.onMissing !== 'deny'),
      )
    return resolving.length > 0 || mayMap ? [{ entry, list, resolving, mayMap }] : []
  })
  const validating = await groupIntoEntries(policies.filter(({ source }) => !mutates(source)))
  const open = {
    mutating: groupInOrder(policies.filter(({ source }) => mutates(source))).filter(failsOpen),
    pinning: pinning.filter(failsOpen),
    validating: validating.filter(failsOpen),
  }
  const listClosed = (some: typeof candidates) =>
    some.map(({ entry }) => entry).filter((entry) => !failsOpen(entry))
  const mapped = candidates.filter(({ mayMap }) => mayMap).map(({ entry }) => entry)
  const ofPods = validating.filter((entry) => matchesWorkload(entry.rules, PODS, ['CREATE']))
  const twinned = listClosed(candidates)
  const ofExempt = listClosed(candidates.filter(({ resolving }) => resolving.length > 0))
  const inTurn = groupExclusive([...open.mutating, ...open.pinning])
  const shortened = shortenTrials({ mapped, ofExempt, twinned, ofPods }, { open, inTurn, options })
  const waits = { open, inTurn, options, shortened }
  // The twins of the digest map must not take the time that those of exempt tags need.
  const crowded = ofExempt.filter((entry) => fitTimeout(entry, twinned, waits) === undefined)
  const wanted = candidates.filter(
    ({ entry, resolving }) =>
      resolving.length > 0 || !crowded.some((other) => maySharePod(other, entry)),
  )
  const closed = listClosed(wanted)
  const planned = wanted.map(({ entry, list, resolving, mayMap }) => {
    const isOpen = failsOpen(entry)
    const twinSeconds = isOpen
      ? getTimeout(entry, 'mutate', options)
      : fitTimeout(entry, closed, waits)
    const exemptTags = {
      policies: resolving,
      twinSeconds: isOpen ? undefined : twinSeconds,
      failsOpen: twinSeconds !== undefined,
    }
    const policies = entry.sources.map(({ base }) => base)
    const changes = {
      ...(resolving.length > 0 && { exemptTags }),
      ...(mayMap && twinSeconds !== undefined && { digestMap: { policies, twinSeconds } }),
    }
    return { entry, list, exemptTags, changes }
  })
  const blocking = planned
    .filter(({ exemptTags }) => !exemptTags.failsOpen)
    .flatMap(({ entry: { selectors }, exemptTags }) =>
      exemptTags.policies.map((policy) => ({ ...HAS_NO_TWIN, policy, selectors })),
    )
    .filter(({ policy }) => plan.obstacles.every((each) => each.policy !== policy))
  return {
    lists: plan.lists.map((list) => ({
      ...list,
      ...planned.find((each) => each.list === list)?.changes,
    })),
    obstacles: [...plan.obstacles, ...blocking],
    shortened,
  }
}
