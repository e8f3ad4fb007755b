import { runeCount } from '../code-points.ts'
import type { Budget, Host } from '../types.ts'
import { CelError, type CelResult, type CelValue } from '../values.ts'

/** CEL: cost of one evaluation, the API server's PerCallLimit. */
export const CEL_PER_CALL_COST = 1_000_000

/**
 * CEL: work that cost does not pay for, in units of about a nanosecond, for all evaluations that
 * share a budget. Some calls of cost 1 read a whole text, and `findAll` may read it once for each
 * match. The API server relies on its deadline there, but a synchronous evaluation needs a bound.
 */
const CEL_MAX_UNPAID_WORK = 1_000_000_000

/** Variable bindings: plain JSON, a CEL value, or a thunk that is called on first use. */
export type Activation = Readonly<Record<string, unknown>>

export interface EvaluateOptions {
  host?: Host
  /** Shared by several evaluations; the run stops as soon as it is exceeded. */
  budget?: Budget
  /** The cost limit of this run alone. Defaults to the API server's per-call limit. */
  limit?: number | undefined
  /**
   * Asked when `&&`, `||`, `all` or `exists` would go on after an error, which may stand for a value
   * that is not known. True ends it, as the deciding value would have.
   */
  guess?: (() => boolean | undefined) | undefined
}

/** The keys of a JSON map larger than this are cached for the run. */
const LARGE_MAP = 256
/** A constant-cost call on a string longer than this, in characters, counts as uncharged work. */
const LONG_TEXT = 4096

/** cel-go's message when a program exceeds its cost limit. */
const LIMIT_MESSAGE = 'operation cancelled: actual cost limit exceeded'
/** The API server's message when a group of expressions exceeds its budget. */
export const BUDGET_MESSAGE =
  'validation failed due to running out of cost budget, no further validation rules will be run'

/**
 * Thrown to abort an evaluation, at the cost limit or on an error that is fatal in cel-go. Never
 * escapes `evaluate`.
 */
export class Stop {
  readonly code: 'cost' | 'evaluation'
  readonly message: string
  constructor(code: 'cost' | 'evaluation', message: string) {
    this.code = code
    this.message = message
  }
}

/** The shared budget is spent: aborts both a variable and the expression that reads it. */
export class BudgetStop extends Stop {
  constructor() {
    super('cost', BUDGET_MESSAGE)
  }
}

/** The state of one run of a program: its variables, locals and cost so far. */
export class Frame {
  cost = 0
  readonly options: EvaluateOptions
  /** Values of the comprehension variables in scope, by slot. */
  readonly locals: (CelResult | undefined)[]
  /** True once a host call of this run had no answer yet. */
  pending = false
  /** The run stops when `cost` is above it: its own limit, or what the budget has left. */
  #limit: number
  readonly #activation: Activation
  #thunks: Map<string, CelResult> | undefined
  #keys: WeakMap<object, readonly string[]> | undefined
  readonly #unpaid: Pick<Budget, 'work'>
  #joined: string | undefined
  #joinedRunes = 0

  constructor(activation: Activation, slots: number, options: EvaluateOptions) {
    this.#activation = activation
    this.options = options
    this.#unpaid = options.budget ?? {}
    this.locals = new Array(slots)
    this.#limit = this.#ownLimit
    this.#drawFromBudget()
  }

  get #ownLimit(): number {
    return this.options.limit ?? CEL_PER_CALL_COST
  }

  /** The value of a name, or undefined when the activation has none. */
  resolve(name: string): CelResult | undefined {
    if (!Object.hasOwn(this.#activation, name)) return undefined
    const value = this.#activation[name]
    // By the activation's contract, anything but a thunk is JSON or a CEL value.
    if (typeof value !== 'function') return value as CelResult
    const known = this.#thunks?.get(name)
    if (known !== undefined) return known
    const made = (value as () => CelResult)()
    this.#thunks ??= new Map()
    this.#thunks.set(name, made)
    return made
  }

  /**
   * The keys of a JSON map. They are cached for a large one, because a loop can request them on
   * every iteration at almost no CEL cost.
   */
  keysOf(map: { [key: string]: CelValue }): readonly string[] {
    const known = this.#keys?.get(map)
    if (known !== undefined) return known
    const keys = Object.keys(map)
    if (keys.length > LARGE_MAP) {
      this.#keys ??= new WeakMap()
      this.#keys.set(map, keys)
    }
    return keys
  }

  /** The number of code points, without a scan if `text` is the last concatenation. */
  runesOf(text: string): number {
    return text === this.#joined ? this.#joinedRunes : runeCount(text)
  }

  /** Records the result of a concatenation and its code point count for `runesOf`. */
  joined(text: string, runes: number): string {
    this.#joined = text
    this.#joinedRunes = runes
    return text
  }

  /**
   * Counts work that CEL's cost model does not charge for, in work units of about a nanosecond.
   * Aborts the run past the bound.
   */
  countWork(units: number): void {
    const work = (this.#unpaid.work ?? 0) + units
    this.#unpaid.work = work
    if (work > CEL_MAX_UNPAID_WORK) {
      throw new Stop('evaluation', 'the evaluation does far more work than its cost pays for')
    }
  }

  /** Counts the work of scanning a long string in a constant-cost call. */
  countScan(value: CelResult): void {
    if (typeof value === 'string' && value.length > LONG_TEXT) this.countWork(value.length)
  }

  /** Charges a cost and aborts the run past the limit. */
  spend(cost: number): void {
    this.cost += cost
    if (this.cost > this.#limit) this.#stop()
  }

  /**
   * Equivalent to calling `spend(1)` this many times: the cost stops at the unit that exceeds the
   * limit.
   */
  spendUnits(units: number): void {
    this.cost += units
    if (this.cost <= this.#limit) return
    this.cost = Math.max(this.cost - units, this.#limit) + 1
    this.#stop()
  }

  /** Charges the budget for an evaluated variable, which leaves less for the run itself. */
  chargeBudget(cost: number): void {
    const { budget } = this.options
    if (budget === undefined) return
    budget.spent += cost
    this.#drawFromBudget()
    if (this.cost > this.#limit) this.#stop()
  }

  #drawFromBudget(): void {
    const { budget } = this.options
    if (budget !== undefined) this.#limit = Math.min(this.#ownLimit, budget.limit - budget.spent)
  }

  #stop(): never {
    if (this.cost > this.#ownLimit) throw new Stop('cost', LIMIT_MESSAGE)
    throw new BudgetStop()
  }
}

/** The error of a call whose arguments no overload takes. */
export function noSuchOverload(name?: string, ...operands: CelValue[]): CelError {
  const error = new CelError(`no such overload${name ? `: ${name}` : ''}`, {
    kind: 'overload',
    name,
  })
  error.operands = operands
  return error
}

/**
 * The current frame. Evaluation is synchronous, so runs can nest (variables) but never interleave.
 */
let currentFrame: Frame | undefined

/** Sets the current frame and returns the previous one, which the caller must restore. */
export function setCurrentFrame(frame: Frame | undefined): Frame | undefined {
  const outer = currentFrame
  currentFrame = frame
  return outer
}

/**
 * Counts uncharged work on the current frame, if any. Code that traverses a value must call it: a
 * list that holds another list twice, and so on, is cheap to build but exponential to traverse.
 */
export function countWork(units: number): void {
  currentFrame?.countWork(units)
}

/** The closure that evaluates one node and charges its cost; cel-go's Interpretable. */
export type Step = (frame: Frame) => CelResult
