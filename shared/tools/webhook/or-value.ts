import type { Node } from '../../cel/ast.ts'
import { walk } from '../../cel/tree.ts'
import type { CompiledPolicy } from '../../policy/types.ts'

type Variables = CompiledPolicy['variables']

/**
 * Finds a call of `orValue` on a value that may not be an optional. The functions return such a
 * value unchanged, but from Kubernetes 1.37 on the API server ends in an error.
 */
export function findPlainOrValue(ast: Node, variables: Variables = []): Node | undefined {
  let found: Node | undefined
  walk(ast, (node) => {
    if (node.k === 'call' && node.fn === 'orValue' && !isOptional(node.target, variables))
      found ??= node
  })
  return found
}

const MAKE_OPTIONAL = ['_?._', '_[?_]', 'or', 'optional.of', 'optional.none']

/** True if the expression certainly gives an optional, as a path with `.?` or `[?…]` does. */
function isOptional(node: Node | undefined, variables: Variables): boolean {
  if (node?.k === 'select') {
    const { operand, field } = node
    const isVariable = operand.k === 'ident' && operand.name === 'variables'
    const variable = isVariable ? variables.find(({ name }) => name === field) : undefined
    return isOptional(variable?.expression.ast ?? operand, variables)
  }
  if (node?.k !== 'call') return false
  if (node.fn === '_[_]') return isOptional(node.args[0], variables)
  // `optMap` and `optFlatMap` expand to a choice between an optional value and none.
  if (node.fn === '_?_:_') return node.args.slice(1).every((each) => isOptional(each, variables))
  return MAKE_OPTIONAL.includes(node.fn)
}
