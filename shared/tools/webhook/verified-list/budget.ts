import { utf8 } from '../../../bytes.ts'
import { KIB } from '../../../limits/units.ts'
import { estimateCompileMs, MAX_COMPILE_MS } from '../compile-time.ts'
import { NOT_MARKED_CONDITION } from '../digest-map/conditions.ts'
import { type Entry, groupIntoEntries, type Prepared } from '../entries.ts'
import { checksImages, mutates, type PolicySource } from '../sources.ts'
import { enforcesNothing } from '../timeout.ts'
import type { WebhookCondition, WebhookOptions, WebhookPhase } from '../types.ts'
import { buildWebhook } from '../webhook.ts'
import { notListedCondition } from './conditions.ts'
import { findList, type PlannedList, planLists } from './lists.ts'
import type { Cause } from './obstacles.ts'
import { notPassingCondition } from './passing/condition.ts'
import { findPassingList, type PassingList, type PassingPlan } from './passing/plan.ts'

/**
 * The bytes of all match conditions of one configuration. etcd stores 1.5 MiB. The other half is
 * for the webhooks' URLs, rules and certificates, for `managedFields`, and for up to 256 KiB of
 * annotations, such as the last applied configuration.
 */
const MAX_CONDITION_BYTES = 768 * KIB

const OVER_BUDGET: Cause = {
  reason: 'budget',
  message: `is past the budget of a webhook configuration, whose match conditions may take an API server ${MAX_COMPILE_MS / 1000} seconds to compile and have ${MAX_CONDITION_BYTES / KIB} KiB`,
  fix: 'delete the exceptions and policies that nothing needs, or move checks from ValidatingPolicies to ValidatingAdmissionPolicies',
}

/** What match conditions take of the budget. */
interface Load {
  ms: number
  bytes: number
}

/** The conditions with which one webhook would use the verified list. */
interface Claim extends Load {
  sources: readonly PolicySource[]
  isTrial?: boolean
}

interface Plan {
  policies: readonly Prepared[]
  /** Those of `policies` that get a mutating webhook. */
  pinning: readonly Prepared[]
  lists: readonly PlannedList[]
  passing: readonly PassingList[]
}

/**
 * Plans the lists of image policies, and keeps as many of them and of the lists of
 * ValidatingPolicies as the budget allows. The policies of the others become obstacles.
 */
export async function planWithinBudget(
  policies: readonly Prepared[],
  pinning: readonly Prepared[],
  { passing, causes }: PassingPlan,
  options: WebhookOptions,
): Promise<Awaited<ReturnType<typeof planLists>> & Pick<PassingPlan, 'passing'>> {
  const all = await planLists(policies, pinning, options, causes)
  const left = await findOverBudget({ policies, pinning, lists: all.lists, passing }, options)
  if (left.length === 0) return { ...all, passing }
  const withBudget = new Map(causes)
  // A policy that would block anyway keeps its own cause.
  for (const source of left)
    if (causes.get(source)?.reason !== 'validating-policy') withBudget.set(source, OVER_BUDGET)
  return {
    ...(await planLists(policies, pinning, options, withBudget)),
    passing: passing.filter((list) => !findPassingList([list], left)),
  }
}

/**
 * Finds the policies that have to do without the verified list, so that no configuration exceeds
 * its budget. Webhooks claim it in a fixed order, and all from the first that does not fit are left
 * out. So one more exception changes nothing, unless it moves that place.
 */
async function findOverBudget(
  { policies, pinning, lists, passing }: Plan,
  options: WebhookOptions,
): Promise<PolicySource[]> {
  if (lists.length + passing.length === 0) return []
  const listOwn = (entry: Entry, phase: WebhookPhase) => {
    const run = { options, lists: [], passing: [] }
    return buildWebhook(entry, { name: '', segment: undefined }, phase, run).matchConditions ?? []
  }
  const findLeft = (entries: readonly Entry[], phase: WebhookPhase, others: readonly Claim[]) => {
    const ofImages = entries.flatMap((entry): Claim[] => {
      const list = findList(lists, entry.sources)
      if (list === undefined) return []
      const isMapped = phase === 'mutate' && options.replacements?.hasDigestMap
      const asking = [notListedCondition(list, phase), ...(isMapped ? [NOT_MARKED_CONDITION] : [])]
      // A webhook that pins may have a twin, whose conditions are no longer than its own.
      const twin = phase === 'mutate' ? [...asking, ...listOwn(entry, phase)] : []
      const isTrial = enforcesNothing(entry)
      return [{ sources: entry.sources, isTrial, ...measure([...asking, ...twin]) }]
    })
    const own = measure(entries.flatMap((entry) => listOwn(entry, phase)))
    return listLeftOut([...ofImages, ...others], own)
  }
  const validate = await groupIntoEntries(policies.filter(({ source }) => !mutates(source)))
  const ofPolicies = validate.flatMap((entry) => {
    const own = passing.filter((list) => findPassingList([list], entry.sources))
    return own.map((list, at): Claim => {
      // Each further list gets a webhook of its own, which repeats the other conditions.
      const repeated = at === 0 ? [] : listOwn(entry, 'validate')
      const sources = list.members.map(({ source }) => source)
      return { sources, ...measure([...repeated, notPassingCondition(list)]) }
    })
  })
  const mutate = await groupIntoEntries(pinning.filter(({ source }) => checksImages(source)))
  return [...findLeft(validate, 'validate', ofPolicies), ...findLeft(mutate, 'mutate', [])]
}

/**
 * Namespaced policies come after the cluster's, so that a team never pushes those out. Trials come
 * last, because they stop no Pod without their lists.
 */
function listLeftOut(claims: readonly Claim[], used: Load): PolicySource[] {
  const rank = ({ sources, isTrial }: Claim) =>
    isTrial ? 2 : Number(sources[0]?.base.namespace !== undefined)
  let { ms, bytes } = used
  return claims
    .toSorted((a, b) => rank(a) - rank(b))
    .flatMap((claim) => {
      ms += claim.ms
      bytes += claim.bytes
      return ms > MAX_COMPILE_MS || bytes > MAX_CONDITION_BYTES ? claim.sources : []
    })
}

function measure(conditions: readonly WebhookCondition[]): Load {
  const sum = (getPart: (expression: string) => number) =>
    conditions.reduce((total, { expression }) => total + getPart(expression), 0)
  return { ms: sum(estimateCompileMs), bytes: sum((expression) => utf8(expression).length) }
}
