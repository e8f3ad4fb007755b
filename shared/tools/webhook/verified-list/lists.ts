import {
  listFallibleConditions,
  listNeeds,
  readsFinalizers,
} from '../../../policy/analysis/list-needs.ts'
import { namesSigner } from '../../../policy/analysis/signers.ts'
import { denies } from '../../../policy/decide.ts'
import { isDefaultDeny, type SignerSetting } from '../../../policy/default-deny.ts'
import { mayPin } from '../../../policy/may-pin.ts'
import { type CompiledPolicy, compareTexts } from '../../../policy/types.ts'
import { distinct } from '../../grouped.ts'
import { autogenForms } from '../condition-forms.ts'
import { deniesErrors } from '../conditions.ts'
import { groupIntoEntries, type Prepared } from '../entries.ts'
import { neverFails } from '../never-fails.ts'
import { matchesResource } from '../rules.ts'
import type { Selectors } from '../selectors.ts'
import { checksImages, mutates, type PolicySource } from '../sources.ts'
import { enforcesNothing } from '../timeout.ts'
import type { WebhookCondition, WebhookOptions } from '../types.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import type { ListTerms } from './conditions.ts'
import { findDeletionCause } from './deletion-cause.ts'
import { mayWriteImages } from './filter/image-writes.ts'
import { describeTerm, type FilterOptions, planFilter } from './filter/plan.ts'
import { hashList } from './list-hash.ts'
import {
  type Advised,
  type Cause,
  describeCondition,
  describeMutating,
  describeNeed,
  MATCHES_BINDING,
  type Obstacle,
} from './obstacles.ts'
import { findListSigners, type ListSigners } from './signers.ts'

/**
 * The part of the verified list that one webhook looks up. A webhook of image policies skips listed
 * Pods, and one of ValidatingPolicies skips owned objects that pass its policies.
 */
export interface VerifiedList extends Pick<ListTerms, 'hash'> {
  policies: readonly CompiledPolicy[]
  /** The webhook's selectors, merged with the cluster's. */
  selectors: Selectors
}

/**
 * The Pods that one image webhook skips, as does the webhook that pins for the same policies. A
 * listed Pod must pass each policy separately, since any of the others may not apply to it.
 */
export interface ImageList
  extends VerifiedList,
    FilterOptions,
    ListSigners,
    Pick<ListTerms, 'filter' | 'exemptTags'> {
  /** The hash with every term of the filter, also those that do not fit into the condition. */
  widestHash: string
  signerSetting: SignerSetting
  /** Its webhook fails open and denies nothing, so no Pod needs its entries to come back. */
  isTrial: boolean
  /** The cluster has a default-deny policy, in this webhook or another. */
  hasDefaultDeny: boolean
  /** The cluster's blocks, in this webhook or another. No entry may have one of their digests. */
  blocks: readonly CompiledPolicy[]
  /** The cluster's image policies that deny a new Pod and fail closed, in this webhook or another. */
  closed: readonly CompiledPolicy[]
  /** The MutatingPolicies of new Pods, in the order in which they run. `rewriting` is among them. */
  mutating: readonly CompiledPolicy[]
  /** Present if the digest map may supply the digests of listed Pods. */
  digestMap?: MappedWebhook
}

/** A webhook that pins, and leaves the Pods that the digest map has marked to its twin. */
export interface MappedWebhook {
  /** Its policies. Only a tag that one of them would pin belongs into the map. */
  policies: readonly CompiledPolicy[]
  twinSeconds: number
}

/** A list, and what the condition of its webhooks needs to know. */
export interface PlannedList extends ImageList, ListTerms {
  sources: readonly PolicySource[]
  /** The policies other than trials that have left its webhook, and the blocks outside it, which its hash covers too. */
  parted: readonly CompiledPolicy[]
}

/**
 * Finds the image webhooks that may skip listed Pods, and the policies that stop such Pods anyway.
 *
 * @param pinning those of `policies` that get a mutating webhook
 * @param uncopied why the API server cannot evaluate a ValidatingPolicy by itself, or why a policy
 * gets no list
 */
export async function planLists(
  policies: readonly Prepared[],
  pinning: readonly Prepared[],
  options: WebhookOptions,
  uncopied: ReadonlyMap<PolicySource, Cause>,
): Promise<{ lists: PlannedList[]; obstacles: Obstacle[] }> {
  const { replacements } = options
  if (replacements === undefined) return { lists: [], obstacles: [] }
  const hasDefaultDeny = policies.some(({ source }) => isDefaultDeny(source.base))
  const analyzed = await Promise.all(
    policies
      .filter(({ source }) => matchesPods(source, 'CREATE'))
      .map((each) =>
        analyzePolicy(each, { isSigner: hasDefaultDeny && namesSigner(each.source.base) }),
      ),
  )
  const planning = { analyzed, uncopied, hasDefaultDeny, options: { ...options, replacements } }
  const lists = await createLists(policies, pinning, planning)
  const obstacles = policies.flatMap((prepared) => {
    const { source, failure, selectors } = prepared
    // Even behind a webhook that fails open, such a policy denies while a registry is down.
    const deniesImages = checksImages(source) && denies(source.base)
    const blocks = failure === 'fail' || deniesImages
    const onPods = analyzed.find((each) => each.source === source)
    const found = onPods && (onPods.causes[0] ?? uncopied.get(source))
    const cause =
      (blocks && found?.reason !== 'deletion' && found) ||
      (failure === 'fail' && matchesBinding(source) && MATCHES_BINDING) ||
      findDeletionCause(prepared, uncopied.get(source))
    return cause ? [{ ...cause, policy: source.base, selectors }] : []
  })
  return { lists, obstacles }
}

