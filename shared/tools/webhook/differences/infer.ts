import type { CallNode, ConstNode, FoldNode, Node } from '../../../cel/ast.ts'
import { getChildren } from '../../../cel/tree.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { builtInType } from '../../../schema/built-in.ts'
import { parseTypes } from '../../../schema/go/types.ts'
import {
  getItems,
  getKeys,
  NOTHING,
  ofKinds,
  ofType,
  type Shape,
  select,
  toOptional,
  unite,
  unwrap,
  wrap,
} from './shapes.ts'

/** The fields of `request`, in the form of the table of built-in types. */
const REQUEST = parseTypes(
  [
    'Request struct uid:string kind:Kind resource:Resource subResource?:string requestKind?:*Kind requestResource?:*Resource requestSubResource?:string name?:string namespace?:string operation:string userInfo:User dryRun?:*bool options:runtime.RawExtension',
    'Kind struct group:string version:string kind:string',
    'Resource struct group:string version:string resource:string',
    'User struct username?:string uid?:string groups?:[]string extra?:map[string][]string',
  ].join('\n'),
)('Request')

const OBJECTS = ['object', 'oldObject']
const [STRING, OTHER] = [ofKinds('string'), ofKinds('other')]

/** The shapes of the names that an expression can read. */
export type Names = ReadonlyMap<string, Shape>

/** Is told of each call with its operands, and of each loop with its range. */
export type Visit = (node: CallNode | FoldNode, operands: readonly Shape[]) => void

/** Declares the request for objects of these Go types, and a policy's variables. */
export function declareNames(
  typeNames: readonly string[],
  variables: CompiledPolicy['variables'],
): Names {
  const names = new Map([['request', ofType(REQUEST, { root: 'request', owner: undefined })]])
  for (const root of OBJECTS) {
    const known = typeNames.map((owner) => ofType(builtInType(owner), { root, owner }))
    const shapes = known.length > 0 ? known : [ofType(undefined, { root, owner: undefined })]
    names.set(root, unite([...shapes, ofKinds('null')]))
  }
  // A leading dot reaches a name that a loop variable hides.
  for (const [name, shape] of [...names]) names.set(`.${name}`, shape)
  for (const { name, expression } of variables) {
    const shape = inferShape(expression.ast, names, () => {})
    names.set(`variables.${name}`, shape)
  }
  return names
}

/** Returns what the value of an expression may be. */
export function inferShape(node: Node, names: Names, visit: Visit): Shape {
  if (node.k === 'const') return inferConstant(node)
  if (node.k === 'fold') return inferLoop(node, names, visit)
  const named = names.get(getName(node) ?? '')
  if (named || node.k === 'ident') return named ?? OTHER
  const operands = getChildren(node).map((each) => inferShape(each, names, visit))
  switch (node.k) {
    case 'select':
      return node.test ? OTHER : select(unite(operands), { ...NOTHING, texts: [node.field] })
    case 'list': {
      const items = operands.map((each, at) => (node.optional?.includes(at) ? unwrap(each) : each))
      return wrap('list', unite(items))
    }
    case 'map': {
      const values = node.entries.map(({ optional }, at) => {
        const value = operands[2 * at + 1] ?? NOTHING
        return optional ? unwrap(value) : value
      })
      return {
        ...wrap('map', unite(values)),
        keys: unite(operands.filter((_, at) => at % 2 === 0)),
      }
    }
    case 'call':
      visit(node, operands)
      return inferCall(node.fn, operands)
    default:
      return OTHER
  }
}

/** The declared name that a node reads. Kyverno has `request.object` beside `object`. */
function getName(node: Node): string | undefined {
  if (node.k === 'ident') return node.name
  const [operand, key] = getChildren(node)
  const isIndex = node.k === 'call' && node.fn === '_[_]' && key?.k === 'const'
  const index = isIndex && 'string' in key.value ? key.value.string : undefined
  const field = node.k === 'select' && !node.test ? node.field : index
  if (operand?.k !== 'ident' || field === undefined) return undefined
  return operand.name === 'request' && OBJECTS.includes(field)
    ? `.${field}`
    : `${operand.name}.${field}`
}

function inferConstant({ value }: ConstNode): Shape {
  if ('string' in value) return { ...NOTHING, texts: [value.string] }
  if ('null' in value) return ofKinds('null')
  return 'double' in value || 'uint' in value ? ofKinds('fraction') : OTHER
}

