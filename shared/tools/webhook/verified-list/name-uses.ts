import type { CallNode, Node } from '../../../cel/ast.ts'
import { walk } from '../../../cel/tree.ts'
import type { CheckedExpression } from '../../../cel/types.ts'
import { mayTestTagOrDigest } from '../../../policy/analysis/name-tests.ts'
import { listReached } from '../../../policy/digest-use.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'

/** A call that takes `subject`, which may be the name of an image. */
export interface NameUse {
  node: CallNode
  subject: Node
}

type Variables = CompiledPolicy['variables']

/** Lists the uses that `toUse` recognizes, in an expression and in the variables that it reads. */
export function listUses<Use extends NameUse>(
  expression: CheckedExpression,
  variables: Variables,
  toUse: (node: CallNode) => Use | undefined,
): Use[] {
  const uses: Use[] = []
  for (const { ast } of listReached(expression, variables))
    walk(ast, (node) => {
      const use = node.k === 'call' && toUse(node)
      if (use) uses.push(use)
    })
  return uses
}

/** Like `mayTestTagOrDigest`, as if these uses only asked whether their subjects are there. */
export function mayTestBeside(
  uses: readonly NameUse[],
  expression: CheckedExpression,
  variables: Variables,
  extractors: CompiledPolicy['images'] = [],
): boolean {
  const replace = (_: string, value: unknown) => {
    const use = uses.find(({ node }) => node === value)
    return use ? { ...use.node, fn: 'type', target: undefined, args: [use.subject] } : value
  }
  const hide = (each: CheckedExpression): CheckedExpression => ({
    ...each,
    ast: JSON.parse(JSON.stringify(each.ast, replace)),
  })
  const hidden = variables.map((each) => ({ ...each, expression: hide(each.expression) }))
  return mayTestTagOrDigest(hide(expression), hidden, extractors)
}
