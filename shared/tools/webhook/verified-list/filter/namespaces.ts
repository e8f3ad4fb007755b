import type { Node } from '../../../../cel/ast.ts'
import type { CompiledException } from '../../../../policy/types.ts'
import { getPath } from '../../never-fails.ts'

const NAMESPACE_FIELDS = ['request.namespace', 'object.metadata.namespace']

/**
 * The namespaces in which an exception applies to every Pod: `all` without conditions, and undefined
 * if a condition does anything but name namespaces.
 */
export function listNamespaces({
  matchConditions,
}: CompiledException): readonly string[] | 'all' | undefined {
  const named = matchConditions.map(({ expression }) => readNamespaces(expression.ast))
  if (!named.every((each) => each !== undefined)) return undefined
  return named[0]?.filter((name) => named.every((each) => each.includes(name))) ?? 'all'
}

function readNamespaces(node: Node): string[] | undefined {
  if (node.k !== 'call') return undefined
  const [left, right] = node.args
  if (left === undefined || right === undefined) return undefined
  if (node.fn === '_||_') {
    const sides = node.args.map(readNamespaces)
    return sides.every((each) => each !== undefined) ? sides.flat() : undefined
  }
  if (node.fn === '_==_' && isNamespace(right)) return readTexts([left])
  if (!isNamespace(left)) return undefined
  if (node.fn === '_==_') return readTexts([right])
  return node.fn === '@in' && right.k === 'list' ? readTexts(right.elements) : undefined
}

function isNamespace(node: Node): boolean {
  return NAMESPACE_FIELDS.includes(getPath(node) ?? '')
}

function readTexts(nodes: readonly Node[]): string[] | undefined {
  const texts = nodes.flatMap((node) =>
    node.k === 'const' && 'string' in node.value ? node.value.string : [],
  )
  return texts.length === nodes.length ? texts : undefined
}
