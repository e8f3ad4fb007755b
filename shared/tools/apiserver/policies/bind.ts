import { getName, objectAt, stringAt, stringsAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { ClusterState } from '../context.ts'
import { createPlaceLookup, type FieldPlaces } from '../expressions/evaluate.ts'
import { type MatchCriteria, readCriteria } from '../match.ts'
import type { InputObject, InputPlace } from '../source.ts'
import { getPrograms, type PolicyPrograms } from './compile.ts'
import { getParamKind, type ParamKind } from './params.ts'

export interface PolicyBinding {
  name: string
  policyName: string
  place: InputPlace | undefined
  /** Undefined if it takes every request that its policy matches. */
  criteria: MatchCriteria | undefined
  paramRef: JsonObject | undefined
  validationActions: readonly string[]
}

/** A policy with its bindings, read once for all requests. */
export interface BoundPolicy {
  name: string
  place: InputPlace | undefined
  places: FieldPlaces
  spec: JsonObject
  criteria: MatchCriteria
  /** `failurePolicy: Ignore`. */
  ignoresErrors: boolean
  reinvocationPolicy: string
  paramKind: ParamKind | undefined
  programs: PolicyPrograms
  bindings: PolicyBinding[]
}

export interface BoundPolicies {
  policies: readonly BoundPolicy[]
  /** Bindings that name none of the policies. */
  orphans: readonly PolicyBinding[]
}

/** Policies and their bindings, both by name. The API server's own order is random. */
export function bindPolicies(
  policies: readonly InputObject[],
  bindings: readonly InputObject[],
  cluster: ClusterState,
): BoundPolicies {
  const bound = policies.map((policy) => readPolicy(policy, cluster)).sort(byName)
  const named = new Map(bound.map((policy) => [policy.name, policy.bindings]))
  const orphans: PolicyBinding[] = []
  for (const binding of bindings.map(readBinding).sort(byName)) {
    const list = named.get(binding.policyName) ?? orphans
    list.push(binding)
  }
  return { policies: bound, orphans }
}

function readPolicy({ object, locate }: InputObject, cluster: ClusterState): BoundPolicy {
  const spec = objectAt(object, 'spec')
  return {
    name: getName(object),
    place: locate?.('metadata.name'),
    places: createPlaceLookup(locate),
    spec,
    criteria: readCriteria(objectAt(spec, 'matchConstraints'), 'resourceRules'),
    ignoresErrors: spec.failurePolicy === 'Ignore',
    reinvocationPolicy: stringAt(spec, 'reinvocationPolicy'),
    paramKind: spec.paramKind ? getParamKind(objectAt(spec, 'paramKind'), cluster) : undefined,
    programs: getPrograms(object, cluster.minor),
    bindings: [],
  }
}

function readBinding({ object, locate }: InputObject): PolicyBinding {
  const spec = objectAt(object, 'spec')
  return {
    name: getName(object),
    policyName: stringAt(spec, 'policyName'),
    place: locate?.('metadata.name'),
    criteria: spec.matchResources
      ? readCriteria(objectAt(spec, 'matchResources'), 'resourceRules')
      : undefined,
    paramRef: spec.paramRef ? objectAt(spec, 'paramRef') : undefined,
    validationActions: stringsAt(spec, 'validationActions'),
  }
}

function byName(a: { name: string }, b: { name: string }): number {
  return a.name < b.name ? -1 : Number(a.name > b.name)
}
