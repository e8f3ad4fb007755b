import {
  listFallibleConditions,
  listNeeds,
  readsFinalizers,
} from '../../../policy/analysis/list-needs.ts'
import { denies } from '../../../policy/decide.ts'
import { type CompiledPolicy, compareTexts } from '../../../policy/types.ts'
import { distinct } from '../../grouped.ts'
import { autogenForms } from '../condition-forms.ts'
import { deniesErrors } from '../conditions.ts'
import { groupIntoEntries, type Prepared } from '../entries.ts'
import { neverFails } from '../never-fails.ts'
import { matchesResource } from '../rules.ts'
import type { Selectors } from '../selectors.ts'
import { checksImages, mutates, type PolicySource } from '../sources.ts'
import type { WebhookCondition, WebhookOptions } from '../types.ts'
import { matchesWorkload, PODS } from '../workloads.ts'
import type { ListTerms } from './conditions.ts'
import { mayWriteImages } from './filter/image-writes.ts'
import { describeTerm, type FilterOptions, planFilter } from './filter/plan.ts'
import { hashFormerList, hashList } from './list-hash.ts'
import {
  type Cause,
  describeCondition,
  describeDeletion,
  describeMutating,
  describeNeed,
  MATCHES_BINDING,
  type Obstacle,
} from './obstacles.ts'
import { evaluateForDeletion } from './passing/deletions.ts'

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
    Pick<ListTerms, 'filter' | 'exemptTags'> {
  /** The hash that a webhook from before 0.6 looks up. Its entries name all images, unfiltered. */
  formerHash: string
  /** The hash with every term of the filter, also those that do not fit into the condition. */
  widestHash: string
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
  { replacements, policySet = '' }: WebhookOptions,
  uncopied: ReadonlyMap<PolicySource, Cause>,
): Promise<{ lists: PlannedList[]; obstacles: Obstacle[] }> {
  if (replacements === undefined) return { lists: [], obstacles: [] }
  const { settings, formerSettings, exceptions } = replacements
  const mutations = policies
    .filter(({ source }) => mutates(source) && matchesPods(source, 'CREATE'))
    .map(({ source: { base }, failure }) => ({ base, failure }))
    .sort((a, b) => compareTexts(`${a.base.kind} ${a.base.name}`, `${b.base.kind} ${b.base.name}`))
  const mutating = mutations.map(({ base }) => base)
  const rewriting = mutations
    .filter(({ base, failure }) => failure === 'ignore' && mayWriteImages(base))
    .map(({ base }) => base)
  const analyzed = await Promise.all(
    policies.filter(({ source }) => matchesPods(source, 'CREATE')).map(analyzePolicy),
  )
  const lists: PlannedList[] = []
  for (const phase of [policies, pinning]) {
    const entries = await groupIntoEntries(phase.filter(({ source }) => checksImages(source)))
    for (const { sources, selectors, signers, identity } of entries) {
      // No entry could pass a default-deny policy without its signers, and a trial stops no Pod.
      if (signers !== undefined && identity.failure === 'ignore') continue
      const own = analyzed.filter(({ source }) => sources.includes(source))
      const qualifies = own.length > 0 && own.every(({ causes }) => causes.length === 0)
      if (sources.some((source) => uncopied.has(source))) continue
      if (!qualifies || findList(lists, sources)) continue
      // A pinning webhook gets a list only if validate has one for each of its policies. Otherwise
      // the Pod would need the functions anyway.
      if (phase !== policies && !own.every(({ source }) => findList(lists, [source]))) continue
      const all = sources.map(({ base }) => base)
      const forPods = own.map(({ source }) => source.base)
      const filter = planFilter(forPods, { rewriting, exceptions })
      lists.push({
        hash: await hashList(all, settings, filter.terms.map(describeTerm)),
        widestHash: await hashList(
          all,
          settings,
          [...filter.terms, ...filter.unfit].map(describeTerm),
        ),
        formerHash: await hashFormerList(all, `${formerSettings} ${policySet}`),
        policies: forPods,
        filter,
        mutating,
        rewriting,
        exceptions,
        selectors,
        sources,
        fallible: distinct(own.flatMap(({ fallible }) => fallible)),
        skipsFinalizers: sources
          .filter((source) => matchesPods(source, 'UPDATE'))
          .every((source) => matchesPods(source, 'CREATE') && !readsFinalizers(source.base)),
      })
    }
  }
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

/**
 * Returns the same key for policies that match the same Pods. In an entry of the list, only those may
 * satisfy each other's `required`, because any other policy may not run for a given Pod.
 */
export function getScopeKey({
  kind,
  namespace,
  matchConstraints,
  matchConditions,
}: CompiledPolicy) {
  const conditions = matchConditions.map(({ expression }) => expression.source)
  return JSON.stringify([kind, namespace, matchConstraints, conditions])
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

async function analyzePolicy({ source, conditions }: Prepared): Promise<AnalyzedPolicy> {
  const { base } = source
  if (mutates(source)) return { source, causes: [describeMutating(base)], fallible: [] }
  if (!checksImages(source)) return { source, causes: [], fallible: [] }
  const mayFail = deniesErrors(base) ? await listFallibleConditions(base) : []
  const causes = listNeeds(base).map(describeNeed)
  const fallible: WebhookCondition[] = []
  for (const [index, { name, expression }] of base.matchConditions.entries()) {
    if (!mayFail.includes(name) || neverFails(expression.ast)) continue
    const [forPods] = autogenForms(source, index)
    const offloaded = conditions.find((each) => each.expression === forPods?.expression)
    if (offloaded) fallible.push(offloaded)
    else causes.push(describeCondition(name))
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

/**
 * Says why a Pod cannot be deleted under this policy while the functions are down.
 *
 * @param uncopied why the API server cannot evaluate the policy by itself, if it is a ValidatingPolicy
 */
function findDeletionCause(policy: Prepared, uncopied: Cause | undefined): Cause | undefined {
  const { source, failure } = policy
  if (failure !== 'fail' || mutates(source) || !isCalledForDeletion(policy)) return undefined
  return checksImages(source) || uncopied ? describeDeletion(uncopied) : undefined
}

function isCalledForDeletion({ source, conditions }: Prepared): boolean {
  const { matchConstraints, matchConditions } = source.base
  const skipsDeletions = matchConditions.some(({ expression }, index) => {
    const [forPods] = autogenForms(source, index)
    const isInWebhook = conditions.some((each) => each.expression === forPods?.expression)
    return isInWebhook && evaluateForDeletion(expression.ast).value === false
  })
  return !skipsDeletions && matchesWorkload(matchConstraints.resourceRules, PODS, ['DELETE'])
}
