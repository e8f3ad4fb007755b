/**
 * Planning, as in cel-go, turns a checked tree into a `Program`: nested closures that evaluate the
 * expression and charge its cost. It happens once per expression, so overload lookup, constant
 * folding and the compilation of constant patterns are not repeated on every evaluation.
 *
 * - The `Planner` (this file) walks the tree. `planWith` runs it with a given cost model, and
 *   `plan` (profile.ts) picks that model from the profile.
 * - A planned node (`PlanNode`, node.ts) is its result for one node of the tree: a constant, an
 *   attribute or a step. names.ts plans identifiers, call.ts plans library calls.
 * - A `Step` is one of the closures. The files in the parent folder implement them.
 */

import type {
  CallNode,
  FoldNode,
  IdentNode,
  ListNode,
  MapNode,
  Node,
  SelectNode,
  StructNode,
} from '../../ast.ts'
import { type MacroShape, macroShape } from '../../macro-shape.ts'
import type { CheckedExpression, Profile, RegexEngine } from '../../types.ts'
import { CelError } from '../../values.ts'
import { type Attribute, addQualifier, invalidKey, type Qualifier } from '../attribute.ts'
import {
  alternativeStep,
  BINARY,
  binaryStep,
  concatStep,
  type EqualityCost,
  equalityStep,
  isAlternative,
  LENIENT_OR_VALUE,
  logicalStep,
  notStrictlyFalseStep,
  UNARY,
  unaryStep,
} from '../call.ts'
import { constValue, LIST_COST, listStep, MAP_COST, mapStep, messageStep } from '../construct.ts'
import { type CallCost, type Costs, one } from '../cost/standard.ts'
import { accumulatorRead, foldStep, type Loop } from '../fold.ts'
import { collectStep, insertAllStep, insertStep, quantifierStep } from '../fold-macro.ts'
import type { Step } from '../frame.ts'
import type { Implementation, Library } from '../implementation.ts'
import { membershipStep } from '../membership.ts'
import { type DescribeError, Program } from '../program.ts'
import { regexStep } from '../regex-call.ts'
import { findCandidates, libraryCallStep, resolvedOverload } from './call.ts'
import { planCheckedName, planUncheckedName } from './names.ts'
import { getConstant, PlanError, type PlanNode, toStep } from './node.ts'

export interface PlanOptions {
  /** Decides whether constants are folded, and what a presence test costs. */
  profile: Profile
  /**
   * Every function the expression may call beyond the operators: a library from library/, plus
   * any host functions.
   */
  implementations: Library
  /** The container of an unchecked tree, whose names are resolved at run time. */
  container?: string
  /** Needed when the expression has a regular expression. */
  regex?: RegexEngine
  /** Without it, errors have the words of cel-go. */
  describeError?: DescribeError
}

export type PlanResult = { ok: true; program: Program } | { ok: false; message: string }

/**
 * Plans an expression with the given cost model. Constants are folded as by cel-go's optimiser, so
 * what that rejects (`int('x')`, an invalid pattern) is rejected here too.
 */
export function planWith(
  checked: CheckedExpression,
  options: PlanOptions & { costs: Costs },
  PlannerClass = Planner,
): PlanResult {
  try {
    const planner = new PlannerClass(options)
    const step = toStep(planner.plan(checked.ast), planner.presenceCost)
    return { ok: true, program: new Program(checked, step, planner.slots, options.describeError) }
  } catch (thrown) {
    if (thrown instanceof PlanError) return { ok: false, message: thrown.message }
    // The compiler bounds the depth of its trees, but one from elsewhere can overflow the stack.
    if (thrown instanceof RangeError) return { ok: false, message: 'the tree is too deep' }
    throw thrown
  }
}

const CONVERSIONS = new Set(
  'bool bytes double duration dyn int string timestamp type uint'.split(' '),
)

type Scope = ReadonlyMap<string, Step>

/** Plans the nodes of one expression. */
export class Planner {
  slots = 0
  protected readonly endsAtErrors: boolean = false
  readonly presenceCost: 0 | 1
  readonly #options: PlanOptions & { costs: Costs }
  readonly #optimize: boolean
  #scope: Scope = new Map()

