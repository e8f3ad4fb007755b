import type { Node } from '../../cel/ast.ts'
import { getChildren } from '../../cel/tree.ts'

/** The functions with which an extractor finds fields and joins lists. None looks into a text. */
const PASSING_ON = new Set([
  ...['_?._', '_[_]', '_[?_]', 'or', 'orValue', 'hasValue', 'value'],
  ...['_+_', 'flatten', '_?_:_', '_&&_', '_||_', '!_'],
])

/** False for an extractor that only passes names on, as the usual one for image volumes does. */
export function mayTestText(node: Node): boolean {
  return (node.k === 'call' && !PASSING_ON.has(node.fn)) || getChildren(node).some(mayTestText)
}
