import type { AdmissionRequest } from '../admission/types.ts'
import { matchesConstraints } from '../policy/match.ts'
import { loadRuntime, type PreparedPolicy, preparePolicy } from '../policy/prepare.ts'
import { matchesNamespace, onlyName, selectorKey } from '../policy/selector.ts'
import {
  type CompiledPolicy,
  compareTexts,
  getClusterScope,
  isMutatingScope,
  isNamespacedScope,
  policyKey,
  toClusterScope,
} from '../policy/types.ts'
import type { EngineCall } from './types.ts'

/**
 * Returns the function that selects a request's policies: those of its route whose
 * `matchConstraints` match, ordered by key and autogen variant. A policy is prepared on its first
 * match, so that a cold start plans only what it uses. A stale webhook gets the cluster-wide and
 * the namespaced policies, but never image policies together with others, and MutatingPolicies
 * only of its own scope.
 */
export function createPolicySelector(
  policies: readonly CompiledPolicy[],
): (request: AdmissionRequest, call: EngineCall) => Promise<PreparedPolicy[]> {
  const group = (scope: string) =>
    grouped(policies.filter((each) => getClusterScope(each) === scope))
  const kinds = { ivpol: group('ivpol'), vpol: group('vpol'), mpol: group('mpol') }
  const prepared = new Map<CompiledPolicy, PreparedPolicy>()

  async function prepare(policy: CompiledPolicy): Promise<PreparedPolicy> {
    const made = preparePolicy(policy, await loadRuntime(policy))
    prepared.set(policy, made)
    return made
  }

  return async (request, call) => {
    const byNamespace = kinds[toClusterScope(call.scope)]
    const names = new Set(call.stale ? [] : call.policies)
    const candidates = listCandidates(byNamespace, request, call)
    const matches = ({ key, policy, constraints }: Keyed) =>
      (policy.autogen === 'extract') === (call.workload !== undefined) &&
      (call.granted?.has(key) ?? true) &&
      matchesConstraints(constraints, call.workload ?? request)
    const matching = candidates.filter(
      (each) => (names.size === 0 || names.has(each.policy.name)) && matches(each),
    )
    const chosen = applyWebhookSelector(matching, request, call)
    if (names.size > 0 && call.ofOtherWebhooks !== undefined) {
      const others = new Set(call.ofOtherWebhooks.filter((name) => !names.has(name)))
      for (const each of candidates)
        if (others.has(each.policy.name) && matches(each)) chosen.push(each.policy)
    }
    const known = chosen.map((policy) => prepared.get(policy))
    if (known.every((each) => each !== undefined)) return known
    return Promise.all(chosen.map((policy) => prepared.get(policy) ?? prepare(policy)))
  }
}

interface Keyed {
  key: string
  policy: CompiledPolicy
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
): CompiledPolicy[] {
  const { stale } = call
  if (stale === undefined || !call.webhookSelects) {
    const isSelected = isSelectedByWebhook(matching, call)
    return matching.map((each) => (isSelected ? each.selected : each.policy))
  }
  return matching.flatMap(({ policy, selected, selector }) => {
    const isDecided = matchesNamespace(policy.matchConstraints.namespaceSelector, request)
    if (isDecided || policy.namespace !== undefined) return policy
    if (selector === stale.selector) return selected
    // A policy that keeps a selector which nobody can decide ends in an error.
    return stale.hasOtherSelectors ? [] : policy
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
  const inOrder = policies
    .map(keyed)
    .sort(
      (a, b) =>
        compareTexts(a.key, b.key) || compareTexts(a.policy.autogen ?? '', b.policy.autogen ?? ''),
    )
  const groups = new Map<string | undefined, Keyed[]>()
  for (const each of inOrder) {
    const { namespace } = each.policy
    const group = groups.get(namespace)
    if (group === undefined) groups.set(namespace, [each])
    else group.push(each)
  }
  return groups
}

/** The groups to search. A cluster-scoped object gets `''`, which holds no namespaced policy. */
function listCandidates(
  byNamespace: ReadonlyMap<string | undefined, Keyed[]>,
  { namespace = '' }: AdmissionRequest,
  { scope, stale }: EngineCall,
): Keyed[] {
  if (stale && !isMutatingScope(scope))
    return [undefined, namespace].flatMap((each) => byNamespace.get(each) ?? [])
  return byNamespace.get(isNamespacedScope(scope) ? namespace : undefined) ?? []
}