interface Planning {
  analyzed: readonly AnalyzedPolicy[]
  hasDefaultDeny: boolean
  uncopied: ReadonlyMap<PolicySource, Cause>
  options: WebhookOptions & Required<Pick<WebhookOptions, 'replacements'>>
}

async function createLists(
  policies: readonly Prepared[],
  pinning: readonly Prepared[],
  { analyzed, uncopied, hasDefaultDeny, options }: Planning,
): Promise<PlannedList[]> {
  const { replacements, lacksApiLogin } = options
  const { settings, exceptions } = replacements
  const ofPods = policies.filter(({ source }) => matchesPods(source, 'CREATE'))
  const mutations = ofPods
    .filter(({ source }) => mutates(source))
    .map(({ source: { base }, failure }) => ({ base, failure }))
    .sort((a, b) => compareTexts(`${a.base.kind} ${a.base.name}`, `${b.base.kind} ${b.base.name}`))
  const mutating = mutations.map(({ base }) => base)
  const rewriting = mutations
    .filter(({ base, failure }) => failure === 'ignore' && mayWriteImages(base))
    .map(({ base }) => base)
  const group = (some: readonly Prepared[]) =>
    groupIntoEntries(some.filter(({ source }) => checksImages(source)))
  const entries = await group(policies)
  const setting = { lacksApiLogin }
  const blocks = policies.map(({ source }) => source.base).filter(({ isBlock }) => isBlock)
  const closed = ofPods
    .filter(({ source, failure }) => checksImages(source) && failure === 'fail')
    .map(({ source }) => source.base)
    .filter(denies)
  const adding = pinning
    .map(({ source }) => source.base)
    .filter((each) => mayPin(each) && denies(each))
  const lists: PlannedList[] = []
  for (const entry of [...entries, ...(await group(pinning))]) {
    const { sources, selectors } = entry
    // No entry could pass without the signers that a trial's URL names, and a trial stops no Pod.
    if (entry.signers !== undefined) continue
    const own = analyzed.filter(({ source }) => sources.includes(source))
    const qualifies = own.length > 0 && own.every(({ causes }) => causes.length === 0)
    if (sources.some((source) => uncopied.has(source))) continue
    if (!qualifies || findList(lists, sources)) continue
    // A pinning webhook gets a list only if validate has one for each of its policies. Otherwise
    // the Pod would need the functions anyway.
    if (!entries.includes(entry) && !own.every(({ source }) => findList(lists, [source]))) continue
    const all = sources.map(({ base }) => base)
    const forPods = own.map(({ source }) => source.base)
    const filter = planFilter(forPods, { rewriting, pinning: adding, exceptions })
    const found = await findListSigners(forPods, filter, {
      policies: ofPods,
      entries,
      setting,
    })
    const parted = policies
      .filter(({ apart }) => apart && apart.kind !== 'trials' && sources.includes(apart.from))
      .map(({ source }) => source.base)
      // Until the sync, the older webhooks would let a blocked digest in as an exempt image.
      .concat(blocks.filter((each) => !all.includes(each)))
    const hashWith = (terms: typeof filter.terms) =>
      hashList(all, settings, terms.map(describeTerm), { parted, signers: found.signers })
    lists.push({
      hash: await hashWith(filter.terms),
      widestHash: await hashWith([...filter.terms, ...filter.unfit]),
      policies: forPods,
      ...found,
      signerSetting: setting,
      isTrial: enforcesNothing(entry),
      hasDefaultDeny,
      blocks,
      closed,
      parted,
      filter,
      mutating,
      rewriting,
      pinning: adding,
      exceptions,
      selectors,
      sources,
      fallible: distinct(own.flatMap(({ fallible }) => fallible)),
      skipsFinalizers: sources
        .filter((source) => matchesPods(source, 'UPDATE'))
        .every((source) => matchesPods(source, 'CREATE') && !readsFinalizers(source.base)),
    })
  }
  return lists
}

/** The list whose entries have passed all of these policies. */
export function findList(
  lists: readonly PlannedList[],
  sources: readonly PolicySource[],
): PlannedList | undefined {
  return lists.find((list) => sources.every((source) => list.sources.includes(source)))
}

interface AnalyzedPolicy {
  source: PolicySource
  /** Why the policy needs the functions even for listed Pods. ValidatingPolicies have none here. */
  causes: Cause[]
  fallible: WebhookCondition[]
}

async function analyzePolicy(
  { source, conditions }: Prepared,
  advised: Advised,
): Promise<AnalyzedPolicy> {
  const { base } = source
  if (mutates(source)) return { source, causes: [describeMutating(base)], fallible: [] }
  if (!checksImages(source)) return { source, causes: [], fallible: [] }
  const mayFail = deniesErrors(base) ? await listFallibleConditions(base) : []
  const causes = listNeeds(base).map((need) => describeNeed(need, advised))
  const fallible: WebhookCondition[] = []
  for (const [index, { name, expression }] of base.matchConditions.entries()) {
    if (!mayFail.includes(name) || neverFails(expression.ast)) continue
    const [forPods] = autogenForms(source, index)
    const offloaded = conditions.find((each) => each.expression === forPods?.expression)
    if (offloaded) fallible.push(offloaded)
    else causes.push(describeCondition(name, advised))
  }
  return { source, causes, fallible }
}

function matchesPods({ base }: PolicySource, operation: string): boolean {
  return matchesWorkload(base.matchConstraints.resourceRules, PODS, [operation])
}

function matchesBinding({ base }: PolicySource): boolean {
  const binding = { ...PODS, subresource: 'binding', isNamespaced: true }
  return matchesResource(base.matchConstraints.resourceRules, binding, ['CREATE'])
}
