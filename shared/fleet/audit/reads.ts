import { findAllChains } from '../../cel/chains.ts'
import type { CheckedExpression } from '../../cel/types.ts'
import { stringifyJson } from '../../json.ts'
import { everyExpression, NAMESPACE_NEED } from '../../policy/prepare.ts'
import { selectsAll } from '../../policy/selector.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import { pathsIn, selectsObjects, valueAt } from '../../policy/update/affected.ts'
import type { RunningPod } from './pod.ts'

/**
 * Returns a function whose key is equal for two Pods of one cluster only if none of these policies
 * can tell them apart. It covers what their messages read too.
 */
export function createPodKey(policies: readonly CompiledPolicy[]): (pod: RunningPod) => string {
  const expressions = policies.flatMap(everyExpression)
  const paths = [
    ...expressions.flatMap(({ ast }) => pathsIn(ast)),
    ...(policies.some(selectsObjects) ? [['metadata', 'labels']] : []),
  ]
  const distinct = [...new Map(paths.map((path) => [JSON.stringify(path), path])).values()]
  const readsName =
    policies.some(selectsNames) || expressions.some((each) => readsRequest(each, 'name'))
  const readsNamespace =
    policies.some(selectsNamespaces) ||
    expressions.some(
      (each) => each.needs.includes(NAMESPACE_NEED) || readsRequest(each, 'namespace'),
    )
  return ({ name, namespace, object, containers }) =>
    JSON.stringify([readsName && name, readsNamespace && namespace, containers]) +
    stringifyJson(distinct.map((path) => valueAt(object, path)))
}

/** True if the expression may read this member of `request`. */
export function readsRequest({ ast }: CheckedExpression, member: string): boolean {
  return findAllChains(ast, 'request').some(({ steps }) => (steps[0]?.key ?? member) === member)
}

function selectsNames({ matchConstraints }: CompiledPolicy): boolean {
  const { resourceRules, excludeResourceRules } = matchConstraints
  return [...resourceRules, ...excludeResourceRules].some((rule) => rule.resourceNames?.length)
}

function selectsNamespaces({ namespace, matchConstraints }: CompiledPolicy): boolean {
  return namespace !== undefined || !selectsAll(matchConstraints.namespaceSelector)
}
