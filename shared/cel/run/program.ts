import type { CheckedExpression, Evaluation } from '../types.ts'
import { CelError, type CelValue, getElements } from '../values.ts'
import {
  type Activation,
  BudgetStop,
  type EvaluateOptions,
  Frame,
  type Step,
  Stop,
  setCurrentFrame,
} from './frame.ts'

/** The result of a program with its value still a CEL value; `toJson` turns it into JSON. */
export type RunResult =
  | { kind: 'value'; value: CelValue; cost: number }
  | {
      kind: 'error'
      message: string
      code: 'evaluation' | 'cost' | 'pending'
      cost: number
      fault?: CelError['fault']
      operands?: CelError['operands']
      variable?: CelError['variable']
    }

/** Words the error that an expression ends in. */
export type DescribeError = (error: CelError) => string

/** A planned expression. It holds no state of a run, so concurrent requests can share it. */
export class Program {
  readonly checked: CheckedExpression
  readonly #step: Step
  readonly #slots: number
  readonly #describe: DescribeError | undefined

  constructor(checked: CheckedExpression, step: Step, slots: number, describe?: DescribeError) {
    this.checked = checked
    this.#step = step
    this.#slots = slots
    this.#describe = describe
  }

  /** Runs once and never throws. An error after a pending host call is `pending`. */
  evaluate(activation: Activation, options: EvaluateOptions = {}): RunResult & Evaluation {
    const frame = new Frame(activation, this.#slots, options)
    const outcome = this.#run(frame)
    if (options.budget !== undefined) options.budget.spent += outcome.cost
    return outcome
  }

  /**
   * Evaluates a policy variable for the run `parent`, and charges its cost to that run's budget.
   */
  evaluateFor(parent: Frame, activation: Activation): RunResult & { pending: boolean } {
    const { limit } = parent.options
    const options = limit === undefined ? parent.options : { ...parent.options, limit: undefined }
    const frame = new Frame(activation, this.#slots, options)
    const outcome = this.#run(frame, true)
    parent.chargeBudget(outcome.cost)
    return Object.assign(outcome, { pending: frame.pending })
  }

  #run(frame: Frame, nested = false): RunResult {
    const outer = setCurrentFrame(frame)
    try {
      const value = this.#step(frame)
      if (!(value instanceof CelError)) {
        return { kind: 'value', value: getElements(value) ?? value, cost: frame.cost }
      }
      const code = frame.pending ? 'pending' : 'evaluation'
      return {
        kind: 'error',
        message: this.#describe?.(value) ?? value.message,
        code,
        cost: frame.cost,
        fault: value.fault,
        operands: value.operands,
        variable: value.variable,
      }
    } catch (thrown) {
      if (nested && thrown instanceof BudgetStop) throw thrown
      return stopped(thrown, frame.cost)
    } finally {
      setCurrentFrame(outer)
    }
  }
}

/**
 * The result of an aborted run. Any exception other than a Stop, such as an over-long string,
 * becomes an evaluation error.
 */
function stopped(thrown: unknown, cost: number): RunResult {
  if (thrown instanceof Stop) {
    const fault = thrown instanceof BudgetStop ? ({ kind: 'budget' } as const) : undefined
    return { kind: 'error', message: thrown.message, code: thrown.code, cost, fault }
  }
  const text = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown)
  return { kind: 'error', message: `internal error: ${text}`, code: 'evaluation', cost }
}
