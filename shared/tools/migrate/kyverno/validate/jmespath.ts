import { compile } from '@jmespath-community/jmespath'
import { hasVariables } from '../shapes.ts'
import type { Formula } from './cel/formula.ts'
import { and, branch, isSame, not, or } from './cel/logic.ts'
import { ANY, JSON_TYPES } from './field-types.ts'
import { callFunction, EMPTY, isEqual, isTruthy } from './functions.ts'
import { concatenate, filter, flatten, some, toList, withNull } from './lists.ts'
import { relateNumbers } from './scalars.ts'
import { throwUntranslatable, Untranslatable } from './untranslatable.ts'
import {
  constant,
  derive,
  ifExpected,
  ifField,
  isField,
  listTypes,
  NULL,
  type Sequence,
  test,
  type Use,
  unlessNull,
  useAsBoolean,
  type Value,
} from './values.ts'

export type Node = ReturnType<typeof compile>

/**
 * The callbacks that continue a translation after an expression, one for each kind of result.
 * Unlike standard JMESPath, Kyverno distinguishes a missing key from null. A missing key is an
 * error, except where an operator or a function reads it as null.
 */
export interface Next {
  value: Use<Input>
  missing: () => Formula
  error: Formula
}

/** The root of Kyverno's variables, or `request`. A rule can read its fields, but not all of it. */
export interface Context {
  kind: 'context'
  name: string
  read: (field: string, next: Next) => Formula
}

export type Input = Value | Context

/** `written` is the expression as the rule has it, for the message. */
export function parse(expression: string, written = expression): Node {
  if (hasVariables(expression)) throwUntranslatable('a variable within a variable')
  // In Kyverno, a backslash in a raw string escapes only the quote.
  const escaped = expression.replaceAll(/"(?:[^"\\]|\\.)*"|`[^`]*`|'(?:\\'|[^'])*'/gs, (token) =>
    token.startsWith("'") ? token.replaceAll(/\\(?!')/g, '\\\\') : token,
  )
  try {
    return compile(escaped)
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error)
    throw new Untranslatable(`${JSON.stringify(written)} is not JMESPath: ${reason}`)
  }
}

/** Returns a `Next` that calls `use` with the value, or with null if a key is missing. */
export function orNull(use: Use, error: Formula): Next {
  return { value: (input) => use(toValue(input)), missing: () => use(NULL), error }
}

export function toValue(input: Input): Value {
  return input.kind === 'context' ? throwUntranslatable(`${input.name} as a whole`) : input
}

/** The values of `$name`, which stands for a variable within an expression. */
export type Bindings = ReadonlyMap<string, Value>

/**
 * Translates an expression, calling `next` for each result that it can have. For a Pod,
 *
 *     length(request.object.spec.containers[?ends_with(image, ':latest')])
 *
 * is written as
 *
 *     object.spec.containers.filter(container, container.image.endsWith(':latest')).size()
 */
export function translateNode(node: Node, input: Input, next: Next, bound: Bindings): Formula {
  const run = (each: Node, on: Input, then: Next) => translateNode(each, on, then, bound)
  const lenient = (each: Node, use: Use) => run(each, input, orNull(use, next.error))
  const answer = (holds: Formula) => useAsBoolean(holds, next.value)
  switch (node.type) {
    case 'Literal':
      return next.value(constant(node.value))
    case 'Identity':
    case 'Current':
      return next.value(input)
    case 'Variable':
      return next.value(bound.get(node.name) ?? throwUntranslatable(`$${node.name}`))
    case 'Field': {
      if (input.kind === 'context') return input.read(node.name, next)
      const read = (map: Value) => ifField(map, node.name, next.value, next.missing)
      return ifExpected(input, 'map', read, () => next.value(NULL))
    }
    case 'Index':
      return index(toValue(input), node.value, next.value)
    case 'Subexpression':
    case 'IndexExpression':
      return run(node.left, input, { ...next, value: (left) => run(node.right, left, next) })
    case 'Pipe': {
      const then = (left: Input) => run(node.right, left, orNull(next.value, next.error))
      return run(node.left, input, { ...next, value: then, missing: () => then(NULL) })
    }
    case 'OrExpression':
      return alternatives(listAlternatives(node), input, next, bound)
    case 'AndExpression':
      return lenient(node.left, (left) =>
        branch(
          isTruthy(left),
          () => run(node.right, input, next),
          () => next.value(listTypes(left).join() === 'bool' ? constant(false) : left),
        ),
      )
    case 'NotExpression':
      return lenient(node.child, (value) => answer(not(isTruthy(value))))
    case 'Comparator':
      return lenient(node.left, (left) =>
        lenient(node.right, (right) => answer(compareValues(left, node.name, right))),
      )
    case 'Function': {
      const call = (given: readonly Value[]): Formula => {
        const argument = node.children[given.length]
        if (argument === undefined) return callFunction(node.name, given, next.value, next.error)
        return lenient(argument, (value) => call([...given, value]))
      }
      return call([])
    }
    case 'MultiSelectList':
      return unlessNull(
        toValue(input),
        (value) => select(node.children, value, next, bound),
        () => next.value(NULL),
      )
    case 'Flatten':
      return ifList(node.child, input, next, bound, (list) => next.value(flatten(list)))
    case 'FilterProjection':
      return ifList(node.left, input, next, bound, (list) => project(list, node, next, bound))
    case 'Projection':
      return lenient(node.left, (left) =>
        ifExpected(
          left,
          'list',
          (list) => project(list, node, next, bound),
          () => next.value(NULL),
        ),
      )
    default:
      return throwUntranslatable(`JMESPath's ${NAMES[node.type] ?? 'operator in this expression'}`)
  }
}