function inferLoop(node: FoldNode, names: Names, visit: Visit): Shape {
  const range = inferShape(node.range, names, visit)
  const start = inferShape(node.accuInit, names, visit)
  visit(node, [range])
  const inLoop = new Map(names).set(node.accuVar, start)
  if (node.iterVar2 === undefined)
    inLoop.set(node.iterVar, unite([getItems(range), getKeys(range)]))
  else {
    const isList = range.kinds.includes('list') || range.parts.some((p) => p.type?.form === 'list')
    inLoop.set(node.iterVar, unite([getKeys(range), isList ? OTHER : NOTHING]))
    inLoop.set(node.iterVar2, select(range, STRING))
  }
  const step = inferShape(node.step, inLoop, visit)
  return inferShape(node.result, new Map(names).set(node.accuVar, unite([start, step])), visit)
}

const GIVES_STRING =
  /^(string|charAt|(lower|upper)Ascii|replace|substring|trim|join|format|strings\.quote|find|get(Scheme|Host|Hostname|Port|EscapedPath))$/

function inferCall(fn: string, operands: readonly Shape[]): Shape {
  const [first = NOTHING, second = NOTHING] = operands
  switch (fn) {
    case 'dyn':
      return first
    case '_?_:_':
      return unite(operands.slice(1))
    case '_[_]':
      return select(first, second)
    case '_?._':
    case '_[?_]':
      return toOptional(select(first, second))
    case 'optional.of':
    case 'optional.ofNonZeroValue':
    case 'optional.none':
      return wrap('optional', first)
    case 'format.named':
      return wrap('optional', OTHER)
    case 'validate':
      return wrap('optional', wrap('list', STRING))
    case 'or':
      return unite(operands)
    case 'value':
    case 'orValue':
      return unite([unwrap(first), second])
    case 'first':
    case 'last':
      return wrap('optional', getItems(first))
    case 'min':
    case 'max':
    case 'sum':
      return getItems(first)
    case 'optional.unwrap':
    case 'unwrapOpt':
      return wrap('list', unwrap(getItems(first)))
    case 'slice':
    case 'sort':
    case '@sortByAssociatedKeys':
    case 'reverse':
    case 'distinct':
      return wrap('list', getItems(first))
    case 'flatten':
      return wrap('list', flatten(getItems(first), operands.length > 1))
    case 'cel.@mapInsert': {
      const [, , value] = operands
      const added = value ?? select(second, STRING)
      return unite([first, { ...wrap('map', added), keys: value ? second : getKeys(second) }])
    }
    case 'split':
    case 'findAll':
      return wrap('list', STRING)
    case 'lists.range':
      return wrap('list', OTHER)
    case 'getQuery':
      return { ...wrap('map', wrap('list', STRING)), keys: STRING }
    case 'uint':
    case 'asApproximateFloat':
      return ofKinds('fraction')
    case 'double': {
      const mayBeNaN = first.kinds.some((kind) => kind === 'string' || kind === 'nan')
      return mayBeNaN ? ofKinds('fraction', 'nan') : ofKinds('fraction')
    }
    default:
      if (/^(_[-+*/%]_|-_)$/.test(fn)) return inferArithmetic(unite(operands))
      return GIVES_STRING.test(fn) ? STRING : OTHER
  }
}

/** The items of a list, where each list among them is replaced by its own items. */
function flatten(items: Shape, isDeep: boolean): Shape {
  const below = getItems(items)
  if (isDeep) return unite([items, below, getItems(below), getItems(getItems(below))])
  const kinds = items.kinds.filter((kind) => kind !== 'list')
  const parts = items.parts.filter(({ type }) => type?.form !== 'list')
  const hasInner = kinds.includes('map') || kinds.includes('optional')
  return unite([{ ...items, kinds, parts, inner: hasInner ? items.inner : undefined }, below])
}

/** The result has the type of its operands, and `+` builds a new list. */
function inferArithmetic(operands: Shape): Shape {
  const { kinds, texts, parts } = operands
  const isList = kinds.includes('list') || parts.some(({ type }) => type?.form === 'list')
  return unite([
    ofKinds(...kinds.filter((kind) => !['list', 'map', 'optional', 'null'].includes(kind))),
    texts.length > 0 ? STRING : NOTHING,
    isList ? wrap('list', getItems(operands)) : NOTHING,
    { ...NOTHING, parts: parts.filter(({ type }) => type === undefined) },
  ])
}
