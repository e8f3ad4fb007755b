import type { ChainContext } from '../../apiserver/context.ts'
import type { AdmissionExpression } from '../../apiserver/expressions/compile.ts'
import type { GroupEvaluator } from '../../apiserver/expressions/evaluate.ts'
import type { Activation } from '../../cel/run/frame.ts'
import type { Budget } from '../../cel/types.ts'
import { CelError, type CelResult } from '../../cel/values.ts'
import type { ReadSubject } from './reads.ts'
import { ReadRecording } from './recording.ts'
import type { ResultMemo } from './results.ts'

/** Evaluates a group of expressions only if no earlier object looked the same to it. */
export class RememberingEvaluator implements GroupEvaluator {
  readonly #evaluator: GroupEvaluator
  readonly #memo: ResultMemo
  readonly #subject: ReadSubject & { context: ChainContext }

  constructor(
    evaluator: GroupEvaluator,
    memo: ResultMemo,
    subject: ReadSubject & { context: ChainContext },
  ) {
    this.#evaluator = evaluator
    this.#memo = memo
    this.#subject = subject
  }

  group(
    expressions: readonly AdmissionExpression[],
    inputs: Activation,
    budget: Budget,
  ): CelResult[] | CelError {
    if (expressions.length === 0) return []
    const known = this.#memo.find(expressions, inputs.params, this.#subject)
    if (known === 'record') return this.#record(expressions, inputs, budget)
    if (known === 'evaluate' || budget.spent + known.cost > budget.limit)
      return this.#evaluator.group(expressions, inputs, budget)
    budget.spent += known.cost
    this.#subject.context.charge?.(known.cost)
    return known.results
  }

  #record(expressions: readonly AdmissionExpression[], inputs: Activation, budget: Budget) {
    const { context } = this.#subject
    const [{ doubts }, { spent }] = [context, budget]
    const recording = new ReadRecording(this.#subject)
    const activation = recording.activation(this.#memo.root, inputs)
    const results = this.#evaluator.group(expressions, activation, budget)
    // A budget that runs out cuts the reads short, at a place that depends on the groups before.
    if (results instanceof CelError) return results
    const isSure = context.doubts === doubts && results.every(isScalar)
    const result = isSure ? { results, cost: budget.spent - spent } : undefined
    this.#memo.add(expressions, inputs.params, this.#subject, recording, result)
    return results
  }
}

/** A list or map could be a part of the object, and would be read after the recording has ended. */
function isScalar(result: CelResult): boolean {
  return typeof result !== 'object' || result === null || result instanceof CelError
}