  constructor(options: PlanOptions & { costs: Costs }) {
    this.#options = options
    this.#optimize = options.profile !== 'spec'
    this.presenceCost = options.profile === 'spec' ? 1 : 0
  }

  plan(node: Node): PlanNode {
    switch (node.k) {
      case 'const':
        return { kind: 'const', value: constValue(node.value) }
      case 'ident':
        return this.#ident(node)
      case 'select':
        return this.#select(node)
      case 'call':
        return this.#call(node)
      case 'list':
        return this.#list(node)
      case 'map':
        return this.#map(node)
      case 'struct':
        return this.#struct(node)
      default:
        return this.#fold(node)
    }
  }

  #step(node: Node): Step {
    return toStep(this.plan(node), this.presenceCost)
  }

  #ident(node: IdentNode): PlanNode {
    const local = this.#scope.get(node.name)
    if (local !== undefined) {
      return {
        kind: 'attribute',
        attribute: { root: { kind: 'local', read: local }, qualifiers: [] },
      }
    }
    const { container } = this.#options
    return container === undefined
      ? planCheckedName(node.name)
      : planUncheckedName(container, node.name)
  }

  #select(node: SelectNode): PlanNode {
    const attribute = this.#attribute(this.plan(node.operand))
    const test = node.test === true
    addQualifier(attribute, { kind: 'key', key: node.field, optional: false, test })
    return test ? { kind: 'attribute', attribute, test: true } : { kind: 'attribute', attribute }
  }

  /** The node as an attribute, so that qualifiers can be appended. */
  #attribute(planned: PlanNode): Attribute {
    if (planned.kind === 'attribute' && planned.test === undefined) return planned.attribute
    const step = toStep(planned, this.presenceCost)
    return { root: { kind: 'relative', step }, qualifiers: [] }
  }

  #index(operand: Node, index: Node, optional: boolean): PlanNode {
    const attribute = this.#attribute(this.plan(operand))
    addQualifier(attribute, this.#qualifier(this.plan(index), optional))
    return { kind: 'attribute', attribute }
  }

  #qualifier(key: PlanNode, optional: boolean): Qualifier {
    if (key.kind !== 'const') return { kind: 'computed', key: this.#branch(key), optional }
    if (key.value instanceof CelError) throw new PlanError(key.value.message)
    const error = invalidKey(key.value)
    if (error !== undefined) throw new PlanError(error.message)
    return { kind: 'key', key: key.value, optional, test: false }
  }

  #list(node: ListNode): PlanNode {
    const elements = node.elements.map((element) => this.plan(element))
    const steps = elements.map((element) => toStep(element, this.presenceCost))
    return this.#foldConstants(elements, listStep(steps, new Set(node.optional)))
  }

  #map(node: MapNode): PlanNode {
    const parts: PlanNode[] = []
    const entries = node.entries.map((entry) => {
      const key = this.plan(entry.key)
      const value = this.plan(entry.value)
      parts.push(key, value)
      return {
        key: toStep(key, this.presenceCost),
        value: toStep(value, this.presenceCost),
        optional: entry.optional === true,
      }
    })
    return this.#foldConstants(parts, mapStep(entries))
  }

  /** Folds a list or map literal of constants, in the profiles that optimise. */
  #foldConstants(parts: readonly PlanNode[], step: Step): PlanNode {
    if (!this.#optimize || !parts.every((part) => part.kind === 'const')) {
      return { kind: 'step', step }
    }
    return { kind: 'const', value: getConstant(step) }
  }

  #struct(node: StructNode): PlanNode {
    const fields = node.fields.map((field) => ({
      name: field.name,
      value: this.#step(field.value),
      optional: field.optional === true,
    }))
    return { kind: 'step', step: messageStep(node.name, fields) }
  }

  #fold(node: FoldNode): PlanNode {
    const outer = this.#scope
    const accu = this.slots++
    const first = this.slots++
    const second = node.iterVar2 === undefined ? undefined : this.slots++
    const init = this.plan(node.accuInit)
    const loop = { range: this.#step(node.range), first, second }
    const read = accumulatorRead(accu, toStep(init, this.presenceCost))
    const accuScope = new Map(outer).set(node.accuVar, read)
    const inner = new Map(accuScope).set(node.iterVar, localRead(first))
    if (node.iterVar2 !== undefined && second !== undefined) {
      inner.set(node.iterVar2, localRead(second))
    }
    this.#scope = inner
    let step = this.#macro(macroShape(node), loop, init.kind === 'const')
    if (step === undefined) {
      const condition = this.#step(node.condition)
      const next = this.#step(node.step)
      this.#scope = accuScope
      const result = this.#step(node.result)
      const parts = { condition, step: next, result, accu }
      step = foldStep(loop, parts)
    }
    this.#scope = outer
    return { kind: 'step', step }
  }

  /** Plans the loop of a standard macro; undefined for any other fold. */
  #macro(shape: MacroShape | undefined, loop: Loop, freeInit: boolean): Step | undefined {
    if (shape === undefined) return undefined
    if (shape.kind === 'all' || shape.kind === 'exists') {
      return quantifierStep(loop, this.#step(shape.predicate), shape.kind === 'exists')
    }
    if (this.#cost(shape.add) !== one) return undefined
    const predicate = shape.predicate && this.#step(shape.predicate)
    const { endsAtErrors } = this
    if (shape.kind === 'collect') {
      const gathering = { predicate, endsAtErrors, initCost: freeInit ? 0 : LIST_COST }
      const element = this.plan(shape.element)
      const folded = this.#optimize && element.kind === 'const'
      const cost = { list: folded ? 0 : LIST_COST, add: 1 }
      return collectStep(loop, gathering, toStep(element, this.presenceCost), cost)
    }
    const gathering = { predicate, endsAtErrors, initCost: freeInit ? 0 : MAP_COST }
    const [key, value] = shape.entry.map((part) => this.#step(part))
    if (key === undefined) return undefined
    return value === undefined
      ? insertAllStep(loop, gathering, key)
      : insertStep(loop, gathering, key, value)
  }

  #call(node: CallNode): PlanNode {
    const operands = node.target === undefined ? node.args : [node.target, ...node.args]
    const [first, second] = operands
    if (first !== undefined && second !== undefined) {
      if (node.fn === '_[_]') return this.#index(first, second, false)
      if (node.fn === '_?._' || node.fn === '_[?_]') return this.#index(first, second, true)
    }
    const args = operands.map((operand) => this.plan(operand))
    if (node.fn === '_?_:_') return this.#conditional(args)
    const steps = args.map((arg) => toStep(arg, this.presenceCost))
    return this.#operator(node, args, steps) ?? this.#function(node, args, steps)
  }

  #conditional(args: readonly PlanNode[]): PlanNode {
    const [condition, truthy, falsy] = args
    if (condition === undefined || truthy === undefined || falsy === undefined) {
      throw new PlanError('_?_:_ takes three arguments')
    }
    const attribute: Attribute = {
      root: {
        kind: 'conditional',
        condition: toStep(condition, this.presenceCost),
        truthy: this.#branch(truthy),
        falsy: this.#branch(falsy),
      },
      qualifiers: [],
    }
    return { kind: 'attribute', attribute }
  }

  /**
   * A branch of a conditional, or an index. An attribute is used directly, so only its qualifiers
   * are charged.
   */
  #branch(planned: PlanNode): Attribute {
    if (planned.kind === 'attribute') return planned.attribute
    return { root: { kind: 'relative', step: toStep(planned, this.presenceCost) }, qualifiers: [] }
  }

  #operator(
    node: CallNode,
    args: readonly PlanNode[],
    steps: readonly Step[],
  ): PlanNode | undefined {
    const [left, right] = steps
    if (left === undefined) return undefined
    if (node.fn === '_&&_') return { kind: 'step', step: logicalStep(steps, false) }
    if (node.fn === '_||_') return { kind: 'step', step: logicalStep(steps, true) }
    if (node.fn === '@not_strictly_false') return { kind: 'step', step: notStrictlyFalseStep(left) }
    if (right === undefined) {
      const run = Object.hasOwn(UNARY, node.fn) ? UNARY[node.fn] : undefined
      return run && { kind: 'step', step: unaryStep(run, left, this.#cost(node)) }
    }
    if (steps.length !== 2) return undefined
    if (node.fn === '_==_' || node.fn === '_!=_') {
      const step = equalityStep(left, right, node.fn === '_!=_', this.#equalityCost(node.fn))
      return { kind: 'step', step }
    }
    if (resolvedOverload(node) === 'add_string') {
      return { kind: 'step', step: concatStep(left, right, this.#cost(node)) }
    }
    const run = Object.hasOwn(BINARY, node.fn) ? BINARY[node.fn] : undefined
    if (run === undefined) return optionalCall(node, left, right)
    return (
      this.#membership(node, args, left) ?? {
        kind: 'step',
        step: binaryStep(run, left, right, this.#cost(node)),
      }
    )
  }

  /** `x in [constants]` under the optimiser. */
  #membership(node: CallNode, args: readonly PlanNode[], left: Step): PlanNode | undefined {
    const list = args[1]
    if (!this.#optimize || resolvedOverload(node) !== 'in_list' || list?.kind !== 'const')
      return undefined
    if (!Array.isArray(list.value)) return undefined
    if (list.value.length === 0) return { kind: 'const', value: false }
    const step = membershipStep(left, list.value)
    return step && { kind: 'step', step }
  }

  #function(node: CallNode, args: readonly PlanNode[], steps: readonly Step[]): PlanNode {
    const candidates = findCandidates(node, steps.length, this.#options.implementations)
    const cost = this.#cost(node)
    const [impl] = candidates
    if (impl?.regex !== undefined) {
      return { kind: 'step', step: this.#regex(impl, impl.regex, args, steps, cost) }
    }
    const step = libraryCallStep(node, candidates, steps, cost)
    const [only, more] = args
    const conversion = CONVERSIONS.has(node.fn) && more === undefined && only?.kind === 'const'
    return this.#optimize && conversion ? foldConversion(step) : { kind: 'step', step }
  }

  #regex(
    impl: Implementation,
    index: number,
    args: readonly PlanNode[],
    steps: readonly Step[],
    cost: CallCost,
  ): Step {
    const { regex } = this.#options
    if (regex === undefined) throw new PlanError(`${impl.fn} needs the regex engine`)
    const pattern = args[index]
    const constant = pattern?.kind === 'const' ? pattern.value : undefined
    const early = this.#optimize && impl.eager === true && typeof constant === 'string'
    const compiled = early ? compilePattern(regex, constant) : undefined
    return regexStep(impl, index, regex, compiled, steps, cost)
  }

  #equalityCost(fn: string): EqualityCost {
    return this.#options.costs.equality(fn)
  }

  #cost(node: CallNode): CallCost {
    return this.#options.costs.call(node.fn, resolvedOverload(node))
  }
}

/** Folds the conversion of a constant; throws a PlanError if it fails. */
function foldConversion(step: Step): PlanNode {
  const value = getConstant(step)
  if (value instanceof CelError) throw new PlanError(value.message)
  return { kind: 'const', value }
}

function compilePattern(engine: RegexEngine, pattern: string) {
  try {
    return engine.compile(pattern)
  } catch (thrown) {
    throw new PlanError(thrown instanceof Error ? thrown.message : String(thrown))
  }
}

function localRead(slot: number): Step {
  return (frame) => frame.locals[slot] ?? null
}

/** Plans `a.or(b)` and `a.orValue(b)`; undefined for any other function. */
function optionalCall({ fn, overloads }: CallNode, left: Step, right: Step): PlanNode | undefined {
  if (!isAlternative(fn)) return undefined
  return {
    kind: 'step',
    step: alternativeStep(fn, left, right, overloads?.includes(LENIENT_OR_VALUE)),
  }
}
