import type { AdmissionRequest } from '../admission/types.ts'
import { isNeedlesslyConverted, matchesConstraints } from '../policy/match.ts'
import type { IndexedPolicy, PolicyGroup, PolicyIndex } from '../policy/policy-index.ts'
import {
  loadRuntime,
  type PreparedPolicy,
  preparePolicy,
  type SkippedPolicies,
} from '../policy/prepare.ts'
import { createView, type RequestView } from '../policy/request-view.ts'
import { matchesNamespace, onlyName, selectorKey } from '../policy/selector.ts'
import {
  type CompiledPolicy,
  getClusterScope,
  isImageScope,
  isMutatingScope,
  isNamespacedScope,
  policyKey,
  toClusterScope,
} from '../policy/types.ts'
import { createCandidateFinder, type FindCandidates, splitGroup } from './candidates.ts'
import { NO_NAMES, toNameSet } from './names.ts'
import { comparePolicies } from './reported.ts'
import type { EngineCall } from './types.ts'

/**
 * Selects a request's policies: those of its route whose `matchConstraints` match, ordered by key
 * and autogen variant. A stale webhook gets the cluster-wide and the namespaced policies, but never
 * image policies together with others, and MutatingPolicies only of its own scope.
 *
 * Of an indexed group's policies that match no image of the request, only one is selected. It has
 * `standsFor`.
 *
 * @param needed the names of policies that are selected even if they match no image
 */
export type SelectPolicies = (
  request: AdmissionRequest,
  call: EngineCall,
  needed?: ReadonlySet<string>,
) => Promise<PreparedPolicy[]>

/** A policy is loaded and prepared on its first match, so that a cold start plans only what it uses. */
export function createPolicySelector(index: PolicyIndex): SelectPolicies {
  const ofScope = (scope: string) =>
    grouped(index.always.filter((each) => getClusterScope(each) === scope))
  const kinds = { ivpol: ofScope('ivpol'), vpol: ofScope('vpol'), mpol: ofScope('mpol') }
  const prepared = new Map<CompiledPolicy, PreparedPolicy>()
  const keyedOnce = new Map<CompiledPolicy, Keyed>()
  const finders = new Map<PolicyGroup, FindCandidates>()

  async function prepare(policy: CompiledPolicy): Promise<PreparedPolicy> {
    const runtime = await loadRuntime(policy)
    // Concurrent requests share the one that was prepared first.
    const made = prepared.get(policy) ?? preparePolicy(policy, runtime)
    prepared.set(policy, made)
    return made
  }

  function load(member: IndexedPolicy): Keyed {
    const policy = member.load()
    const found = keyedOnce.get(policy) ?? keyed(policy)
    keyedOnce.set(policy, found)
    return found
  }

  /** The policies of the groups that `isAsked` names. */
  async function findIndexed(
    { request, call, needed }: Question,
    isAsked: (name: string) => boolean,
  ): Promise<Keyed[]> {
    if (!isImageScope(call.scope) || (isNamespacedScope(call.scope) && !call.stale)) return []
    const isOwn = ({ name }: Pick<IndexedPolicy, 'name'>) =>
      isAsked(name) && (call.granted?.has(name) ?? true)
    const found: Keyed[] = []
    for (const group of index.groups) {
      const first = group.members.find(isOwn)
      if (first === undefined || !matchesRequest(load(first), request, call)) continue
      const find = finders.get(group) ?? createCandidateFinder(group, await prepare(first.load()))
      finders.set(group, find)
      const { candidates, skipped } = splitGroup(group, find(getView(request)), isOwn, needed)
      found.push(...candidates.map(load))
      if (skipped) found.push({ ...load(skipped.first), standsFor: skipped })
    }
    return found
  }

  return async (request, call, needed) => {
    const question = { request, call, needed }
    const searched = listSearched(kinds[toClusterScope(call.scope)], request, call)
    const findAsked = async (isAsked: (name: string) => boolean) => {
      const always = searched.filter(
        (each) =>
          isAsked(each.policy.name) &&
          (call.granted?.has(each.key) ?? true) &&
          matchesRequest(each, request, call),
      )
      const indexed = await findIndexed(question, isAsked)
      if (indexed.length === 0) return always
      return [...always, ...indexed].sort((a, b) => comparePolicies(a.policy, b.policy))
    }
    const names = toNameSet(call.stale ? NO_NAMES : call.policies)
    const matching = await findAsked((name) => names.size === 0 || names.has(name))
    const chosen = applyWebhookSelector(matching, request, call)
    if (names.size > 0 && call.ofOtherWebhooks !== undefined) {
      const others = new Set(call.ofOtherWebhooks.filter((name) => !names.has(name)))
      chosen.push(...(await findAsked((name) => others.has(name))))
    }
    const selected: PreparedPolicy[] = []
    for (const { policy, standsFor } of chosen) {
      const own = prepared.get(policy) ?? (await prepare(policy))
      selected.push(standsFor ? { ...own, standsFor } : own)
    }
    return selected
  }
}

