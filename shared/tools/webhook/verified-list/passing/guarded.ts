import type { Node } from '../../../../cel/ast.ts'
import { macroShape } from '../../../../cel/macro-shape.ts'
import { getChildren } from '../../../../cel/tree.ts'
import type { CheckedExpression } from '../../../../cel/types.ts'
import { type Place, readRoot, selectField, type Value } from './fields.ts'
import { canAdd, canOrder, hasType, type Type } from './operators.ts'
import { and, FALSE, ifElse, not, or, quote, TRUE } from './text.ts'

// CEL cannot catch an error, and an error in a match condition refuses the request. So an
// exception's condition is rewritten to test first that each field is there and has the right type.

/** Expressions that never end in an error. The first two are false where the original would. */
export interface Outcomes {
  isTrue: string
  isFalse: string
  /** Writes the original's result, with `fallback` in place of an error. */
  orElse(fallback: string): string
}

/** Thrown for an expression that has no guarded form. */
export class Unguarded extends Error {}

interface Scope extends Place {
  source: string
  loops: readonly string[]
  failing: readonly number[]
}

/**
 * Rewrites a condition so that it cannot end in an error. `failing` has the id of each `==` that may
 * be an error in some version of Kubernetes. Throws `Unguarded` if there is no such form.
 */
export function guardCondition(
  { ast, source }: CheckedExpression,
  place: Place,
  failing: readonly number[],
): Outcomes {
  return decide(ast, { ...place, source, loops: [], failing })
}

function decide(node: Node, scope: Scope): Outcomes {
  if (node.k === 'fold') return decideLoop(node, scope)
  if (node.k !== 'call' || !LOGIC.includes(node.fn)) {
    const { text, guards } = withType(read(node, scope), 'bool')
    return {
      isTrue: and(...guards, text),
      isFalse: and(...guards, not(text)),
      orElse: (fallback) => ifElse(and(...guards), text, fallback),
    }
  }
  const operands = node.args.map((each) => decide(each, scope))
  if (node.fn === '_||_') return join(operands, or, and)
  const all = requireAll(operands)
  if (node.fn === '_&&_') return all
  const orElse = (fallback: string) => not(all.orElse(not(fallback)))
  return { isTrue: all.isFalse, isFalse: all.isTrue, orElse }
}

/** Joins conditions as `&&` does: one that is false decides, even if another ends in an error. */
export function requireAll(conditions: readonly Outcomes[]): Outcomes {
  return join(conditions, and, or)
}

function join(operands: readonly Outcomes[], operator: typeof and, opposite: typeof and): Outcomes {
  return {
    isTrue: operator(...operands.map(({ isTrue }) => isTrue)),
    isFalse: opposite(...operands.map(({ isFalse }) => isFalse)),
    orElse: (fallback) => operator(...operands.map((each) => each.orElse(fallback))),
  }
}

const LOGIC = ['_&&_', '_||_', '!_']

function decideLoop(node: Extract<Node, { k: 'fold' }>, scope: Scope): Outcomes {
  const shape = macroShape(node)
  const { iterVar: name } = node
  if (shape?.kind !== 'all' && shape?.kind !== 'exists') throw new Unguarded()
  if (node.iterVar2 !== undefined || readRoot(name, scope)) throw new Unguarded()
  const { text, guards } = withType(read(node.range, scope), 'list', 'map')
  const each = decide(shape.predicate, { ...scope, loops: [...scope.loops, name] })
  const loop = (macro: string, body: string) =>
    `${text}.${macro}(${scope.loopPrefix}${name}, ${body})`
  return {
    isTrue: and(...guards, loop(shape.kind, each.isTrue)),
    isFalse: and(...guards, loop(shape.kind === 'all' ? 'exists' : 'all', each.isFalse)),
    orElse: (fallback) => ifElse(and(...guards), loop(shape.kind, each.orElse(fallback)), fallback),
  }
}

/** Translates a value that is used as a whole, which an overlaid value cannot be. */
function read(node: Node | undefined, scope: Scope): Value {
  const value = follow(node, scope)
  if (value.isOverlaid) throw new Unguarded()
  return value
}

