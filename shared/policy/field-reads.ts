import type { CallNode, FoldNode, Node } from '../cel/ast.ts'
import { getChildren, getText, isVariables } from '../cel/tree.ts'
import type { CompiledPolicy } from './types.ts'

/** A step of a path that stands for any item of a list, or any key of a map. */
export const ANY = '*'

/** A field of the request that an expression depends on. */
export interface FieldRead {
  /** From the request on, as in `object.spec.containers.*.image`. */
  path: readonly string[]
  /**
   * `value` takes in all that is below the field. `presence` only asks whether the field is there,
   * and so does `required`, where the field's being there can only make the expression true.
   */
  use: 'value' | 'size' | 'presence' | 'required'
}

type NameResult = (call: CallNode) => string | undefined

/**
 * The fields of the request that an expression reads. Unlike `pathsIn`, which is part of every
 * function's start, it follows values through variables, loops and joined lists. It also follows
 * the result of each call for which `nameResult` returns the first step of a path.
 */
export function findFieldReads(
  ast: Node,
  variables: CompiledPolicy['variables'],
  nameResult?: NameResult,
): FieldRead[] {
  const reader = new Reader(variables, nameResult)
  reader.record(reader.visit(ast, new Map(), 1), 'value')
  const reads = [...reader.reads.values()]
  // A test for a field whose parts are read only guards those reads.
  const isGuard = ({ path, use }: FieldRead) =>
    (use === 'presence' || use === 'required') &&
    reads.some((each) => each.path.length > path.length && startsWith(each.path, path))
  return reads.filter((read) => !isGuard(read))
}

/** True if the path may be at or below the prefix. */
export function startsWith(path: readonly string[], prefix: readonly string[]): boolean {
  return (
    path.length >= prefix.length &&
    prefix.every((step, at) => step === path[at] || step === ANY || path[at] === ANY)
  )
}

/** A field that a value may come from, inside so many lists that the expression has built. */
export interface Origin {
  path: readonly string[]
  lists: number
}

/** The origins of the loop variables. */
export type Scope = ReadonlyMap<string, readonly Origin[]>

/** 1 where a true result can only make the whole expression true, -1 where false, otherwise 0. */
type Sign = number

/**
 * Fields that one value is followed from. Past that they count as read whole, since each
 * conditional can double their number.
 */
const MAX_ORIGINS = 256

/** The functions whose result is their operand, or is put together from their operands. */
const PASSING = ['_+_', 'dyn', 'optional.of', 'optional.ofNonZeroValue', 'or', 'orValue', 'value']

/** Follows values through an expression, and records which fields it uses. */
export class Reader {
  readonly reads = new Map<string, FieldRead>()
  readonly #variables: CompiledPolicy['variables']
  readonly #nameResult: NameResult | undefined
  readonly #visited = new Map<string, readonly Origin[]>()

  constructor(variables: CompiledPolicy['variables'], nameResult?: NameResult) {
    this.#variables = variables
    this.#nameResult = nameResult
  }

  /** Notes that values from these origins are used. Nothing of them is passed on. */
  record(origins: readonly Origin[], use: FieldRead['use']): Origin[] {
    for (const { path, lists } of origins)
      if (lists === 0 || use === 'value') this.reads.set(JSON.stringify([path, use]), { path, use })
    return []
  }

  /** Records what a node uses up, and returns the origins of what it passes on. */
  visit(node: Node, scope: Scope, sign: Sign): readonly Origin[] {
    const origins = this.#visit(node, scope, sign)
    const distinct = [...new Map(origins.map((each) => [JSON.stringify(each), each])).values()]
    return distinct.length > MAX_ORIGINS ? this.record(distinct, 'value') : distinct
  }