interface Question {
  request: AdmissionRequest
  call: EngineCall
  needed: ReadonlySet<string> | undefined
}

function matchesRequest(
  { policy, constraints }: Keyed,
  request: AdmissionRequest,
  { workload, stale }: EngineCall,
): boolean {
  return (
    (policy.autogen === 'extract') === (workload !== undefined) &&
    matchesConstraints(constraints, workload ?? request) &&
    // A stale webhook may be the only one that sends the request.
    (stale !== undefined || !isNeedlesslyConverted(constraints, request))
  )
}

/** One request selects several times, and its images are read once. */
const views = new WeakMap<AdmissionRequest, RequestView>()

function getView(request: AdmissionRequest): RequestView {
  const view = views.get(request) ?? createView(request)
  views.set(request, view)
  return view
}

interface Chosen {
  policy: CompiledPolicy
  standsFor?: SkippedPolicies | undefined
}

interface Keyed extends Chosen {
  key: string
  /** A MutatingPolicy's object selector is left for its turn, since an earlier one may set labels. */
  constraints: CompiledPolicy['matchConstraints']
  /** The policy for a namespace whose labels the API server has found to match. */
  selected: CompiledPolicy
  /** Equal for namespace selectors that share a generated webhook. */
  selector: string
}

function keyed(policy: CompiledPolicy): Keyed {
  const { matchConstraints } = policy
  const { namespaceSelector: own } = matchConstraints
  return {
    key: policyKey(policy),
    policy,
    constraints: policy.mutations ? { ...matchConstraints, objectSelector: {} } : matchConstraints,
    selected: own
      ? { ...policy, matchConstraints: { ...matchConstraints, namespaceSelector: onlyName(own) } }
      : policy,
    selector: selectorKey(own),
  }
}

/** Takes from the policies what the calling webhook's namespace selector has already decided. */
function applyWebhookSelector(
  matching: readonly Keyed[],
  request: AdmissionRequest,
  call: EngineCall,
): Chosen[] {
  const { stale } = call
  const asSelected = ({ selected, standsFor }: Keyed) => ({ policy: selected, standsFor })
  if (stale === undefined || !call.webhookSelects)
    return isSelectedByWebhook(matching, call) ? matching.map(asSelected) : [...matching]
  return matching.flatMap((each): Chosen | [] => {
    const { policy, selector } = each
    const isDecided = matchesNamespace(policy.matchConstraints.namespaceSelector, request)
    if (isDecided || policy.namespace !== undefined) return each
    if (selector === stale.selector) return asSelected(each)
    // A policy that keeps a selector which nobody can decide ends in an error.
    return stale.hasOtherSelectors ? [] : each
  })
}

/**
 * True if the call looks like that of a generated webhook, which carries the namespace selector of
 * the cluster-wide policies that it names. Should the webhook lack it, they apply to more namespaces,
 * never fewer. Policies with different selectors are not taken on trust: one that does not apply
 * could supply the evidence that another requires.
 */
function isSelectedByWebhook(matching: readonly Keyed[], call: EngineCall): boolean {
  return (
    call.webhookSelects === true &&
    !isNamespacedScope(call.scope) &&
    call.policies.length > 0 &&
    matching.every(({ selector }) => selector === matching[0]?.selector)
  )
}

/** Policies by namespace; cluster-wide ones are under `undefined`. */
function grouped(policies: readonly CompiledPolicy[]): Map<string | undefined, Keyed[]> {
  const inOrder = policies.toSorted(comparePolicies).map(keyed)
  const groups = new Map<string | undefined, Keyed[]>()
  for (const each of inOrder) {
    const { namespace } = each.policy
    const group = groups.get(namespace)
    if (group === undefined) groups.set(namespace, [each])
    else group.push(each)
  }
  return groups
}

/** The policies to search. A cluster-scoped object gets `''`, which holds no namespaced policy. */
function listSearched(
  byNamespace: ReadonlyMap<string | undefined, Keyed[]>,
  { namespace = '' }: AdmissionRequest,
  { scope, stale }: EngineCall,
): Keyed[] {
  if (stale && !isMutatingScope(scope))
    return [undefined, namespace].flatMap((each) => byNamespace.get(each) ?? [])
  return byNamespace.get(isNamespacedScope(scope) ? namespace : undefined) ?? []
}