/** Translates a value that may be overlaid, so that the caller can select a field from it. */
function follow(written: Node | undefined, scope: Scope): Value {
  const node = written && selectInBranches(written)
  switch (node?.k) {
    case 'const':
      return readConstant(node, scope)
    case 'ident': {
      if (!scope.loops.includes(node.name)) return orThrow(readRoot(node.name, scope))
      return { text: scope.loopPrefix + node.name, guards: [] }
    }
    case 'select': {
      const how = node.test ? 'test' : 'plain'
      return orThrow(selectField(follow(node.operand, scope), node.field, how, scope))
    }
    case 'list': {
      if (node.optional !== undefined) throw new Unguarded()
      const items = node.elements.map((each) => read(each, scope))
      if (items.some(({ type }) => type === 'optional')) throw new Unguarded()
      return combine(`[${items.map(({ text }) => text).join(', ')}]`, 'list', items)
    }
    case 'map':
      return orThrow(node.entries.length === 0 ? combine('{}', 'map', []) : undefined)
    case 'fold':
      return toValue(decide(node, scope))
    case 'call':
      return LOGIC.includes(node.fn) ? toValue(decide(node, scope)) : readCall(node, scope)
    default:
      throw new Unguarded()
  }
}

/** Turns `(c ? a : b).field` into `c ? a.field : b.field`, so that each path starts at a variable. */
function selectInBranches(node: Node): Node {
  const isMember = node.k === 'call' && ['_?._', '_[?_]', '_[_]'].includes(node.fn)
  const [operand, ...key] = node.k === 'select' || isMember ? getChildren(node) : []
  const choice = operand && selectInBranches(operand)
  if (choice?.k !== 'call' || choice.fn !== '_?_:_') return node
  const select = (from: Node): Node =>
    node.k === 'call' ? { ...node, args: [from, ...key] } : { ...node, ...{ operand: from } }
  return { ...choice, args: choice.args.map((each, at) => (at === 0 ? each : select(each))) }
}

function readConstant({ value, pos }: Extract<Node, { k: 'const' }>, { source }: Scope): Value {
  if ('string' in value) return combine(quote(value.string), 'string', [])
  if ('bool' in value) return combine(value.bool ? TRUE : FALSE, 'bool', [])
  if ('int' in value) return combine(value.int, 'int', [])
  if ('double' in value) return combine(source.slice(...pos), 'double', [])
  // No field of a request is unsigned or has bytes, so the guards leave those types out.
  return orThrow('null' in value ? combine('null', undefined, []) : undefined)
}

/** The CEL string functions that cannot fail, each with the type of its result. */
const ON_STRINGS: Readonly<Record<string, Value['type']>> = {
  startsWith: 'bool',
  endsWith: 'bool',
  contains: 'bool',
  matches: 'bool',
  lowerAscii: 'string',
  upperAscii: 'string',
  trim: 'string',
}

