import type { CallNode, FoldNode, Node } from '../ast.ts'
import type { Attribute } from '../run/attribute.ts'
import { isAlternative } from '../run/call.ts'
import { compare } from '../run/equality.ts'
import type { Step } from '../run/frame.ts'
import { type PlanNode, toStep } from '../run/plan/node.ts'
import { Planner } from '../run/plan/planner.ts'
import { CelError, type CelResult, isDouble, toNumber } from '../values.ts'

/** Operators whose error handling did not change in 1.38. */
const UNCHANGED = new Set('_&&_ _||_ _?_:_ !_ @not_strictly_false _[_] _?._ _[?_]'.split(' '))
const EQUALITIES = new Set(['_==_', '_!=_'])
const ORDERINGS = new Set(['_<_', '_<=_', '_>_', '_>=_'])

/** An operand that is evaluated ahead of its node, and the local slot that passes its value on. */
interface Operand {
  step: Step
  slot: number
}

/**
 * Plans with the semantics of Kubernetes 1.38: a call or literal stops at the first operand that is
 * an error, and is then not charged. It wraps the ordinary steps instead of changing them, so that
 * deployed functions, which never emulate a version, load none of this.
 */
export class ShortCircuitPlanner extends Planner {
  protected override readonly endsAtErrors = true
  /** Substitutes for the operands of the nodes currently being planned. */
  readonly #standIns = new Map<Node, PlanNode>()

  override plan(node: Node): PlanNode {
    const standIn = this.#standIns.get(node)
    if (standIn !== undefined) return standIn
    const planned = this.#node(node)
    if (planned.kind !== 'attribute') return planned
    payForErrors(planned.attribute)
    // `has()` is free, and no longer takes 1 off the cost of a conditional.
    return planned.test ? { ...planned, own: 1 } : planned
  }

  #node(node: Node): PlanNode {
    switch (node.k) {
      case 'call':
        return this.#call(node)
      case 'list':
        return this.#operandsFirst(node, node.elements, untilError)
      case 'map':
        return this.#operandsFirst(
          node,
          node.entries.flatMap(({ key, value }) => [key, value]),
          untilError,
        )
      case 'struct':
        return this.#operandsFirst(
          node,
          node.fields.map(({ value }) => value),
          untilError,
        )
      case 'fold':
        return this.#fold(node)
      default:
        return super.plan(node)
    }
  }

  #call(node: CallNode): PlanNode {
    const { fn, target, args } = node
    if (UNCHANGED.has(fn) || isAlternative(fn)) return super.plan(node)
    const wrap = EQUALITIES.has(fn) ? equality : ORDERINGS.has(fn) ? ordering : untilError
    return this.#operandsFirst(node, target === undefined ? args : [target, ...args], wrap)
  }

  /** An empty string or empty bytes is accepted as an empty range. */
  #fold(node: FoldNode): PlanNode {
    const range = toStep(this.plan(node.range), this.presenceCost)
    const step: Step = (frame) => {
      const value = range(frame)
      return value === '' || (value instanceof Uint8Array && value.length === 0) ? [] : value
    }
    return this.#withStandIns(node, [[node.range, { kind: 'step', step }]])
  }

  #operandsFirst(node: Node, parts: readonly Node[], wrap: typeof untilError): PlanNode {
    const operands: Operand[] = []
    const standIns = parts.map((part): [Node, PlanNode] => {
      const planned = this.plan(part)
      const slot = this.slots++
      operands.push({ step: toStep(planned, this.presenceCost), slot })
      // Constants are passed through so that they can still be folded.
      if (planned.kind === 'const') return [part, planned]
      return [part, { kind: 'step', step: (frame) => frame.locals[slot] ?? null }]
    })
    const whole = this.#withStandIns(node, standIns)
    return whole.kind === 'step' ? { kind: 'step', step: wrap(operands, whole.step) } : whole
  }

  #withStandIns(node: Node, standIns: readonly [Node, PlanNode][]): PlanNode {
    for (const [part, standIn] of standIns) this.#standIns.set(part, standIn)
    const planned = super.plan(node)
    for (const [part] of standIns) this.#standIns.delete(part)
    return planned
  }
}

/** Charges for a failing selection inside an optional chain too. */
function payForErrors({ root, qualifiers }: Attribute): void {
  for (const qualifier of qualifiers) qualifier.errorCost = 1
  if (root.kind !== 'conditional') return
  payForErrors(root.truthy)
  payForErrors(root.falsy)
}

function untilError(operands: readonly Operand[], whole: Step): Step {
  return (frame) => {
    for (const { step, slot } of operands) {
      const value = step(frame)
      if (value instanceof CelError) return value
      frame.locals[slot] = value
    }
    return whole(frame)
  }
}

/** `==` and `!=` are charged even after an error; an unevaluated right operand has size 1. */
function equality(operands: readonly Operand[], whole: Step): Step {
  return (frame) => {
    for (const [index, { step, slot }] of operands.entries()) {
      const value = step(frame)
      if (index === 0 && value instanceof CelError) {
        frame.spend(1)
        return value
      }
      frame.locals[slot] = value
    }
    return whole(frame)
  }
}

/**
 * An ordering with NaN is false instead of an error, provided the left operand has an ordered type.
 */
function ordering(operands: readonly Operand[], whole: Step): Step {
  return untilError(operands, (frame) => {
    const result = whole(frame)
    if (!(result instanceof CelError)) return result
    const [left = null, right = null] = operands.map(({ slot }) => frame.locals[slot])
    return isNotANumber(left) || (isNotANumber(right) && hasOrder(left)) ? false : result
  })
}

function isNotANumber(value: CelResult): boolean {
  return !(value instanceof CelError) && isDouble(value) && Number.isNaN(toNumber(value))
}

function hasOrder(value: CelResult): boolean {
  return !(value instanceof CelError) && compare(value, value) === 0
}
