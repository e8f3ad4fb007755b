import { deniesBareTags } from '../../../policy/bare-tags.ts'
import { policyId } from '../../../policy/types.ts'
import { groupIntoEntries, type Prepared } from '../entries.ts'
import { groupInOrder } from '../mutating.ts'
import { checksImages, mutates } from '../sources.ts'
import { getTimeout, type Shortened } from '../timeout.ts'
import type { WebhookOptions } from '../types.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import { findList, type PlannedList } from './lists.ts'
import { HAS_NO_TWIN, type Obstacle } from './obstacles.ts'
import { listPinnedTerms } from './pinned-terms.ts'
import { failsOpen, fitTimeout, maySharePod, shortenTrials } from './twin-time.ts'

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
 * Trials are shortened to leave time for the twins, and for the listed Pods that need none.
 *
 * @param inMutate those of `policies` that get a mutating webhook
 */
export async function planTwins(
  plan: Plan,
  policies: readonly Prepared[],
  inMutate: readonly Prepared[],
  options: WebhookOptions,
): Promise<Plan> {
  if (options.replacements === undefined) return plan
  const pinning = await groupIntoEntries(inMutate.filter(({ source }) => checksImages(source)))
  const candidates = pinning.flatMap((entry) => {
    const list = findList(plan.lists, entry.sources)
    // In audit mode, mutate pins nothing.
    if (list === undefined || options.replacements?.isAuditMode) return []
    const terms = listPinnedTerms(list, entry, policies)
    const mayMap =
      options.replacements?.hasDigestMap === true &&
      entry.sources.every(({ base }) => deniesBareTags(base))
    return terms.length > 0 || mayMap ? [{ entry, list, terms, mayMap }] : []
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
  const shortened = shortenTrials({ mapped, twinned, ofPods }, { open, options })
  const waits = { open, options, shortened }
  // The twins of the digest map must not take the time that those of exempt tags need.
  const crowded = listClosed(candidates.filter(({ terms }) => terms.length > 0)).filter(
    (entry) => fitTimeout(entry, twinned, waits) === undefined,
  )
  const wanted = candidates.filter(
    ({ entry, terms }) => terms.length > 0 || !crowded.some((other) => maySharePod(other, entry)),
  )
  const closed = listClosed(wanted)
  const planned = wanted.map(({ entry, list, terms, mayMap }) => {
    const isOpen = failsOpen(entry)
    const twinSeconds = isOpen
      ? getTimeout(entry, 'mutate', options)
      : fitTimeout(entry, closed, waits)
    const exemptTags = {
      terms,
      twinSeconds: isOpen ? undefined : twinSeconds,
      failsOpen: twinSeconds !== undefined,
    }
    const policies = entry.sources.map(({ base }) => base)
    const changes = {
      ...(terms.length > 0 && { exemptTags }),
      ...(mayMap && twinSeconds !== undefined && { digestMap: { policies, twinSeconds } }),
    }
    return { entry, list, exemptTags, changes }
  })
  const blocking = planned
    .filter(({ exemptTags }) => !exemptTags.failsOpen)
    .flatMap(({ entry: { sources, selectors }, exemptTags: { terms } }) =>
      sources
        .filter(({ base }) => terms.some(({ policy }) => policy === policyId(base)))
        .map(({ base }) => ({ ...HAS_NO_TWIN, policy: base, selectors })),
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