  #visit(node: Node, scope: Scope, sign: Sign): readonly Origin[] {
    switch (node.k) {
      case 'ident':
        return scope.get(node.name) ?? this.#visitRoot(node.name.replace(/^\./, ''))
      case 'select': {
        const selected = this.#select(node.operand, node.field, scope, sign)
        return node.test ? this.#test(selected, sign) : selected
      }
      case 'call':
        return this.#visitCall(node, scope, sign)
      case 'list':
        return node.elements
          .flatMap((each) => this.visit(each, scope, 0))
          .map(({ path, lists }) => ({ path, lists: lists + 1 }))
      case 'fold':
        return this.#visitFold(node, scope, sign)
      default:
        return this.#useAll(getChildren(node), scope)
    }
  }

  #visitRoot(name: string): readonly Origin[] {
    if (name === 'request') return [{ path: [], lists: 0 }]
    if (name === 'object' || name === 'oldObject') return [{ path: [name], lists: 0 }]
    if (name !== 'variables') return []
    const all = this.#variables.flatMap((each) => this.#visitVariable(each.name, 0))
    return this.record(all, 'value')
  }

  #visitVariable(name: string, sign: Sign): readonly Origin[] {
    const key = `${sign} ${name}`
    const ast = this.#variables.find((each) => each.name === name)?.expression.ast
    if (ast !== undefined && !this.#visited.has(key)) {
      // A variable that uses `variables` as a whole reaches itself.
      this.#visited.set(key, [])
      this.#visited.set(key, this.visit(ast, new Map(), sign))
    }
    return this.#visited.get(key) ?? []
  }

  #select(operand: Node, key: string, scope: Scope, sign: Sign): readonly Origin[] {
    if (isVariables(operand, scope) && key !== ANY) return this.#visitVariable(key, sign)
    return descend(this.visit(operand, scope, 0), key)
  }

  #test(origins: readonly Origin[], sign: Sign): Origin[] {
    return this.record(origins, sign > 0 ? 'required' : 'presence')
  }

  #useAll(nodes: readonly Node[], scope: Scope, sign: Sign = 0): Origin[] {
    const origins = nodes.flatMap((each) => this.visit(each, scope, sign))
    return this.record(origins, 'value')
  }

  #visitCall(node: CallNode, scope: Scope, sign: Sign): readonly Origin[] {
    const operands = getChildren(node)
    const [first, second] = operands
    const visitAll = (nodes: readonly Node[], sign: Sign = 0) =>
      nodes.flatMap((each) => this.visit(each, scope, sign))
    if (first === undefined) return []
    const result = this.#nameResult?.(node)
    if (result !== undefined)
      return [...this.#useAll(operands, scope), { path: [result], lists: 0 }]
    if (PASSING.includes(node.fn)) return visitAll(operands)
    switch (node.fn) {
      case '_[_]':
      case '_[?_]':
      case '_?._':
        this.#useAll(operands.slice(1), scope)
        return this.#select(first, getText(second) ?? ANY, scope, sign)
      case '_?_:_':
        this.#useAll([first], scope)
        return visitAll(operands.slice(1), sign)
      case '_&&_':
      case '_||_':
        return this.#useAll(operands, scope, sign)
      case '!_':
        return this.#useAll(operands, scope, -sign)
      case 'hasValue':
        return this.#test(visitAll(operands), sign)
      case 'type':
        return this.record(visitAll(operands), 'presence')
      case 'size':
        return this.record(visitAll(operands), 'size')
      case 'flatten':
        return visitAll(operands).map(({ path, lists }) => ({
          path,
          lists: Math.max(lists - 1, 0),
        }))
    }
    const key = node.fn === '@in' ? getText(first) : undefined
    if (key !== undefined) {
      const origins = visitAll(operands)
      const built = origins.filter(({ lists }) => lists > 0)
      const stored = origins.filter(({ lists }) => lists === 0)
      this.record(built, 'value')
      return this.#test(descend(stored, key), sign)
    }
    const isNullTest = operands.some((each) => each.k === 'const' && 'null' in each.value)
    return this.record(visitAll(operands), isNullTest ? 'presence' : 'value')
  }

  #visitFold(node: FoldNode, scope: Scope, sign: Sign): readonly Origin[] {
    const range = this.visit(node.range, scope, 0)
    this.record(range, 'presence')
    const start = this.visit(node.accuInit, scope, 0)
    // Of two loop variables, the first is the index or key.
    const inLoop = new Map([...scope, [node.accuVar, start], [node.iterVar, []]])
    inLoop.set(node.iterVar2 ?? node.iterVar, descend(range, ANY))
    const collected = [...start, ...this.visit(node.step, inLoop, sign)]
    return this.visit(node.result, new Map([...scope, [node.accuVar, collected]]), sign)
  }
}

/** The origins of a field or an item of a value. */
export function descend(origins: readonly Origin[], key: string): Origin[] {
  return origins.map(({ path, lists }) =>
    lists > 0 ? { path, lists: lists - 1 } : { path: [...path, key], lists },
  )
}
