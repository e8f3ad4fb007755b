import type { CallNode, FoldNode, Node } from '../../../../cel/ast.ts'
import { getChildren } from '../../../../cel/tree.ts'
import { COMPARES, isScalar } from './cost.ts'

/** This step of a path leads to each item of a list, or to each key of a map. */
export const EACH_ITEM = 'item'

/** This step of a path leads to each item of a list, or to each value of a map. */
export const EACH_VALUE = 'value'

/** A path starts with a variable. A variable or a field is written as a dot and its name. */
type Path = readonly string[]

/** A part of a request on whose size the cost of an expression depends. */
export interface Read {
  path: Path
  /** The expression visits its items, searches its text, or compares it as a whole. */
  use: 'items' | 'text' | 'compared'
}

/** The paths in the request from which a value may come. */
interface Origin {
  paths: readonly Path[]
  /** The origin of the contents, if the expression has built this list or map. */
  inner?: Origin | undefined
}

interface Scope {
  names: ReadonlyMap<string, Origin>
  record(origin: Origin, use: Read['use']): void
}

const NOWHERE: Origin = { paths: [] }

/** Lists the parts of a request that have to be measured before the expression is evaluated. */
export function listReads(ast: Node): Read[] {
  const reads = new Map<string, Read>()
  const roots = ['object', 'oldObject', 'request'].flatMap((name) =>
    [name, `.${name}`].map((spelling) => [spelling, { paths: [[`.${name}`]] }] as const),
  )
  trace(ast, {
    names: new Map(roots),
    record({ paths }, use) {
      for (const path of paths) reads.set(JSON.stringify([path, use]), { path, use })
    },
  })
  return [...reads.values()]
}

function trace(node: Node, scope: Scope): Origin {
  if (node.k === 'ident') return scope.names.get(node.name) ?? NOWHERE
  if (node.k === 'fold') return traceLoop(node, scope)
  const operands = getChildren(node).map((each) => trace(each, scope))
  if (node.k === 'call') return traceCall(node, operands, scope)
  if (node.k === 'select') return node.test ? NOWHERE : descend(unite(operands), `.${node.field}`)
  return node.k === 'const' ? NOWHERE : { paths: [], inner: unite(operands) }
}

function traceLoop(node: FoldNode, scope: Scope): Origin {
  const [range, start] = [trace(node.range, scope), trace(node.accuInit, scope)]
  scope.record(range, 'items')
  const names = new Map(scope.names).set(node.accuVar, start)
  const inLoop = new Map(names).set(node.iterVar, descend(range, EACH_ITEM))
  if (node.iterVar2 !== undefined) inLoop.set(node.iterVar2, descend(range, EACH_VALUE))
  const step = trace(node.step, { ...scope, names: inLoop })
  return trace(node.result, { ...scope, names: names.set(node.accuVar, unite([start, step])) })
}

/** These calls cost the same for any operand, and their result contains no part of it. */
const TESTS = /^(_&&_|_\|\|_|!_|-_|_[-*/%]_|@not_strictly_false|size|type|hasValue)$/

/** These calls cost the same for any operand, and may return that operand. */
const PASSES_ON = /^(dyn|or|orValue|value|optional\.of|optional\.ofNonZeroValue)$/

/**
 * These calls iterate over no list. Every other function is assumed to iterate over its operands.
 */
const ON_TEXT =
  /^(_\+_|matches|find|findAll|contains|startsWith|endsWith|split|replace|substring|trim|lowerAscii|upperAscii|string|int|double|quantity|isQuantity)$/

function traceCall(node: CallNode, operands: readonly Origin[], scope: Scope): Origin {
  const { fn } = node
  const { record } = scope
  const [first = NOWHERE, ...others] = operands
  const all = unite(operands)
  if (TESTS.test(fn)) return NOWHERE
  if (PASSES_ON.test(fn)) return all
  if (fn === '_?_:_') return unite(others)
  if (fn === 'cel.@mapInsert') return unite([all, { paths: [], inner: unite(others) }])
  if (['_?._', '_[?_]', '_[_]'].includes(fn)) {
    const key = node.args[1]
    const isField = key?.k === 'const' && 'string' in key.value && `.${key.value.string}`
    return descend(first, isField || EACH_VALUE)
  }
  if (fn === '@in') {
    record(unite(others), 'items')
    return NOWHERE
  }
  if (COMPARES.test(fn)) {
    if (!node.args.some(isScalar)) record(all, 'compared')
    return NOWHERE
  }
  const [end] = node.args
  if (fn === 'lists.range' && end?.k === 'call')
    for (const sized of getChildren(end)) record(trace(sized, scope), 'items')
  record(all, 'text')
  if (ON_TEXT.test(fn)) return all
  const values = descend(all, EACH_VALUE)
  record(values, 'text')
  record(all, 'items')
  return unite([all, values])
}

function descend({ paths, inner = NOWHERE }: Origin, step: string): Origin {
  return unite([{ paths: paths.map((path) => [...path, step]) }, inner])
}

function unite(origins: readonly Origin[]): Origin {
  const paths = new Map(origins.flatMap(({ paths }) => paths).map((p) => [JSON.stringify(p), p]))
  const inner = origins.flatMap((each) => each.inner ?? [])
  return { paths: [...paths.values()], inner: inner.length > 0 ? unite(inner) : undefined }
}
