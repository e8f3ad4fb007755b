/**
 * Policies are sometimes evaluated on an approximation of their real input. An ImageReview does not
 * say which list an image is in, so every image is put into every list. A signature that could not
 * be checked is left out of a count. This analysis finds out whether such a verdict carries over.
 *
 * It gives each expression a direction: how its value moves when the real input replaces the
 * approximation. Numbers are ordered as usual, false is below true, and a list is below any list
 * with additional items. So counts are increasing, lists of images are decreasing, and a validation
 * is safe if it is increasing or constant: once true, it stays true.
 *
 * Errors matter as well. If the approximation has a value then so has the real input, with one
 * exception: `&&` and `||` absorb errors, so an increasing boolean promises nothing while it is
 * false, nor a decreasing one while it is true. `FAILS.unseen` marks where that can happen.
 *
 * The caller describes the input, this file walks the tree, and `forms.ts` lists the calls that are
 * understood. Everything else is unknown unless its operands are constant.
 */
import type { CallNode, ConstNode, FoldNode, Node, SelectNode } from '../../cel/ast.ts'
import { macroShape } from '../../cel/macro-shape.ts'
import { unescapeName } from '../../cel/run/variables.ts'
import { getChildren, isVariables } from '../../cel/tree.ts'
import type { CompiledPolicy } from '../types.ts'
import { has, hasValue, optionalItem, present, select } from './fields.ts'
import { concat, currentItem, EMPTY_LIST, FORMS, repeat } from './forms.ts'
import { and, or } from './logic.ts'
import type { Summary } from './summary.ts'
import { CONSTANT, derive, FALLIBLE, opaque, strict, structOf, wrap } from './summary.ts'

/** How the real input differs from the approximation. Whatever is not listed is constant. */
export interface Approximation {
  names?: ReadonlyMap<string, Summary>
  /** The results of functions, for constant arguments. */
  functions?: ReadonlyMap<string, Summary>
  /** Limits `functions` to these calls. */
  calls?: ReadonlySet<CallNode>
  /** Called once for each variable of the policy that is used, with what it is missing. */
  onVariable?(index: number, missing: readonly string[]): void
}

type Scope = ReadonlyMap<string, Summary>

const UNKNOWN: Summary = { ...FALLIBLE, direction: 'unknown' }

/** How each macro combines its turns. */
const MACROS = { all: and, exists: or, collect: concat, insert: undefined }

/** Summarizes the expressions of one policy. */
export class Monotonicity {
  readonly #variables: CompiledPolicy['variables']
  readonly #input: Approximation
  readonly #known = new Map<string, Summary>()

  constructor(variables: CompiledPolicy['variables'], input: Approximation) {
    this.#variables = variables
    this.#input = input
  }

  of(node: Node, scope: Scope = new Map()): Summary {
    if (node.k === 'const') return literal(node.value)
    if (node.k === 'ident') return scope.get(node.name) ?? this.#name(node.name.replace(/^\./, ''))
    if (node.k === 'fold') return this.#fold(node, scope)
    if (node.k === 'select') return this.#select(node, scope)
    const operands = getChildren(node).map((child) => this.of(child, scope))
    if (node.k === 'list') return list(operands, node.optional)
    if (node.k === 'map' && operands.length === 0) return { ...CONSTANT, is: 'empty' }
    if (node.k !== 'call') return opaque(operands)
    const result = this.#input.functions?.get(node.fn)
    if (result !== undefined && this.#input.calls?.has(node) !== false)
      return { ...result, ...derive([result, opaque(operands)]) }
    const [a = UNKNOWN, b = UNKNOWN, c = UNKNOWN] = operands
    return FORMS[`${node.fn}/${operands.length}`]?.([a, b, c], node) ?? opaque(operands)
  }

  #select({ operand, field, test }: SelectNode, scope: Scope): Summary {
    if (isVariables(operand, scope)) {
      const variable = this.#variable(unescapeName(field))
      return test ? hasValue(present(variable)) : variable
    }
    return (test ? has : select)(this.of(operand, scope), literal({ string: field }))
  }

  #name(name: string): Summary {
    if (name !== 'variables') return this.#input.names?.get(name) ?? FALLIBLE
    return opaque(this.#variables.map((each) => this.#variable(each.name)))
  }

  /** Variables are evaluated on first use, so an unused one may read anything. */
  #variable(name: string): Summary {
    const index = this.#variables.findIndex((each) => each.name === name)
    const variable = this.#variables[index]
    if (variable !== undefined && !this.#known.has(name)) {
      // A variable can reach itself through `dyn(variables)`.
      this.#known.set(name, UNKNOWN)
      const summary = this.of(variable.expression.ast)
      this.#input.onVariable?.(index, summary.missing)
      this.#known.set(name, { ...summary, missing: [] })
    }
    return this.#known.get(name) ?? UNKNOWN
  }

  #fold(node: FoldNode, outer: Scope): Summary {
    const { id, iterVar, iterVar2 } = node
    const [over, start] = [this.of(node.range, outer), this.of(node.accuInit, outer)]
    const scope = new Map(outer).set(node.accuVar, start)
    // `cel.bind` is a fold over nothing.
    if (node.range.k === 'list' && over.is === 'empty') return this.of(node.result, scope)

    const range = over.item === undefined ? opaque([over]) : over
    const item = asGuard(currentItem(range, id), `#${id}`)
    const key = range.direction === 'constant' ? CONSTANT : UNKNOWN
    if (iterVar2 === undefined) scope.set(iterVar, structOf(range) ? key : item)
    else scope.set(iterVar, key).set(iterVar2, item)

    const step = this.of(node.step, scope)
    const kind = macroShape(node)?.kind
    const combine = kind && MACROS[kind]
    if (combine === undefined) {
      const rest = [node.condition, node.result].map((each) => this.of(each, scope))
      return opaque([derive([strict(range)]), start, step, ...rest])
    }
    // `list.all(ok, ok)` is true only if every item is, and then none has an unseen error.
    if (kind === 'all' && step.proves?.ifTrue?.includes(`#${id}`)) {
      return { ...repeat({ id, range, start, combine }, step), proves: range.proves }
    }
    return repeat({ id, range: strict(range), start, combine }, step)
  }
}

/** Names an item that stays true once it is, or a list of them, to find the tests that require it. */
function asGuard(item: Summary, name: string): Summary {
  const staysTrue = item.shape === undefined && item.direction === 'increasing'
  return staysTrue || item.shape === 'list' ? { ...item, proves: { ifTrue: [name] } } : item
}

function list(items: readonly Summary[], optional: readonly number[] = []): Summary {
  return items
    .map((item, index) => (optional.includes(index) ? optionalItem(item) : wrap('list', item)))
    .reduce(concat, EMPTY_LIST)
}

function literal(value: ConstNode['value']): Summary {
  if ('bool' in value) return { ...CONSTANT, type: 'bool', is: `${value.bool}` }
  if ('string' in value) return { ...CONSTANT, type: 'string', text: value.string }
  if ('int' in value) return { ...CONSTANT, range: [Number(value.int), Number(value.int)] }
  return 'null' in value ? { ...CONSTANT, is: 'null' } : CONSTANT
}
