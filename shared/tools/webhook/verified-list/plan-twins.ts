import { WRITE_TIMEOUT_MS } from '../../../limits/api-server.ts'
import { deniesBareTags } from '../../../policy/bare-tags.ts'
import { policyId } from '../../../policy/types.ts'
import { type Entry, groupIntoEntries, type Prepared } from '../entries.ts'
import { groupInOrder, isReinvoked } from '../mutating.ts'
import { mergeSelectors, selectsNothing } from '../selectors.ts'
import { checksImages, mutates } from '../sources.ts'
import { getTimeout } from '../timeout.ts'
import type { WebhookOptions } from '../types.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import { type FilterTerm, leavesTags } from './filter/plan.ts'
import { findList, type PlannedList } from './lists.ts'
import { HAS_NO_TWIN, type Obstacle } from './obstacles.ts'

/** What the webhooks of one request may take, in seconds. The rest is for the API server's own work. */
const REQUEST_SECONDS = WRITE_TIMEOUT_MS / 1000 - 2

/** A twin with fewer seconds would often fail open while the functions are up. */
const MIN_TWIN_SECONDS = 3

/** The API server calls a webhook that pins once more if the Pod has changed since. */
const ROUNDS = 2

interface Plan {
  lists: PlannedList[]
  obstacles: Obstacle[]
}

/**
 * Decides which webhooks that pin get a twin that fails open.
 *
 * For the exempt tags of listed Pods, a webhook that fails open needs none. One that fails closed
 * gets a twin, unless a silent network would then make the request time out. In that case it takes
 * those Pods itself, and its policies are obstacles.
 *
 * For the Pods that the digest map has marked, a webhook gets a twin only if validate denies each
 * tag that the twin leaves bare.
 *
 * @param inMutate those of `policies` that get a mutating webhook
 */
export async function planTwins(
  plan: Plan,
  policies: readonly Prepared[],
  inMutate: readonly Prepared[],
  options: WebhookOptions,
): Promise<Plan> {
  // In audit mode, mutate pins nothing.
  if (plan.lists.length === 0 || options.replacements?.isAuditMode) return plan
  const pinning = await groupIntoEntries(inMutate.filter(({ source }) => checksImages(source)))
  const candidates = pinning.flatMap((entry) => {
    const list = findList(plan.lists, entry.sources)
    if (list === undefined) return []
    const terms = listPinnedTerms(list, entry)
    const mayMap =
      options.replacements?.hasDigestMap === true &&
      entry.sources.every(({ base }) => deniesBareTags(base))
    return terms.length > 0 || mayMap ? [{ entry, list, terms, mayMap }] : []
  })
  if (candidates.length === 0) return plan
  const open = {
    mutating: groupInOrder(policies.filter(({ source }) => mutates(source))).filter(failsOpen),
    pinning: pinning.filter(failsOpen),
    validating: (await groupIntoEntries(policies.filter(({ source }) => !mutates(source)))).filter(
      failsOpen,
    ),
  }
  const listClosed = (some: typeof candidates) =>
    some.map(({ entry }) => entry).filter((entry) => !failsOpen(entry))
  // The twins of the digest map must not take the time that those of exempt tags need.
  const crowded = listClosed(candidates.filter(({ terms }) => terms.length > 0)).filter(
    (entry) => fitTimeout(entry, listClosed(candidates), open, options) === undefined,
  )
  const wanted = candidates.filter(
    ({ entry, terms }) => terms.length > 0 || !crowded.some((other) => maySharePod(other, entry)),
  )
  const closed = listClosed(wanted)
  const planned = wanted.map(({ entry, list, terms, mayMap }) => {
    const isOpen = failsOpen(entry)
    const twinSeconds = isOpen
      ? getTimeout(entry, 'mutate', options)
      : fitTimeout(entry, closed, open, options)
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
  }
}

/** The terms that leave a tag out of an entry although this webhook would pin it. */
function listPinnedTerms({ filter }: PlannedList, { sources }: Entry): FilterTerm[] {
  const ids = sources.filter(({ base }) => base.mutateDigest).map(({ base }) => policyId(base))
  return filter.terms
    .filter((term) => ids.includes(term.policy) && !leavesTags(term))
    .filter(({ kind, pattern }) => kind !== 'named' || !pattern.includes('@'))
}

function failsOpen({ identity }: Entry): boolean {
  return identity.failure === 'ignore'
}

/**
 * Shares the time that the `open` webhooks leave among the twins that one Pod can meet. A webhook
 * that fails closed takes none of it, because a Pod that comes back skips that webhook.
 */
function fitTimeout(
  entry: Entry,
  twinned: readonly Entry[],
  open: Record<'mutating' | 'pinning' | 'validating', readonly Entry[]>,
  options: WebhookOptions,
): number | undefined {
  const meet = (others: readonly Entry[]) => others.filter((other) => maySharePod(entry, other))
  const inTurn = [
    ...meet(open.mutating).map(
      (each) => getTimeout(each, 'mutate', options) * (isReinvoked(each) ? ROUNDS : 1),
    ),
    ...meet(open.pinning).map((each) => getTimeout(each, 'mutate', options) * ROUNDS),
    // Validating webhooks are called in parallel.
    Math.max(0, ...meet(open.validating).map((each) => getTimeout(each, 'validate', options))),
  ]
  const left = inTurn.reduce((rest, seconds) => rest - seconds, REQUEST_SECONDS)
  const share = Math.floor(left / ROUNDS / Math.max(1, meet(twinned).length))
  const own = getTimeout(entry, 'mutate', options)
  return share < Math.min(own, MIN_TWIN_SECONDS) ? undefined : Math.min(own, share)
}

/** False only if the other webhook gets no new Pod that this one gets. */
function maySharePod({ selectors }: Entry, other: Entry): boolean {
  const both = {
    namespaceSelector: mergeSelectors(
      selectors.namespaceSelector,
      other.selectors.namespaceSelector,
    ),
    objectSelector: mergeSelectors(selectors.objectSelector, other.selectors.objectSelector),
  }
  return selectsNothing(both) === undefined && matchesWorkload(other.rules, PODS, ['CREATE'])
}
