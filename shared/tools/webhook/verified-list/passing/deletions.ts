import type { CallNode, FoldNode, Node } from '../../../../cel/ast.ts'
import { macroShape } from '../../../../cel/macro-shape.ts'
import { getChildren } from '../../../../cel/tree.ts'

// A deletion has no `object`, so reading a field of it is an error. These functions partially
// evaluate an expression, knowing only that the operation is DELETE and that `object` is null.

/** What an expression gives for every deletion. */
interface Outcome {
  /** Undefined if it depends on the request. */
  value?: string | boolean | null | undefined
  /** It may end in an error because it reads a field of the missing object. */
  readsObject: boolean
}

type Names = ReadonlyMap<string, Outcome>

const UNKNOWN: Outcome = { readsObject: false }
const FAILS: Outcome = { readsObject: true }
const known = (value: Outcome['value']): Outcome => ({ value, readsObject: false })

export function evaluateForDeletion(ast: Node): Outcome {
  return evaluate(ast, new Map([['object', known(null)]]))
}

function evaluate(node: Node, names: Names): Outcome {
  if (node.k === 'const') {
    const { value } = node
    if ('string' in value) return known(value.string)
    return 'bool' in value ? known(value.bool) : known('null' in value ? null : undefined)
  }
  if (node.k === 'ident') return names.get(node.name) ?? UNKNOWN
  if (node.k === 'fold') return evaluateLoop(node, names)
  const operands = getChildren(node).map((each) => evaluate(each, names))
  if (node.k === 'call') return evaluateCall(node, operands)
  if (node.k !== 'select') return combine(operands)
  const { operand, field, test } = node
  if (operands[0]?.value === null) return test ? known(false) : FAILS
  const isOperation = operand.k === 'ident' && operand.name === 'request' && field === 'operation'
  return isOperation && !test ? known('DELETE') : combine(operands)
}

function evaluateLoop(node: FoldNode, names: Names): Outcome {
  const { range, iterVar, accuInit, step, result } = node
  const shape = macroShape(node)
  const [only, ...others] = range.k === 'list' ? range.elements : []
  // This is how a copied policy binds a variable.
  if (only && others.length === 0 && shape?.kind === 'all') {
    const bound = evaluate(only, names)
    if (bound.readsObject) return FAILS
    return evaluate(shape.predicate, new Map(names).set(iterVar, bound))
  }
  const inLoop = new Map(names).set(iterVar, UNKNOWN)
  const before = [range, accuInit, result].map((each) => evaluate(each, names))
  return combine([...before, evaluate(step, inLoop)])
}

function evaluateCall({ fn, args }: CallNode, operands: readonly Outcome[]): Outcome {
  const [first = UNKNOWN, second = UNKNOWN, third = UNKNOWN] = operands
  if (fn === '_&&_' || fn === '_||_') {
    const decisive = fn === '_||_'
    if (operands.some(({ value }) => value === decisive)) return known(decisive)
    return operands.every(({ value }) => value === !decisive) ? known(!decisive) : combine(operands)
  }
  if (first.value === undefined) return combine(operands)
  if (fn === '_?_:_') return first.value ? second : third
  if (fn === '!_') return known(!first.value)
  if (fn === 'dyn') return first
  if (fn === '_[_]' && first.value === null) return FAILS
  if ((fn === '_==_' || fn === '_!=_') && second.value !== undefined)
    return known((first.value === second.value) === (fn === '_==_'))
  const list = args[1]
  if (fn !== '@in' || list?.k !== 'list' || list.elements.some(({ k }) => k !== 'const'))
    return combine(operands)
  return known(list.elements.some((each) => evaluate(each, new Map()).value === first.value))
}

function combine(operands: readonly Outcome[]): Outcome {
  return { readsObject: operands.some(({ readsObject }) => readsObject) }
}