const NAMES: Readonly<Record<string, string>> = {
  ValueProjection: '.*',
  MultiSelectHash: '{…}',
  Slice: 'slice',
  ExpressionReference: '&',
}

/**
 * Like `unlessNull`, but omits the null test for an untyped value if `use` already returns
 * `otherwise` for null.
 */
function skipNull(value: Value, use: Use, otherwise: Formula): Formula {
  const isAlike = listTypes(value).length === JSON_TYPES.length && isSame(use(NULL), otherwise)
  return isAlike ? use(value) : unlessNull(value, use, otherwise)
}

function listAlternatives(node: Node): Node[] {
  return node.type === 'OrExpression' ? [node.left, node.right].flatMap(listAlternatives) : [node]
}

/** `a || b || c` */
function alternatives(nodes: readonly Node[], input: Input, next: Next, bound: Bindings): Formula {
  const [node, ...others] = nodes
  if (node === undefined) return next.error
  const run = (use: Use, error: Formula) => translateNode(node, input, orNull(use, error), bound)
  if (others.length === 0) return run(next.value, next.error)
  const rest = alternatives(others, input, next, bound)
  if (typeof rest !== 'boolean') {
    // Branching once on the whole operand avoids repeating `rest` for each way it can be falsy.
    const ifTruthy = (value: Value) =>
      branch(isTruthy(value), () => skipNull(value, next.value, false), false)
    return branch(run(isTruthy, true), () => run(ifTruthy, next.error), rest)
  }
  return run((value) => {
    // If an empty value gives the same result as the default, as it usually does, the test for
    // emptiness can be left out.
    const isAlike = listTypes(value).every(
      (type) => EMPTY[type] === undefined || next.value(constant(EMPTY[type])) === rest,
    )
    return branch(isAlike || isTruthy(value), () => skipNull(value, next.value, rest), rest)
  }, next.error)
}

const ORDER: Readonly<Record<string, string>> = { GT: '>', GTE: '>=', LT: '<', LTE: '<=' }

function compareValues(left: Value, name: string, right: Value): Formula {
  const operator = ORDER[name]
  if (operator === undefined)
    return name === 'EQ' ? isEqual(left, right) : not(isEqual(left, right))
  // Whether Kyverno can order a field's number depends on its Go type, so only computed integers
  // and constants are translated.
  const isCounted = (value: Value) => listTypes(value).join() === 'int' && !isField(value)
  if (!isCounted(left) || !isCounted(right))
    return throwUntranslatable(`${operator} on a field in JMESPath`)
  return relateNumbers(left, operator, right)
}

function index(value: Value, position: number, use: Use): Formula {
  const item = (list: Value) => {
    if (list.kind === 'constant')
      return use(constant((Array.isArray(list.value) ? list.value.at(position) : null) ?? null))
    const data = toList(list) ?? throwUntranslatable('an index into this list')
    const at = (cel: string) => (position < 0 ? `${cel}.size() - ${-position}` : position)
    return branch(
      test(data, (cel) => `${cel}.size() > ${position < 0 ? -position - 1 : position}`),
      () => use(derive(data, data.type.getItems?.() ?? ANY, (cel) => `${cel}[${at(cel)}]`)),
      () => use(NULL),
    )
  }
  return ifExpected(value, 'list', item, () => use(NULL))
}

/**
 * Evaluates the left side of `[]` or `[?…]`, and calls `use` if it is a list. Anything else gives
 * null, and so does an error.
 */
function ifList(node: Node, input: Input, next: Next, bound: Bindings, use: Use): Formula {
  const none = next.value(NULL)
  const ifItIs = (value: Value) => ifExpected(value, 'list', use, none)
  return translateNode(node, input, orNull(ifItIs, none), bound)
}

/** `[a, b]` */
function select(nodes: readonly Node[], input: Value, next: Next, bound: Bindings): Formula {
  const inAny = (use: Use, error: Formula) =>
    or(...nodes.map((node) => translateNode(node, input, orNull(use, error), bound)))
  const names = nodes.flatMap((node) => (node.type === 'Field' ? node.name : []))
  const all = names.length === nodes.length ? concatenate(input, names) : undefined
  const lacksOne = () => or(...names.map((name) => ifField(input, name, () => false, true)))
  const list: Sequence = {
    kind: 'sequence',
    some: (holds) => inAny(holds, false),
    flattened: all && withNull(all, lacksOne()),
  }
  return branch(
    inAny(() => false, true),
    next.error,
    () => next.value(list),
  )
}

/** Translates a projection: `right` of each item that meets the condition, without nulls. */
function project(
  list: Value,
  { right, condition }: { right: Node; condition?: Node },
  next: Next,
  bound: Bindings,
): Formula {
  const forItem = (item: Value, use: Use, error: Formula) => {
    const unlessDropped = (value: Value) => skipNull(value, use, false)
    const result = () => translateNode(right, item, orNull(unlessDropped, error), bound)
    if (condition === undefined) return result()
    const meets = translateNode(condition, item, orNull(isTruthy, false), bound)
    const errs = translateNode(
      condition,
      item,
      orNull(() => false, error),
      bound,
    )
    return or(errs, meets && and(meets, result()))
  }
  const toCounted = () => {
    // A multi-select has null for a missing field, and its CEL list does not. So the CEL list can
    // be used only if the projection drops nulls.
    const source = forItem(NULL, () => true, false) === false ? toList(list) : undefined
    return source && filter(source, (item) => forItem(item, () => true, false))
  }
  const projected: Sequence = {
    kind: 'sequence',
    some: (holds) => some(list, (item) => forItem(item, holds, false)),
    toCounted,
    toList: right.type === 'Identity' ? toCounted : undefined,
  }
  const errs = some(list, (item) => forItem(item, () => false, true))
  return branch(errs, next.error, () => next.value(projected))
}
