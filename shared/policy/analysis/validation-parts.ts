import type { Node } from '../../cel/ast.ts'
import { macroShape } from '../../cel/macro-shape.ts'
import { getChildren, isVariables } from '../../cel/tree.ts'
import type { CompiledPolicy } from '../types.ts'
import { findUseOfComparison } from '../update/per-image.ts'

/** What a node has to be for the validation to hold. `empty` is about a list, or about its size. */
type Goal = boolean | 'empty'

/** A node with more parts stays whole, since each variable can double their number. */
const MAX_PARTS = 32

/**
 * Splits a validation into expressions that all hold exactly when it does. For example,
 * `a && list.all(c, b && d)` gives `a`, `list.all(c, b)` and `list.all(c, d)`. A form that is not
 * known here stays whole.
 */
export function splitValidation(ast: Node, variables: CompiledPolicy['variables']): Node[] {
  const known = new Map<string, Node[]>()
  const splitVariable = (name: string, goal: Goal): Node[] => {
    const key = `${goal} ${name}`
    const own = variables.find((each) => each.name === name)?.expression.ast
    if (own && !known.has(key)) known.set(key, split(own, goal, false))
    return known.get(key) ?? []
  }
  const listParts = (node: Node, goal: Goal, isInLoop: boolean): Node[] => {
    // A loop variable could hide a name that the expression of a policy's variable reads.
    if (node.k === 'select')
      return isVariables(node.operand) && !node.test && !isInLoop
        ? splitVariable(node.field, goal)
        : []
    if (node.k === 'call' && goal !== 'empty' && node.fn === (goal ? '_&&_' : '_||_'))
      return node.args.flatMap((each) => split(each, goal, isInLoop))
    for (const [operand, own] of listOperands(node, goal)) {
      const parts = split(operand, own, isInLoop || (node.k === 'fold' && operand !== node.range))
      if (parts.length > 1) return parts.map((part) => replace(node, operand, part))
    }
    return []
  }
  const split = (node: Node, goal: Goal, isInLoop: boolean): Node[] => {
    const parts = listParts(node, goal, isInLoop)
    return parts.length > 1 && parts.length <= MAX_PARTS ? parts : [node]
  }
  return split(ast, true, false)
}

/** The operands whose parts give parts of the node, each with its own goal. */
function listOperands(node: Node, goal: Goal): [Node, Goal][] {
  const withGoal = (operands: readonly Node[], own: Goal) =>
    operands.map((each): [Node, Goal] => [each, own])
  if (node.k === 'fold') {
    // `cel.bind` is a loop over nothing.
    if (node.range.k === 'list' && node.range.elements.length === 0) return [[node.result, goal]]
    const shape = macroShape(node)
    if (shape?.kind === 'collect' && goal === 'empty')
      return [shape.predicate ? [shape.predicate, false] : [node.range, goal]]
    if (shape?.kind === 'all' && goal === true) return [[shape.predicate, goal]]
    return shape?.kind === 'exists' && goal === false ? [[shape.predicate, goal]] : []
  }
  if (node.k !== 'call') return []
  const operands = getChildren(node)
  if (node.fn === '_?_:_') return withGoal(operands.slice(1), goal)
  if (goal === 'empty') return node.fn === 'size' ? withGoal(operands, goal) : []
  if (node.fn === '!_') return withGoal(operands, !goal)
  if (node.fn === '_&&_' || node.fn === '_||_') return withGoal(operands, goal)
  const uses = [findUseOfComparison(node, 'size'), findUseOfComparison(node, 'list')]
  return uses.includes(goal ? 'all' : 'any') ? withGoal(operands.slice(0, 1), 'empty') : []
}

/** Returns a copy of the node with the part in the place of the operand. */
function replace(node: Node, operand: Node, part: Node): Node {
  const swap = (each: Node) => (each === operand ? part : each)
  if (node.k === 'call')
    return { ...node, args: node.args.map(swap), ...(node.target && { target: swap(node.target) }) }
  if (node.k !== 'fold') return node
  const step = replace(node.step, operand, part)
  return { ...node, range: swap(node.range), step, result: swap(node.result) }
}
