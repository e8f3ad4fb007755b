import type { CallNode, Node } from '#shared/cel/ast.ts'
import { getChildren } from '#shared/cel/tree.ts'
import type { CheckedExpression } from '#shared/cel/types.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import { readSelection } from './mistake.ts'

export const ABSENT = Symbol('absent')
/** A field that is set, to a value that is not known. */
export const PRESENT = Symbol('present')

/** Undefined stands for a value that is not known. */
type Value = string | number | boolean | null | typeof ABSENT | typeof PRESENT | undefined

/** Fields by their path, such as `object.metadata.name`. */
export type KnownFields = Readonly<Record<string, Value>>

/** The tests of a text that the empty text is taken to fail. */
const TEXT_TESTS = ['startsWith', 'endsWith', 'contains', 'matches']

/**
 * A request of which only a few fields are known. It decides the tests that depend on those fields
 * alone, to tell a guarded read from one that fails.
 */
export class RequestSketch {
  readonly #known: ReadonlyMap<string, Value>
  readonly #variables: CompiledPolicy['variables']
  /** A variable may use an earlier one many times, so each node is evaluated once. */
  readonly #values = new Map<Node, Value>()

  constructor(known: KnownFields, variables: CompiledPolicy['variables']) {
    this.#known = new Map(Object.entries(known))
    this.#variables = variables
  }

  /** The nodes whose error may become the expression's. `&&` and `||` absorb one on either side. */
  listReached(node: Node): Node[] {
    let children = getChildren(node)
    if (node.k === 'call') {
      const [first, second, third] = children
      const test = first && this.evaluate(first)
      if (['_&&_', '_||_'].includes(node.fn) && this.evaluate(node) !== undefined) children = []
      else if (node.fn === '_?_:_' && typeof test === 'boolean')
        children = [test ? second : third].filter((each) => each !== undefined)
      else if (node.fn === 'orValue' && test !== undefined && test !== ABSENT) children = []
    }
    return [node, ...children.flatMap((child) => this.listReached(child))]
  }

  /** The path that a node selects, if that is an error because the field is absent. */
  getFailingPath(node: Node): string | undefined {
    const { path = '', isOptional } = this.#readPath(node) ?? {}
    const fails = !isOptional && !this.getVariable(node) && this.#known.get(path) === ABSENT
    return fails ? path : undefined
  }

  /** The variable that a node such as `variables.name` stands for. */
  getVariable(node: Node): CheckedExpression | undefined {
    const { operand, key } = readSelection(node) ?? {}
    if (operand?.k !== 'ident' || operand.name !== 'variables') return undefined
    return this.#variables.find(({ name }) => name === key)?.expression
  }

  evaluate(node: Node): Value {
    return this.#values.getOrInsertComputed(node, () => this.#evaluate(node))
  }

  #evaluate(node: Node): Value {
    if (node.k === 'const') {
      if ('string' in node.value) return node.value.string
      if ('int' in node.value) return Number(node.value.int)
      return 'bool' in node.value ? node.value.bool : 'null' in node.value ? null : undefined
    }
    const variable = this.getVariable(node)
    if (variable !== undefined) return this.evaluate(variable.ast)
    const read = this.#readPath(node)
    if (read === undefined) return node.k === 'call' ? this.#call(node) : undefined
    const value = this.#known.get(read.path)
    if (node.k === 'select' && node.test) return isPresent(value)
    return value === ABSENT && !read.isOptional ? undefined : value
  }

  #call(node: CallNode): Value {
    const operands = getChildren(node)
    const values = operands.map((each) => this.evaluate(each))
    const [a, b, c] = values
    if (TEXT_TESTS.includes(node.fn)) return a === '' ? false : undefined
    switch (node.fn) {
      case '!_':
        return negate(a)
      case '_&&_':
        return values.includes(false) ? false : values.every((each) => each === true) || undefined
      case '_||_':
        return values.includes(true) || (values.every((each) => each === false) ? false : undefined)
      case '_?_:_':
        return typeof a === 'boolean' ? (a ? b : c) : undefined
      case '_==_':
        return areEqual(a, b)
      case '_!=_':
        return negate(areEqual(a, b))
      case '_>_':
        return typeof a === 'number' && typeof b === 'number' ? a > b : undefined
      case 'size':
        return typeof a === 'string' ? a.length : undefined
      case 'hasValue':
        return isPresent(a)
      case 'orValue':
        return a === ABSENT ? b : a
      case '@in':
        return operands[1] && this.#isIn(a, operands[1])
    }
    return undefined
  }

  #isIn(item: Value, container: Node): boolean | undefined {
    if (typeof item !== 'string') return undefined
    const list = this.getVariable(container)?.ast ?? container
    if (list.k !== 'list')
      return isPresent(this.#known.get(`${this.#readPath(list)?.path}.${item}`))
    const results = list.elements.map((each) => areEqual(item, this.evaluate(each)))
    return results.includes(true) || (results.includes(undefined) ? undefined : false)
  }

  /** Follows selections and variables. After one optional selection, all later ones are optional. */
  #readPath(node: Node): { path: string; isOptional: boolean } | undefined {
    if (node.k === 'ident') return { path: node.name, isOptional: false }
    const inner =
      this.getVariable(node)?.ast ?? (node.k === 'call' && node.fn === 'dyn' && node.args[0])
    if (inner) return this.#readPath(inner)
    const selection = readSelection(node)
    const parent = selection && this.#readPath(selection.operand)
    if (!selection || !parent) return undefined
    return {
      path: `${parent.path}.${selection.key}`.replace(/^request\.(?=object$|oldObject$)/, ''),
      isOptional: parent.isOptional || selection.isOptional,
    }
  }
}

function isPresent(value: Value): boolean | undefined {
  return value === undefined ? undefined : value !== ABSENT
}

function negate(value: Value): boolean | undefined {
  return typeof value === 'boolean' ? !value : undefined
}

function areEqual(a: Value, b: Value): boolean | undefined {
  if (a === PRESENT || b === PRESENT) return a === '' || b === '' ? false : undefined
  return a === undefined || b === undefined ? undefined : a === b
}
