import type { CheckedExpression } from '../cel/types.ts'
import { NAMESPACE_NEED } from './prepare.ts'
import { asksLabels } from './selector.ts'
import type { CompiledPolicy } from './types.ts'

/** Something a policy needs that the operator has to provide. */
export interface OutsideNeed {
  /**
   * A connection to each cluster's API server; that or a webhook that selects in its place; or
   * hosts in `http.allow`.
   */
  of: 'cluster' | 'selection' | 'http'
  /** Where in the policy: `spec.validations[0].expression`. */
  path: string
  /** The feature used there, such as `namespaceObject`. */
  what: string
}

/** Each cluster asks about the same policies. */
const known = new WeakMap<CompiledPolicy, readonly OutsideNeed[]>()

/** A policy's dependencies other than registries and keys, once each, in document order. */
export function outsideNeeds(policy: CompiledPolicy): readonly OutsideNeed[] {
  const needs = known.get(policy) ?? findNeeds(policy)
  known.set(policy, needs)
  return needs
}

function findNeeds(policy: CompiledPolicy): OutsideNeed[] {
  const selecting: OutsideNeed = {
    // The webhook of a namespaced policy selects its namespace by name alone.
    of: policy.namespace === undefined ? 'selection' : 'cluster',
    path: 'spec.matchConstraints.namespaceSelector',
    what: 'labels of namespaces',
  }
  return [
    ...(selectsByLabels(policy) ? [selecting] : []),
    ...expressionsIn(policy).flatMap(({ path, expression }) => needsOf(path, expression)),
  ]
}

function selectsByLabels({ matchConstraints: { namespaceSelector } }: CompiledPolicy): boolean {
  return namespaceSelector !== undefined && asksLabels(namespaceSelector)
}

function needsOf(path: string, { needs }: CheckedExpression): OutsideNeed[] {
  const found: OutsideNeed[] = []
  if (needs.includes(NAMESPACE_NEED)) found.push({ of: 'cluster', path, what: 'namespaceObject' })
  if (needs.includes('resource')) found.push({ of: 'cluster', path, what: 'resource.*' })
  if (needs.includes('http')) found.push({ of: 'http', path, what: 'http.*' })
  return found
}

/**
 * Every expression of a policy with its path. They are found by shape, so a new field needs no
 * entry here.
 */
export function expressionsIn(
  policy: CompiledPolicy,
): { path: string; expression: CheckedExpression }[] {
  const { exceptions, ...spec } = policy
  const ofExceptions = exceptions.flatMap(({ name, matchConditions }) =>
    within(matchConditions, `exception ${name}: spec.matchConditions`),
  )
  return [...within(spec, 'spec'), ...ofExceptions]
}

function within(value: unknown, path: string): { path: string; expression: CheckedExpression }[] {
  if (typeof value !== 'object' || value === null) return []
  if (isExpression(value)) return [{ path, expression: value }]
  return Object.entries(value).flatMap(([key, part]) =>
    within(part, Array.isArray(value) ? `${path}[${key}]` : `${path}.${key}`),
  )
}

function isExpression(value: object): value is CheckedExpression {
  return 'ast' in value && 'needs' in value && 'source' in value
}
