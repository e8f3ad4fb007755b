import type { ClusterConfig } from '#functions/deployment/config.ts'
import { asksLabels, selectorKey } from '#shared/policy/selector.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { NamedPolicies } from './types.ts'

/**
 * Groups the policies that must be called separately, as their webhooks are. Without cluster
 * access, a policy with a namespace label selector is evaluated only at a URL whose policies all
 * share that selector. Empty if one URL covers every policy.
 */
export function selectorGroups(
  { api }: ClusterConfig,
  policies: readonly CompiledPolicy[],
): NamedPolicies[] {
  if (api !== undefined) return []
  const plain = new Set<string>()
  const bySelector = new Map<string, Set<string>>()
  for (const { name, namespace, matchConstraints } of policies) {
    if (namespace !== undefined) continue
    const { namespaceSelector = {} } = matchConstraints
    if (asksLabels(namespaceSelector)) {
      const key = selectorKey(namespaceSelector)
      bySelector.set(key, (bySelector.get(key) ?? new Set<string>()).add(name))
    } else plain.add(name)
  }
  if (bySelector.size === 0) return []
  return [plain, ...bySelector.values()]
    .filter(({ size }) => size > 0)
    .map((names) => ({ scope: 'ivpol', names: [...names] }))
}
