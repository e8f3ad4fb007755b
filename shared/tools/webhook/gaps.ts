import { areShadowed, wantsVersion } from '../../policy/compile/versions.ts'
import { contradiction, covers, isKnownNamespaced } from '../../policy/document/unmatchable.ts'
import { NAMESPACE_NAME_LABEL } from '../../policy/selector.ts'
import type { LabelSelector, ResourceRule } from '../../policy/types.ts'
import { hasNotMarked } from '../apiserver/verified-list.ts'
import { keepsDigestsOnly } from './keep-digests.ts'
import { skipsOnlyOwnRequests } from './own-requests.ts'
import { parseNotOwned } from './owned.ts'
import type { WebhookReach } from './reach.ts'
import type { Webhook } from './types.ts'
import { matchesTheList } from './verified-list/conditions.ts'
import { matchesOwnedWorkloads } from './verified-list/passing/requests.ts'
import {
  differOnlyInHash,
  findPassingHash,
  selectsMarkedPods,
  skipsOnlyTheList,
} from './verified-list/read.ts'
import { isTwin } from './verified-list/twin.ts'
import { matchesWorkload } from './workloads.ts'

/** A generated webhook, or one that was read from a cluster. */
type Needed = Omit<WebhookReach, 'matchConditions' | 'isReinvoked'> &
  Pick<Webhook, 'matchConditions' | 'reinvocationPolicy'>

/** The differences between the applied webhooks and the one that a policy needs. */
export interface WebhookGaps {
  /** Why some requests do not reach the policy. */
  unsent: string[]
  /** Settings that are weaker than needed for the requests that do reach it. */
  weaker: string[]
}

/**
 * Compares the needed webhook with those applied for its policy and phase. Order, spelling and
 * broader webhooks make no difference. Match conditions are compared as text, so one that is not
 * known to be harmless is reported.
 */
export function findGaps(needed: Needed, applied: readonly WebhookReach[]): WebhookGaps {
  const enforcing = applied.filter((each) => !keepsDigestsOnly(each) && !isTwin(each))
  if (enforcing.length === 0) return { unsent: ['there is no webhook'], weaker: [] }
  const lacking: ResourceRule[] = []
  const found: WebhookGaps[] = []
  for (const rule of needed.rules.flatMap(singleRules)) {
    const [nearest] = enforcing
      .filter(({ rules }) => rules.some((each) => covers(each, rule)))
      .map((each) => ({ unsent: unsentBy(each, needed, rule), weaker: weakerIn(each, needed) }))
      .sort((a, b) => a.unsent.length - b.unsent.length || a.weaker.length - b.weaker.length)
    if (nearest === undefined) lacking.push(rule)
    else found.push(nearest)
  }
  const rules = lacking.length === 0 ? [] : [`rules lack ${rulesText(lacking)}`]
  const isAlone = enforcing.every(hasNotMarked) && !hasMarkedTwin(applied)
  const marked = isAlone ? ['no twin gets the Pods that the digest map has marked'] : []
  return {
    unsent: [...new Set([...rules, ...marked, ...found.flatMap(({ unsent }) => unsent)])],
    weaker: [...new Set(found.flatMap(({ weaker }) => weaker))],
  }
}

/** True if one of the webhooks is a twin that gets the Pods which the digest map has marked. */
export function hasMarkedTwin(webhooks: readonly WebhookReach[]): boolean {
  return webhooks.some((each) => isTwin(each) && each.matchConditions.some(selectsMarkedPods))
}

const OPERATIONS = ['CREATE', 'UPDATE', 'DELETE', 'CONNECT']

/** Expands a rule into single combinations, since several applied rules may cover it together. */
function singleRules(rule: ResourceRule): ResourceRule[] {
  const operations = rule.operations.includes('*') ? OPERATIONS : rule.operations
  const resources = rule.apiGroups.flatMap((group) =>
    rule.apiVersions.flatMap((version) =>
      rule.resources.map((each) => ({
        apiGroups: [group],
        apiVersions: [version],
        resources: [each],
      })),
    ),
  )
  return resources.flatMap((resource) =>
    (['Namespaced', 'Cluster'] as const)
      .filter((scope) => rule.scope === scope || rule.scope === '*')
      .filter((scope) => scope === 'Namespaced' || !isKnownNamespaced(resource))
      .flatMap((scope) => operations.map((each) => ({ ...resource, scope, operations: [each] }))),
  )
}

/** `UPDATE of v1/pods, CREATE and UPDATE of apps/v1/deployments`. */
function rulesText(rules: readonly ResourceRule[]): string {
  const byResource = new Map<string, Set<string>>()
  for (const { apiGroups, apiVersions, resources, operations } of rules) {
    const name = [...apiGroups, ...apiVersions, ...resources].filter(Boolean).join('/')
    byResource.set(name, new Set([...(byResource.get(name) ?? []), ...operations]))
  }
  return [...byResource].map(([name, all]) => `${[...all].join(' and ')} of ${name}`).join(', ')
}

