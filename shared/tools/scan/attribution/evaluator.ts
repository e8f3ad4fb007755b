import type { Program } from '../../../cel/run/program.ts'
import { type NamedProgram, Variables } from '../../../cel/run/variables.ts'
import type { Budget, Host } from '../../../cel/types.ts'
import { CelError, type CelResult, isMap, mapEntries } from '../../../cel/values.ts'
import type { JsonObject } from '../../../json.ts'
import type { getPlanner } from '../../apiserver/expressions/compile.ts'
import {
  type Attribution,
  deriveOrigin,
  getFields,
  getOriginUnder,
  TracedField,
  type ValueOrigin,
} from './origin.ts'
import { type LoopForm, READS, type Term } from './terms.ts'

/**
 * The budget for explaining one finding, in CEL cost units and in steps. The explanation continues
 * past the validation's first failure, so the validation's cost does not bound it.
 */
const MAX_ATTRIBUTION_COST = 200_000

/** The state that all evaluations of one policy share. */
export interface FieldEvaluatorSetup {
  plan: ReturnType<typeof getPlanner>
  variables: readonly NamedProgram[]
  /** This is injected, because conditions and values are mutually recursive. */
  explain(evaluator: FieldEvaluator, term: Term, wanted: boolean): Attribution | undefined
}

/** What a validation reads besides the object. */
export interface FieldEvaluatorInput {
  params: JsonObject | null
  /** Returns a new activation of the request, with this object in it. */
  createActivation(object: JsonObject): Record<string, unknown>
  host?: Host | undefined
  /** In place of `MAX_ATTRIBUTION_COST`. */
  costLimit?: number | undefined
}

const EXHAUSTED = new CelError('the explanation is too costly')

/** Evaluates the terms of a validation on one object, within one budget. */
export class FieldEvaluator {
  readonly root: TracedField
  /** The origins of loop variables by name, and of the policy's variables by term. */
  readonly origins = new Map<string | Term, ValueOrigin>()
  readonly #setup: FieldEvaluatorSetup
  readonly #activation: Record<string, unknown>
  readonly #options: { budget: Budget; host?: Host }
  readonly #quotable: number
  #steps = 0

  constructor(setup: FieldEvaluatorSetup, input: FieldEvaluatorInput, object: JsonObject) {
    const { host, costLimit = MAX_ATTRIBUTION_COST } = input
    this.#options = { budget: { limit: costLimit, spent: 0 }, ...(host && { host }) }
    this.#setup = setup
    this.root = new TracedField(object)
    this.#quotable = input.params?.kind === 'Secret' ? 0 : READS.params
    this.#activation = input.createActivation(object)
    if (setup.variables.length > 0) {
      this.#activation.variables = new Variables(setup.variables, this.#activation)
    }
  }

  get isExhausted(): boolean {
    const { spent, limit } = this.#options.budget
    return spent > limit || this.#steps > MAX_ATTRIBUTION_COST
  }

  /** Counts work besides evaluation. False once the budget is spent. */
  spend(cost: number): boolean {
    this.#steps += cost
    return !this.isExhausted
  }

  evaluate(term: Term): CelResult {
    if (!this.spend(1)) return EXHAUSTED
    term.program ??= this.#plan(term)
    const result = term.program.evaluate(this.#activation, this.#options)
    if (result.kind === 'value') return result.value
    if (result.code === 'cost') this.spend(MAX_ATTRIBUTION_COST)
    return new CelError(result.message, result.fault)
  }

  /** Returns undefined if the term has the expected value, or if the budget is spent. */
  explain(term: Term, wanted: boolean): Attribution | undefined {
    if (!this.spend(1)) return undefined
    const attribution = this.#setup.explain(this, term, wanted)
    this.spend(attribution?.demands.length ?? 0)
    return attribution
  }

  /** True if the policy prescribes the term's value, and that value may be written into a file. */
  isPrescribed(term: Term): boolean {
    return (term.reads & ~this.#quotable) === 0
  }

  bind(name: string, value: CelResult, origin: ValueOrigin): void {
    this.#activation[name] = value
    this.origins.set(name, origin)
  }

  /** Binds a loop's variables to each item of its range, for as long as `visit` returns true. */
  each(
    loop: LoopForm,
    range: CelResult,
    origin: ValueOrigin,
    visit: (key: CelResult) => boolean,
  ): void {
    if (range instanceof CelError) return
    const isList = Array.isArray(range)
    for (const [key, value] of isList ? range.entries() : isMap(range) ? mapEntries(range) : []) {
      const item = getOriginUnder(origin, key)
      if (isList && loop.key) this.bind(loop.key, key, deriveOrigin([]))
      // A key stands for its entry, but is not the entry's value.
      if (!isList) this.bind(loop.key ?? loop.item, key, deriveOrigin(getFields(item)))
      if (isList || loop.key) this.bind(loop.item, value, item)
      if (!this.spend(1) || !visit(key)) return
    }
  }

  #plan({ node }: Term): Program {
    const planned = this.#setup.plan({ source: '', type: 'dyn', ast: node, needs: [] })
    if (!planned.ok) throw new RangeError(planned.message)
    return planned.program
  }
}