function readCall(node: Extract<Node, { k: 'call' }>, scope: Scope): Value {
  const { fn } = node
  const operands = node.target ? [node.target, ...node.args] : node.args
  const [first, second, third] = operands
  const infix = (type: Value['type'], left: Value, right: Value) =>
    combine(`(${left.text} ${fn.replace(/[_@]/g, '')} ${right.text})`, type, [left, right])
  const typed = (operand: Node | undefined, ...types: Type[]) =>
    withType(read(operand, scope), ...types)
  switch (fn) {
    case '_?._':
    case '_[?_]':
    case '_[_]':
      return readMember(fn, follow(first, scope), second, scope)
    case '_==_':
    case '_!=_': {
      const isNull = second?.k === 'const' && 'null' in second.value
      const [left, right] = [(isNull ? follow : read)(first, scope), read(second, scope)]
      return scope.failing.includes(node.id)
        ? combine(`(!(${left.text} != ${right.text}))`, 'bool', [left, right])
        : infix('bool', left, right)
    }
    case '_<_':
    case '_<=_':
    case '_>_':
    case '_>=_': {
      const [left, right] = [read(first, scope), read(second, scope)]
      return withGuard(infix('bool', left, right), canOrder(left, right))
    }
    case '@in':
      return infix('bool', read(first, scope), typed(second, 'list', 'map'))
    case '_+_': {
      const [left, right] = [read(first, scope), read(second, scope)]
      return withGuard(infix(left.type ?? right.type, left, right), canAdd(left, right))
    }
    case 'size': {
      const sized = typed(first, 'string', 'list', 'map')
      return combine(`size(${sized.text})`, 'int', [sized])
    }
    case 'dyn':
      return wrapInDyn(read(first, scope))
    case 'hasValue':
    case 'orValue':
      return readOptional(fn, read(first, scope), second && read(second, scope))
    case '_?_:_':
      return choose(decide(orThrow(first), scope), read(second, scope), read(third, scope))
    default:
      // Only a constant pattern is known to be valid.
      if (!Object.hasOwn(ON_STRINGS, fn) || (fn === 'matches' && second?.k !== 'const'))
        throw new Unguarded()
      return callOnStrings(
        fn,
        operands.map((each) => typed(each, 'string')),
      )
  }
}

function readMember(fn: string, operand: Value, key: Node | undefined, scope: Scope): Value {
  const constant = orThrow(key?.k === 'const' ? key.value : undefined)
  if ('string' in constant)
    return orThrow(selectField(operand, constant.string, fn === '_[_]' ? 'plain' : 'maybe', scope))
  if (!('int' in constant) || fn !== '_[_]' || constant.int.startsWith('-')) throw new Unguarded()
  if (operand.type === 'optional') throw new Unguarded()
  const { text, guards } = withType(operand, 'list')
  return {
    text: `${text}[${constant.int}]`,
    guards: [...guards, `(size(${text}) > ${constant.int})`],
  }
}

function callOnStrings(fn: string, operands: readonly Value[]): Value {
  const [target, ...args] = operands.map(({ text }) => text)
  return combine(`${target}.${fn}(${args.join(', ')})`, ON_STRINGS[fn], operands)
}

function wrapInDyn(value: Value): Value {
  return { ...value, text: `dyn(${value.text})` }
}

function readOptional(fn: string, target: Value, fallback: Value | undefined): Value {
  // In the functions, `orValue` on a value that is not an optional returns that value.
  if (target.type !== 'optional') return orThrow(fallback && target)
  if (fallback === undefined) return combine(`${target.text}.${fn}()`, 'bool', [target])
  if (fallback.type === 'optional') throw new Unguarded()
  const isSafe = or(`${target.text}.hasValue()`, and(...fallback.guards))
  return { text: `${target.text}.${fn}(${fallback.text})`, guards: [...target.guards, isSafe] }
}

function choose({ isTrue, isFalse }: Outcomes, then: Value, otherwise: Value): Value {
  if ((then.type === 'optional') !== (otherwise.type === 'optional')) throw new Unguarded()
  return {
    type: then.type === otherwise.type ? then.type : undefined,
    text: `(${isTrue} ? ${then.text} : ${otherwise.text})`,
    guards: [or(and(isTrue, ...then.guards), and(isFalse, ...otherwise.guards))],
  }
}

function toValue({ isTrue, isFalse }: Outcomes): Value {
  return { text: `(${isTrue})`, type: 'bool', guards: [or(isTrue, isFalse)] }
}

function combine(text: string, type: Value['type'], operands: readonly Value[]): Value {
  return { text, type, guards: operands.flatMap(({ guards }) => guards) }
}

/** Adds the guard that the value has one of these types, unless that is known. */
function withType(value: Value, ...types: Type[]): Value {
  return withGuard(value, hasType(value, ...types))
}

function withGuard(value: Value, guard: string): Value {
  return { ...value, guards: [...value.guards, guard] }
}

function orThrow<T>(value: T | undefined): T {
  if (value === undefined) throw new Unguarded()
  return value
}
