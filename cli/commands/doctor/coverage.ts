import { type Diagnosis, fail, ok, warn } from '#cli/common/webhooks/diagnosis.ts'
import type { ClusterConfig } from '#shared/deployment/config.ts'
import { NAMESPACE_NAME_LABEL } from '#shared/policy/selector.ts'
import { isImageScope, isMutatingScope } from '#shared/policy/types.ts'
import { isShortName } from '#shared/policy/url-short-name.ts'
import { hasNotMarked } from '#shared/tools/apiserver/verified-list.ts'
import { adviseUpdate, isStaticCluster } from '#shared/tools/fleet/inspect/static-webhooks.ts'
import {
  findGaps,
  findNarrowingTerms,
  hasMarkedTwin,
  termText,
} from '#shared/tools/webhook/gaps.ts'
import type { NeededWebhook } from '#shared/tools/webhook/generate.ts'
import { isPlatformTerm } from '#shared/tools/webhook/platforms.ts'
import type { WebhookReach } from '#shared/tools/webhook/reach.ts'
import type { Webhook } from '#shared/tools/webhook/types.ts'
import { findNotListed } from '#shared/tools/webhook/verified-list/conditions.ts'
import { findNotPassing } from '#shared/tools/webhook/verified-list/passing/condition.ts'
import { isTwin } from '#shared/tools/webhook/verified-list/twin.ts'
import { formatNames } from './names.ts'
import { excerpt } from './probe.ts'
import type { AppliedWebhooks, ProbeTarget } from './types.ts'

/** `kubectl apply` removes only what an earlier apply had set. */
const WITH_KUBECTL = 'if you apply the webhooks yourself, use `kubectl replace -f -`'

const LIST_UNUSED = 'the verified list is not used, so no Pod comes back during an outage'
const OTHER_TWIN = 'the twin is missing or changed, so listed Pods may keep their exempt tags'
const MAP_UNUSED =
  'the digest map is not used, so no Pod that names a tag comes back during an outage'
const OTHER_MARKED_TWIN =
  'the twin is changed, so a Pod that the digest map has marked may be denied'
const TWIN_FAILS_CLOSED =
  'the twin fails closed, so no Pod with an exempt tag comes back during an outage'
const MARKED_TWIN_FAILS_CLOSED =
  'the twin fails closed, so no Pod that names a tag comes back during an outage'
const OUTDATED_POLICY_COPY =
  'the API server uses an outdated copy of the policies or exceptions to admit objects that have an owner'

const CHECK = 'coverage'
const PHASE_NAMES = { mutate: 'mutating', validate: 'validating' }

type CoverageTarget = Pick<ProbeTarget, 'cluster' | 'policySet'>

/** One difference between the webhooks that a policy has and those that it needs. */
interface Difference {
  need: NeededWebhook
  text: string
}

/**
 * Checks that the applied webhooks match every request that `countersign webhooks` would match now.
 * The functions cannot detect a request that is never sent.
 */
export function checkCoverage(target: CoverageTarget, applied: AppliedWebhooks): Diagnosis[] {
  const { cluster } = target
  const stale = listStaleWebhooks(target, applied)
  const compared = applied.needed.filter(({ phase }) => phase === 'validate' || applied.hasMutating)
  const found = compared.map((need) => {
    const webhooks = findWebhooksFor(need, applied)
    // A stale webhook evaluates either the image policies or the ValidatingPolicies.
    const others = stale
      .filter(({ scope }) => !isMutatingScope(scope))
      .filter(({ scope }) => isImageScope(scope) === isImageScope(need.source.route))
      .flatMap(({ phase, reach }) => (phase === need.phase && reach) || [])
    const reaches = [...new Set([...webhooks, ...others])].map((each) =>
      withoutPlatformTerms(each, cluster),
    )
    const { unsent, weaker } = findGaps(need.webhook, reaches)
    const about = (texts: string[]) => texts.map((text) => ({ need, text }))
    const beyond = cluster.api === undefined ? findMissingSelectors(need, webhooks) : []
    return {
      unsent: about(unsent),
      others: about([
        ...weaker,
        ...beyond,
        ...findOtherList(need, webhooks),
        ...findOtherTwin(
          need,
          webhooks.map((each) => withoutPlatformTerms(each, cluster)),
        ),
        ...findOtherCopy(need, webhooks),
      ]),
    }
  })
  const fix = `deploy, then ${adviseUpdate({ ...cluster, tool: applied.tool }, `run \`countersign sync --cluster ${cluster.name}\``)}`
  const unsent = describeDifferences(found.flatMap((each) => each.unsent))
  const others = describeDifferences(found.flatMap((each) => each.others))
  const diagnoses = [
    unsent !== '' &&
      fail(
        CHECK,
        `the webhooks miss requests that the policies match: ${unsent}`,
        isStaticCluster(cluster) || applied.tool ? fix : `${fix}; ${WITH_KUBECTL}`,
      ),
    others !== '' &&
      warn(
        CHECK,
        others,
        `${fix}; webhooks that fail open also need webhooks.forceIgnore: false in the cluster's config`,
      ),
    compared.length < applied.needed.length &&
      warn(
        CHECK,
        'the file has no MutatingWebhookConfiguration',
        `include both kinds in the --applied file; if the cluster has none, ${fix}`,
      ),
  ].filter((each) => each !== false)
  return diagnoses.length > 0
    ? diagnoses
    : [
        ok(
          CHECK,
          `the webhooks cover all requests that the policies match${describeAdded(applied, cluster)}`,
        ),
      ]
}