function unsentBy(applied: WebhookReach, needed: Needed, rule: ResourceRule): string[] {
  const selectors = (['namespaceSelector', 'objectSelector'] as const).flatMap((field) =>
    findNarrowingTerms(applied[field], needed[field], field)
      .map(termText)
      .map((term) => `${field} requires ${term}`),
  )
  return [...selectors, ...unconverted(applied, needed, rule), ...skipping(applied, needed, rule)]
}

function unconverted(applied: WebhookReach, needed: Needed, rule: ResourceRule): string[] {
  if (needed.matchPolicy === 'Exact' || !wantsVersion(rule)) return []
  if (applied.matchPolicy === 'Exact') return ['matchPolicy is Exact']
  return areShadowed(needed.rules.filter(mayHaveVersions), applied.rules.filter(mayHaveVersions))
    ? ['rules name another version, in which objects are then sent']
    : []
}

/**
 * False for a rule about Namespaces alone, which are served in one version. A namespaced policy's
 * wildcard gets such a rule, which names `v1` although the policy asks for no version.
 */
function mayHaveVersions({ apiGroups, resources }: ResourceRule): boolean {
  return (
    apiGroups.some((group) => group !== '') ||
    resources.some((entry) => entry.split('/')[0] !== 'namespaces')
  )
}

function skipping(applied: WebhookReach, needed: Needed, rule: ResourceRule): string[] {
  const { matchConditions: own = [] } = needed
  const mayBeSkipped = own.flatMap((condition) => parseNotOwned(condition) ?? [])
  return applied.matchConditions.flatMap((condition) => {
    if (skipsOnlyOwnRequests(condition, own)) return []
    // A condition that looks up another hash is no gap, because a refresh removes the verified
    // list's entries for policies that are no longer deployed.
    if (own.some((each) => differOnlyInHash(each, condition))) return []
    const asked = findPassingHash(condition)
    const isOtherList = own.some((each) => (findPassingHash(each) ?? asked) !== asked)
    if (asked !== undefined && (isOtherList || !matchesOwnedWorkloads([rule]))) return []
    if (skipsOnlyTheList(condition) && (!matchesTheList([rule]) || own.some(skipsOnlyTheList)))
      return []
    // Of a shared webhook, this condition also lists the workloads of other policies.
    const skipped = parseNotOwned(condition)
    const allowed = mayBeSkipped
      .filter(({ keptIn }) => keptIn.every((each) => skipped?.keptIn.includes(each)))
      .flatMap(({ workloads }) => workloads)
    const isHarmless =
      skipped?.workloads.every(
        (workload) => allowed.includes(workload) || !matchesWorkload([rule], workload),
      ) ?? own.some(({ expression }) => expression === condition.expression)
    return isHarmless ? [] : [`match condition ${JSON.stringify(condition.name)} is out of date`]
  })
}

function weakerIn(applied: WebhookReach, needed: Needed): string[] {
  const { failurePolicy, timeoutSeconds, isReinvoked } = applied
  return [
    failurePolicy === 'Ignore' &&
      needed.failurePolicy === 'Fail' &&
      'failurePolicy is Ignore, so everything is admitted while the functions are down',
    timeoutSeconds < needed.timeoutSeconds &&
      `timeoutSeconds is ${timeoutSeconds}, not ${needed.timeoutSeconds}`,
    needed.reinvocationPolicy === 'IfNeeded' &&
      !isReinvoked &&
      'reinvocationPolicy is Never, so images that later webhooks add are not pinned',
  ].filter((each) => each !== false)
}

type SelectorTerm = NonNullable<LabelSelector['matchExpressions']>[number]

const OPPOSITES = {
  In: 'NotIn',
  NotIn: 'In',
  Exists: 'DoesNotExist',
  DoesNotExist: 'Exists',
} as const

/** Lists the terms of `selector` that exclude something `other` selects. */
export function findNarrowingTerms(
  selector: LabelSelector,
  other: LabelSelector,
  field: 'namespaceSelector' | 'objectSelector',
): SelectorTerm[] {
  const given = getTerms(other)
  if (field === 'namespaceSelector') given.push({ key: NAMESPACE_NAME_LABEL, operator: 'Exists' })
  return getTerms(selector).filter((term) => {
    const opposite = { ...term, operator: OPPOSITES[term.operator] }
    return contradiction({ matchExpressions: [...given, opposite] }) === undefined
  })
}

function getTerms({ matchLabels = {}, matchExpressions = [] }: LabelSelector): SelectorTerm[] {
  const labels = Object.entries(matchLabels).map(
    ([key, value]): SelectorTerm => ({ key, operator: 'In', values: [value] }),
  )
  return [...labels, ...matchExpressions]
}

/** A term in kubectl's syntax. */
export function termText({ key, operator, values = [] }: SelectorTerm): string {
  if (operator === 'Exists') return key
  if (operator === 'DoesNotExist') return `!${key}`
  return `${key} ${operator.toLowerCase()} (${values.join(',')})`
}
