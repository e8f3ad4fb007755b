import type { CallNode, FoldNode, Node } from '../../cel/ast.ts'
import { macroShape } from '../../cel/macro-shape.ts'
import { unescapeName } from '../../cel/run/variables.ts'
import { getChildren, isVariables } from '../../cel/tree.ts'
import type { CompiledPolicy } from '../types.ts'

// If the time only has fixed values added or subtracted before it is compared, a comparison changes
// its result at most once. So if each one has the same result at two moments, the whole evaluation
// is the same at every moment between them. That is also why a comparison's result counts as fixed.

export type Sign = -1 | 0 | 1

/** A value as a sum of the time and of parts that do not move with it. */
export interface TimeSum {
  /** 1 if the time is added, -1 if it is subtracted, and 0 for a fixed value. */
  sign: Sign
  terms: readonly { node: Node; isSubtracted: boolean }[]
  /** The number of lists around the value. */
  depth: number
}

/** The additions, subtractions and comparisons that get the time, with their two operands. */
export type TimeUses = ReadonlyMap<CallNode, readonly [TimeSum, TimeSum]>

type PolicyExpressions = Pick<
  CompiledPolicy,
  'variables' | 'validations' | 'auditAnnotations' | 'attestors'
>
type Scope = ReadonlyMap<string, TimeSum | undefined>

export const COMPARISONS = ['_<_', '_<=_', '_>_', '_>=_']

/**
 * Finds what a policy's verdict does with the time. Undefined if that is anything but such a
 * comparison. Message expressions are ignored, since they run only on a failure.
 */
export function findTimeUses(policy: PolicyExpressions): TimeUses | undefined {
  const roots = [
    ...policy.validations.map(({ expression }) => expression),
    ...policy.auditAnnotations.map(({ valueExpression }) => valueExpression),
    ...policy.attestors.flatMap((each) =>
      each.kind === 'unresolved' ? each.expressions.map(({ expression }) => expression) : [],
    ),
  ]
  const all = [...roots, ...policy.variables.map(({ expression }) => expression)]
  if (!all.some(({ needs }) => needs.includes('time'))) return new Map()
  const flow = new TimeFlow(policy.variables)
  for (const { ast } of roots) flow.requireFixed([ast], new Map())
  return flow.hasOtherUse ? undefined : flow.uses
}

/** Follows the time through the expressions of one policy. A fixed value is `undefined`. */
class TimeFlow {
  readonly uses = new Map<CallNode, [TimeSum, TimeSum]>()
  hasOtherUse = false
  readonly #variables: PolicyExpressions['variables']
  readonly #known = new Map<string, TimeSum | undefined>()

  constructor(variables: PolicyExpressions['variables']) {
    this.#variables = variables
  }

  requireFixed(nodes: readonly Node[], scope: Scope): undefined {
    for (const node of nodes) if (this.#follow(node, scope)) this.#refuse()
  }

  #refuse(): undefined {
    this.hasOtherUse = true
  }

  #follow(node: Node, scope: Scope): TimeSum | undefined {
    // Whoever gets all variables at once may do anything with each.
    if (isVariables(node, scope)) return this.#refuse()
    if (node.k === 'ident') return scope.get(node.name)
    if (node.k === 'select' && !node.test && isVariables(node.operand, scope))
      return this.#followVariable(unescapeName(node.field))
    if (node.k === 'fold') return this.#followFold(node, scope)
    if (node.k === 'call') return this.#followCall(node, scope)
    return this.requireFixed(getChildren(node), scope)
  }

  /** A variable can name only earlier ones, so this ends. */
  #followVariable(name: string): TimeSum | undefined {
    const variable = this.#variables.find((each) => each.name === name)
    if (variable === undefined) return this.#refuse()
    if (!this.#known.has(name))
      this.#known.set(name, this.#follow(variable.expression.ast, new Map()))
    return this.#known.get(name)
  }

  #followCall(node: CallNode, scope: Scope): TimeSum | undefined {
    if (node.overloads?.includes('time_now')) return { sign: 1, terms: [], depth: 0 }
    if (![...COMPARISONS, '_+_', '_-_'].includes(node.fn))
      return this.requireFixed(getChildren(node), scope)
    const [a, b] = node.args.map((each) => this.#follow(each, scope) ?? toFixed(each))
    if (!a || !b || a.depth + b.depth > 0) return this.#refuse()
    if (a.sign === 0 && b.sign === 0) return undefined
    this.uses.set(node, [a, b])
    if (COMPARISONS.includes(node.fn)) return undefined
    if (a.sign !== 0 && b.sign !== 0) return this.#refuse()
    const added = node.fn === '_-_' ? negate(b) : b
    return { sign: a.sign || added.sign, terms: [...a.terms, ...added.terms], depth: 0 }
  }

  #followFold(node: FoldNode, outer: Scope): TimeSum | undefined {
    const start = this.#follow(node.accuInit, outer)
    const after = new Map(outer).set(node.accuVar, start)
    const shape = macroShape(node)
    // `cel.bind` is a fold over nothing.
    if (node.range.k === 'list' && node.range.elements.length === 0)
      return this.#follow(node.result, after)
    const range = this.#follow(node.range, outer)
    if (start || range?.depth === 0) return this.#refuse()
    const item = range && { ...range, depth: range.depth - 1 }
    const scope = new Map(after)
      .set(node.iterVar, undefined)
      .set(node.iterVar2 ?? node.iterVar, item)
    if (shape?.kind !== 'collect') {
      this.requireFixed([node.condition, node.step], scope)
      return this.requireFixed([node.result], after)
    }
    if (shape.predicate) this.requireFixed([shape.predicate], scope)
    const element = this.#follow(shape.element, scope)
    return element && { ...element, depth: element.depth + 1 }
  }
}

function toFixed(node: Node): TimeSum {
  return { sign: 0, terms: [{ node, isSubtracted: false }], depth: 0 }
}

export function negate({ sign, terms, depth }: TimeSum): TimeSum {
  return {
    sign: sign && (sign > 0 ? -1 : 1),
    terms: terms.map(({ node, isSubtracted }) => ({ node, isSubtracted: !isSubtracted })),
    depth,
  }
}
