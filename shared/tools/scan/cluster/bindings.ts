import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ClusterState } from '../../apiserver/context.ts'
import { type BoundPolicy, bindPolicies } from '../../apiserver/policies/bind.ts'
import type { InputObject } from '../../apiserver/source.ts'
import type { ScanDiagnostics } from '../diagnostics.ts'
import type { GivenObject } from './given.ts'
import { BINDING, getKind, isAdmissionRule, POLICY } from './kinds.ts'

/** A policy under one binding, or under none. */
export interface PolicyInForce {
  policy: BoundPolicy
  /** Why it cannot be decided for any object that it matches. */
  unknownReason?: string
}

/**
 * Lists each policy once per binding. An unbound policy has no effect in a cluster, but a scan
 * treats it as Deny, because the user passed it to get its verdict.
 */
export function applyPolicies(
  { usable, given }: { usable: readonly InputObject[]; given: readonly GivenObject[] },
  cluster: ClusterState,
  diagnostics: ScanDiagnostics,
): PolicyInForce[] {
  const of = <Each extends InputObject>(all: readonly Each[], kind: string) =>
    all.filter((each) => getKind(each) === kind && isAdmissionRule(each))
  const { policies, orphans } = bindPolicies(of(usable, POLICY), of(usable, BINDING), cluster)
  const sources = new Map(of(given, POLICY).map(({ object, from }) => [getName(object), from]))
  const bound = new Set(
    of(given, BINDING).map(({ object }) => stringAt(object, 'spec', 'policyName')),
  )
  for (const { name, policyName, place } of orphans) {
    if (sources.has(policyName)) continue
    diagnostics.notice('unused-policy', `binding ${name} has no policy, and so no effect`, place)
  }
  return policies.flatMap((policy) => {
    const { name, bindings, place } = policy
    if (bindings.length > 0)
      return bindings.map((each) => ({ policy: { ...policy, bindings: [each] } }))
    if (bound.has(name)) return [withoutParams(policy, 'its binding cannot be used')]
    if (sources.get(name) === 'libraries') return [denying(policy, given, cluster)]
    if (cluster.isComplete) return [{ policy }]
    diagnostics.notice(
      'assumed',
      'a policy without a binding is treated as Deny; a cluster ignores it until it is bound',
      place,
    )
    return [denying(policy, given, cluster)]
  })
}

function denying(
  policy: BoundPolicy,
  given: readonly GivenObject[],
  cluster: ClusterState,
): PolicyInForce {
  const resource = policy.paramKind?.resource
  if (resource === undefined) return { policy: withBinding(policy) }
  const { kind } = resource.kind.gvk
  const all = cluster.list(resource.gvr)
  const from = (source: GivenObject['from']) => {
    const ofKind = given.filter((each) => each.from === source && getKind(each) === kind)
    const names = new Set(ofKind.map(({ object }) => getName(object)))
    return all.filter((each) => names.has(getName(each)))
  }
  // An application's ConfigMap among the scanned files was never meant as params.
  const choices = [from('policies'), resource.kind.custom ? from('files') : [], from('libraries')]
  const [params, ...others] = choices.find((each) => each.length > 0) ?? []
  if (params === undefined || others.length > 0) {
    const unknownReason = `no binding says which ${kind} holds its params; give a binding, or exactly one ${kind} with --policies`
    return withoutParams(policy, unknownReason)
  }
  const paramRef = { name: getName(params), namespace: stringAt(params, 'metadata', 'namespace') }
  return { policy: withBinding(policy, paramRef) }
}

function withoutParams(policy: BoundPolicy, unknownReason: string): PolicyInForce {
  return { policy: withBinding(policy), unknownReason }
}

function withBinding(policy: BoundPolicy, paramRef?: JsonObject): BoundPolicy {
  const { name: policyName, place } = policy
  const binding = {
    name: '',
    policyName,
    place,
    criteria: undefined,
    paramRef,
    validationActions: ['Deny'],
  }
  return { ...policy, bindings: [binding] }
}
