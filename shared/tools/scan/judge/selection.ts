import { fieldAt } from '../../../json/fields.ts'
import type { RequestAttributes } from '../../apiserver/context.ts'
import {
  type MatchCriteria,
  matchRequest,
  NAMESPACES,
  type Unmatched,
} from '../../apiserver/match.ts'
import {
  type PolicyInvocation,
  type PolicySelection,
  selectPolicies,
} from '../../apiserver/policies/select.ts'
import { givenNamespace } from '../../apiserver/server/cluster.ts'
import { BREAK_GLASS_LABEL } from '../../webhook/selectors.ts'
import type { PolicyInForce } from '../cluster/bindings.ts'
import type { PolicyJudgement } from '../ports.ts'
import type { TrackingContext } from './context.ts'
import { createFinding } from './context.ts'
import type { ScanRequest } from './server.ts'

/** How many policy selections are cached. A repository needs a few per namespace. */
const MAX_REMEMBERED_SELECTIONS = 1024

/**
 * The policies to evaluate for a request, and the outcomes of those that matching alone decides.
 */
export interface SelectedPolicies {
  invocations: PolicyInvocation[]
  settled: PolicyJudgement[]
}

/** Matches the policies once for all requests that their rules and selectors cannot tell apart. */
export class PolicySelector {
  readonly #applied: readonly PolicyInForce[]
  readonly #labels: readonly string[]
  readonly #names: ReadonlySet<string>
  readonly #known = new Map<string, SelectedPolicies>()

  constructor(applied: readonly PolicyInForce[]) {
    const criteria = applied
      .flatMap(({ policy }) => [policy, ...policy.bindings])
      .flatMap((each) => each.criteria ?? [])
    const labels = criteria.flatMap(
      ({ objectSelector: { matchLabels = {}, matchExpressions = [] } }) => [
        ...Object.keys(matchLabels),
        ...matchExpressions.map(({ key }) => key),
      ],
    )
    const rules = criteria.flatMap((each) => [...(each.rules ?? []), ...each.excluded])
    this.#applied = applied
    this.#labels = [...new Set(labels)]
    this.#names = new Set(rules.flatMap(({ resourceNames }) => resourceNames))
  }

  select(
    request: RequestAttributes,
    { isOldKnown, placeholders }: Pick<ScanRequest, 'isOldKnown' | 'placeholders'>,
    context: TrackingContext,
  ): SelectedPolicies {
    const key = `${isOldKnown} ${this.#keyOf(request)}`
    // A label with a placeholder makes a selector unknown for this request alone.
    const known = placeholders ? undefined : this.#known.get(key)
    if (known !== undefined) return known
    const isNamespace = request.resource.gvr.resource === NAMESPACES.resource
    const isGiven = isNamespace || givenNamespace(context.cluster, request.namespace) !== undefined
    const applied = isGiven ? this.#applied : this.#applied.map(withoutBreakGlass)
    const all = applied.flatMap((each) => selectOne(each, request, context))
    const selected = {
      invocations: all.filter((each) => 'status' in each),
      settled: all.filter((each) => 'verdict' in each),
    }
    if (this.#known.size === MAX_REMEMBERED_SELECTIONS) this.#known.clear()
    // A namespaceSelector reads a Namespace's own labels, which the key does not hold.
    if (!isNamespace && !placeholders) this.#known.set(key, selected)
    return selected
  }

  #keyOf({ resource, operation, namespace, name, object, oldObject }: RequestAttributes): string {
    const labels = this.#labels.map((key) =>
      [object, oldObject].map((each) => fieldAt(each, 'metadata', 'labels', key)),
    )
    return JSON.stringify([
      resource.gvr,
      resource.kind.gvk.kind,
      operation,
      namespace,
      this.#names.has(name) && name,
      labels,
    ])
  }
}

/**
 * A namespace that is not given has no break-glass label. This can only make a binding apply, so it
 * turns no denial into a pass.
 */
function withoutBreakGlass(applied: PolicyInForce): PolicyInForce {
  const widen = (criteria: MatchCriteria): MatchCriteria => {
    const matchExpressions = (criteria.namespaceSelector.matchExpressions ?? []).filter(
      ({ key, operator }) => key !== BREAK_GLASS_LABEL || operator !== 'DoesNotExist',
    )
    return { ...criteria, namespaceSelector: { ...criteria.namespaceSelector, matchExpressions } }
  }
  const bindings = applied.policy.bindings.map((binding) => ({
    ...binding,
    criteria: binding.criteria && widen(binding.criteria),
  }))
  return { ...applied, policy: { ...applied.policy, bindings } }
}

function selectOne(
  applied: PolicyInForce,
  request: RequestAttributes,
  context: TrackingContext,
): (PolicyInvocation | PolicyJudgement)[] {
  const { policy } = applied
  context.takeUnknownReason()
  const selections = selectPolicies({ policies: [policy], orphans: [] }, request, context)
  const isMatched = selections.some(({ status }) => status !== 'skipped')
  const unknownReason =
    context.takeUnknownReason() ?? (isMatched ? applied.unknownReason : undefined)
  if (unknownReason === undefined) return selections.map(settle)
  const [binding] = policy.bindings
  // The policy is matched first, but its binding may rule the request out without any guess.
  const match = binding?.criteria && matchRequest(binding.criteria, request, context)
  // An unknown paramKind refuses requests before any binding is looked at.
  const reachesBinding = policy.paramKind === undefined || policy.paramKind.resource !== undefined
  const isCertain = context.takeUnknownReason() === undefined && reachesBinding
  if (isCertain && match?.isMatch === false)
    return [toSkip(policy.name, { ...match, reason: `in the binding, ${match.reason}` })]
  const label = { name: policy.name, parent: binding?.name ?? '', place: binding?.place }
  return [createFinding(label, 'unknown', 'binding', unknownReason)]
}

function settle(selection: PolicySelection): PolicyInvocation | PolicyJudgement {
  if (selection.status === 'run') return selection
  const { label, error } = selection
  if (error === undefined) return toSkip(label.name, selection)
  return createFinding(label, 'fail', 'binding', error)
}

function toSkip(policy: string, { reason, mismatch }: Unmatched): PolicyJudgement {
  const leftOutBy = mismatch?.kind === 'namespace' ? 'namespace' : undefined
  return { verdict: 'skip', policy, reason, leftOutBy }
}
