import type { Node } from '../cel/ast.ts'
import { getChildren } from '../cel/tree.ts'
import { COUNTS } from './image-library.ts'
import type { CompiledPolicy } from './types.ts'

const known = new WeakMap<CompiledPolicy, boolean>()

/**
 * True for a cluster-wide image policy that has `required` and calls no verify function. Such a
 * policy passes an image only if a signer's policy has verified it.
 */
export function isDefaultDeny(policy: CompiledPolicy): boolean {
  if (policy.kind !== 'ImageValidatingPolicy' || !policy.required) return false
  const answer = known.get(policy) ?? !callsVerify(policy)
  known.set(policy, answer)
  return answer
}

function callsVerify({ variables, validations }: CompiledPolicy): boolean {
  const calls = (node: Node): boolean =>
    (node.k === 'call' && COUNTS.has(node.fn)) || getChildren(node).some(calls)
  return [...variables, ...validations].some(({ expression }) => calls(expression.ast))
}
