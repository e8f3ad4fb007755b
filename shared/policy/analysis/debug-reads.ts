import type { Node } from '../../cel/ast.ts'
import { getChildren, isVariables } from '../../cel/tree.ts'
import { type FieldRead, findFieldReads, startsWith } from '../field-reads.ts'
import type { CompiledPolicy } from '../types.ts'
import { INHERITED } from '../update/debug-validations.ts'

/** The fields of a container that the API server refuses in an ephemeral one. */
export const NOT_EPHEMERAL = [
  'ports',
  'resources',
  'resizePolicy',
  'restartPolicy',
  'restartPolicyRules',
  'livenessProbe',
  'readinessProbe',
  'startupProbe',
  'lifecycle',
]

const LIST = ['object', 'spec', 'ephemeralContainers']
const OWN_LISTS = ['containers', 'initContainers'].map((list) => ['object', 'spec', list])

/** What an expression wants to know of a Pod's ephemeral containers. */
export type DebugRead =
  /** It reads something that such a container can have. */
  | 'possible'
  /** It reads only fields that they cannot have, so it cannot tell a good one from a bad one. */
  | 'impossible'
  /** It reads none of them, but a field of the Pod that they inherit. */
  | 'inherited'
  | 'none'

export function findDebugRead(ast: Node, variables: CompiledPolicy['variables']): DebugRead {
  const all = findFieldReads(ast, variables)
  const listReadsOf = (field: readonly string[]) =>
    all.filter(
      ({ path, use }) => startsWith(path, field) || (use === 'value' && startsWith(field, path)),
    )
  const reads = listReadsOf(LIST)
  if (reads.length > 0) return reads.every(isImpossible) ? 'impossible' : 'possible'
  const isRead = (name: string) => listReadsOf(['object', 'spec', 'securityContext', name]).length
  return INHERITED.some(isRead) ? 'inherited' : 'none'
}

function isImpossible({ path }: FieldRead): boolean {
  return NOT_EPHEMERAL.includes(path[LIST.length + 1] ?? '')
}

/**
 * True if the Pod's own containers can excuse a debug container, as in "it has no vault, or no
 * container is privileged". Hiding them would excuse every debug container.
 */
export function excusesByOwnContainers(ast: Node, variables: CompiledPolicy['variables']): boolean {
  const readsDebug = (node: Node) => findDebugRead(node, variables) === 'possible'
  const readsOwn = (node: Node) => findFieldReads(node, variables).some(isOfOwnContainers)
  const reached = new Set([ast])
  for (const node of reached) {
    if (node.k === 'call' && node.fn === '_||_') {
      const others = node.args.filter((each) => !readsDebug(each))
      if (others.length < node.args.length && others.some(readsOwn)) return true
    }
    const name = node.k === 'select' && isVariables(node.operand) ? node.field : undefined
    const named = variables.find((each) => each.name === name)?.expression.ast
    for (const each of named ? [named] : getChildren(node)) reached.add(each)
  }
  return false
}

/** A list whose containers are hidden is still there, so a test for it does not count. */
function isOfOwnContainers({ path, use }: FieldRead): boolean {
  const isInList = path.length > LIST.length || use === 'value' || use === 'size'
  return isInList && OWN_LISTS.some((list) => startsWith(path, list))
}

/** True if a match condition selects Pods by their ephemeral containers. */
export function selectsByDebugContainers({ matchConditions, variables }: CompiledPolicy): boolean {
  return matchConditions.some(({ expression }) => {
    // A condition that compares any other field with the old object only skips idle updates.
    const compares = findFieldReads(expression.ast, variables).some(
      ({ path }) => path[0] === 'oldObject' && path.length > 1 && path[2] !== LIST[2],
    )
    return !compares && findDebugRead(expression.ast, variables) === 'possible'
  })
}

/** True if a match condition tells `kubectl debug` from other requests by its subresource. */
export function selectsBySubresource({ matchConditions, variables }: CompiledPolicy): boolean {
  return matchConditions
    .flatMap(({ expression }) => findFieldReads(expression.ast, variables))
    .some(({ path }) => path[0] === 'subResource' || path[0] === 'requestSubResource')
}