/** A platform would only add its terms again, so they are no fault of the webhooks. */
function withoutPlatformTerms(reach: WebhookReach, { platform }: ClusterConfig): WebhookReach {
  const { matchExpressions: terms = [] } = reach.namespaceSelector
  const matchExpressions = terms.filter((term) => !isPlatformTerm(platform, term))
  return { ...reach, namespaceSelector: { ...reach.namespaceSelector, matchExpressions } }
}

function describeAdded({ webhooks, needed }: AppliedWebhooks, { platform }: ClusterConfig): string {
  const own = needed.flatMap(({ webhook }) => webhook.namespaceSelector.matchExpressions ?? [])
  const added = webhooks
    .flatMap(({ reach }) => reach?.namespaceSelector.matchExpressions ?? [])
    .filter((term) => isPlatformTerm(platform, term))
    .map(termText)
    .filter((text) => !own.map(termText).includes(text))
  if (added.length === 0) return ''
  return `, in namespaces that meet the platform's terms: ${[...new Set(added)].join('; ')}`
}

/** The webhooks for which functions built from the local files evaluate every policy. */
function listStaleWebhooks({ policySet }: CoverageTarget, { webhooks }: AppliedWebhooks) {
  return webhooks.filter(
    ({ hashes, names }) =>
      names.some(isShortName) || (hashes !== undefined && !hashes.startsWith(`${policySet}-`)),
  )
}

/** Finds the applied webhooks that call this policy. A URL without names calls all of its scope. */
function findWebhooksFor(need: NeededWebhook, { webhooks }: AppliedWebhooks): WebhookReach[] {
  const { route, base } = need.source
  return webhooks
    .filter(({ phase, scope }) => phase === need.phase && scope === route)
    .filter(({ names }) => names.length === 0 || names.includes(base.name))
    .flatMap(({ reach }) => reach ?? [])
}

/**
 * Reports webhooks whose match conditions do not use the expected verified list. They are safe, but
 * their Pods cannot start while the functions are down.
 */
function findOtherList({ webhook }: NeededWebhook, webhooks: readonly WebhookReach[]): string[] {
  const needed = findNotListed(webhook)?.expression
  const isAsked = webhooks.some((each) => findNotListed(each)?.expression === needed)
  return needed === undefined || webhooks.length === 0 || isAsked ? [] : [LIST_UNUSED]
}

/** Reports a twin that is missing or changed, beside a webhook that skips listed Pods. */
function findOtherTwin(
  { twin, webhook }: NeededWebhook,
  webhooks: readonly WebhookReach[],
): string[] {
  if (twin === undefined || !webhooks.some(findNotListed)) return []
  const isMapped = hasNotMarked(webhook)
  if (isMapped && !webhooks.some(hasNotMarked)) return [MAP_UNUSED]
  // `findGaps` has reported that, as requests that are missed.
  if (isMapped && !hasMarkedTwin(webhooks)) return []
  const twins = webhooks.filter(isTwin)
  if (twins.some(({ failurePolicy }) => failurePolicy === 'Fail'))
    return [isMapped ? MARKED_TWIN_FAILS_CLOSED : TWIN_FAILS_CLOSED]
  // `findGaps` ignores twins, so these are compared as ordinary webhooks.
  const { unsent, weaker } = findGaps(toOrdinary(twin), twins.map(toOrdinary))
  return unsent.length + weaker.length > 0 ? [isMapped ? OTHER_MARKED_TWIN : OTHER_TWIN] : []
}

function toOrdinary<Each extends Pick<Webhook, 'matchConditions'>>(twin: Each): Each {
  return { ...twin, matchConditions: twin.matchConditions?.map((each) => ({ ...each, name: '' })) }
}

/**
 * Reports a missing or outdated match condition with a copy of the policies. An outdated one still
 * skips the objects that passed the old policies, until a refresh ends its list.
 */
function findOtherCopy({ webhook }: NeededWebhook, webhooks: readonly WebhookReach[]): string[] {
  const needed = findNotPassing(webhook)?.expression
  const applied = webhooks.flatMap((each) => findNotPassing(each)?.expression ?? [])
  if (needed === undefined || webhooks.length === 0) return []
  if (applied.length === 0) return [LIST_UNUSED]
  return applied.every((each) => each === needed) ? [] : [OUTDATED_POLICY_COPY]
}

/** Without cluster access, only the webhook enforces the policy's namespace selector. */
function findMissingSelectors(
  { source }: NeededWebhook,
  webhooks: readonly WebhookReach[],
): string[] {
  const { namespaceSelector: own = {} } = source.base.matchConstraints
  return webhooks
    .flatMap(({ namespaceSelector }) =>
      findNarrowingTerms(own, namespaceSelector, 'namespaceSelector'),
    )
    .filter(({ key, operator }) => key !== NAMESPACE_NAME_LABEL || operator === 'DoesNotExist')
    .map((term) => `namespaceSelector lacks ${termText(term)}, so other namespaces are checked too`)
}

/** Each difference once, with its policies and phases. */
function describeDifferences(differences: readonly Difference[]): string {
  const texts = [...new Set(differences.map(({ text }) => text))]
  return texts
    .map((text) => {
      const needs = differences.filter((each) => each.text === text).map(({ need }) => need)
      const phases = [...new Set(needs.map(({ phase }) => PHASE_NAMES[phase]))].join(', ')
      return `for ${formatNames(needs.map(({ source }) => source.key))} (${phases}) ${excerpt(text)}`
    })
    .join('; ')
}
