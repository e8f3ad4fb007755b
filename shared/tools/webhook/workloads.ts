import type { ResourceRule } from '../../policy/types.ts'
import { matchesResource } from './rules.ts'

/** A built-in resource that is a Pod or makes Pods. */
export interface Workload {
  group: string
  resource: string
}

export const PODS: Workload = { group: '', resource: 'pods' }

/** True if a rule matches the workload itself for one of these operations. */
export function matchesWorkload(
  rules: readonly ResourceRule[],
  { group, resource }: Workload,
  operations?: readonly string[],
): boolean {
  return matchesResource(rules, { group, resource, isNamespaced: true }, operations)
}
