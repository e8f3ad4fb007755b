import { findAllChains } from '../../../cel/chains.ts'
import type { CheckedExpression } from '../../../cel/types.ts'
import { isPinned } from '../../../image/pin.ts'
import { type JsonObject, type JsonValue, stringifyJson } from '../../../json.ts'
import { CEL_POLICY_COST } from '../../../limits/cel.ts'
import { isDecidedByCreation } from '../../../policy/analysis/creation.ts'
import { hasNames } from '../../../policy/match.ts'
import {
  everyExpression,
  loadRuntime,
  NAMESPACE_NEED,
  preparePolicy,
} from '../../../policy/prepare.ts'
import { selectsAll } from '../../../policy/selector.ts'
import type { CompiledPolicy, PlannedExpression } from '../../../policy/types.ts'
import { pathsIn, selectsObjects, valueAt } from '../../../policy/update/affected.ts'
import { hasDebugContainers, type RunningPod } from './pod.ts'

/** What policies read of a Pod. */
interface Reads {
  /** Two Pods get different keys if they differ in any field that these expressions read. */
  expressions: CheckedExpression[]
  /** For these image extractors, the key has only the result, and not the fields that they read. */
  extractors: { expression: CheckedExpression; program: PlannedExpression }[]
  /** The fields that choose the platforms for a rule about an image's config. */
  fields: readonly (readonly string[])[]
}

/**
 * Returns a function whose key is equal for two Pods of one cluster only if none of these policies
 * can tell them apart. It covers what their messages read too.
 */
export async function createPodKey(
  policies: readonly CompiledPolicy[],
): Promise<(pod: RunningPod) => string> {
  const reads = await Promise.all(policies.map(findReads))
  const expressions = reads.flatMap((each) => each.expressions)
  const extractors = new Map(
    reads.flatMap((each) => each.extractors).map((each) => [each.expression.source, each]),
  )
  const paths = [
    ...expressions.flatMap(({ ast }) => pathsIn(ast)),
    ...reads.flatMap(({ fields }) => fields),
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
  // The analysis above is valid only for a creation. Debug containers are evaluated in an update,
  // so each Pod with one gets its own key.
  const nameIfDebugged = (pod: RunningPod) =>
    hasDebugContainers(pod) ? `${pod.namespace}/${pod.name}` : ''
  const toKey = ({ name, namespace, object, containers }: RunningPod) =>
    JSON.stringify([readsName && name, readsNamespace && namespace, containers]) +
    stringifyJson([
      distinct.map((path) => valueAt(object, path)),
      [...extractors.values()].map((each) => extract(each, object)),
    ])
  return (pod) => nameIfDebugged(pod) + toKey(pod)
}

/** True if the expression may read this member of `request`. */
export function readsRequest({ ast }: CheckedExpression, member: string): boolean {
  return findAllChains(ast, 'request').some(({ steps }) => (steps[0]?.key ?? member) === member)
}

/**
 * Finds what a policy reads. Common policies read the whole spec in a condition about updates, and
 * all volumes in the extractor of image volumes. Both are left out, because node names and service
 * account tokens would make every Pod differ.
 */
async function findReads(policy: CompiledPolicy): Promise<Reads> {
  const prepared = preparePolicy(policy, await loadRuntime(policy))
  const matchConditions = prepared.matchConditions
    .filter(({ program }) => !isDecidedByCreation(program))
    .map(({ name, program }) => ({ name, expression: program.checked }))
  const extractors = policy.images.flatMap(({ expression }, at) => {
    const program = prepared.extractors[at]?.program
    return program && isSameInEveryReplay(expression) ? [{ expression, program }] : []
  })
  const images = policy.images.filter(({ expression }) => !isSameInEveryReplay(expression))
  const expressions = everyExpression({ ...policy, matchConditions, images })
  return { expressions, extractors, fields: prepared.eachConfig?.fields ?? [] }
}

/** True if the expression reads only the object, and not the containers, whose images vary. */
function isSameInEveryReplay({ ast, needs }: CheckedExpression): boolean {
  const mayReadContainers = ([first, second]: readonly string[]) =>
    (first ?? 'spec') === 'spec' && /containers$/i.test(second ?? 'containers')
  return (
    !needs.includes(NAMESPACE_NEED) &&
    findAllChains(ast, 'request').length === 0 &&
    !pathsIn(ast).some(mayReadContainers)
  )
}

/**
 * Returns the extracted images if all have a digest, and otherwise the fields that the extractor
 * reads.
 */
function extract(
  { expression, program }: Reads['extractors'][number],
  object: JsonObject,
): JsonValue {
  const result = program.evaluate({ object, oldObject: null }, createBudget())
  const images = result.kind === 'value' ? result.value : undefined
  if (Array.isArray(images) && images.every((each) => typeof each === 'string' && isPinned(each)))
    return images.map(String)
  return { fields: pathsIn(expression.ast).map((path) => valueAt(object, path)) }
}

function createBudget() {
  return { budget: { limit: CEL_POLICY_COST, spent: 0 } }
}

function selectsNames({ matchConstraints }: CompiledPolicy): boolean {
  const { resourceRules, excludeResourceRules } = matchConstraints
  return [...resourceRules, ...excludeResourceRules].some(hasNames)
}

function selectsNamespaces({ namespace, matchConstraints }: CompiledPolicy): boolean {
  return namespace !== undefined || !selectsAll(matchConstraints.namespaceSelector)
}
