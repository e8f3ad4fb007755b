import { nestFaults } from '../fault.ts'
import { CelError, type CelResult, type CelValue, type ErrorParts } from '../values.ts'
import type { Activation, Frame } from './frame.ts'
import type { Program } from './program.ts'
import { LazyMap } from './qualify.ts'

/** A policy variable: its program, or its compile error. */
export interface NamedProgram {
  name: string
  program: Pick<Program, 'evaluateFor'> | { error: string }
}

/** Words the error of a variable that does not compile, or whose evaluation has failed. */
export type DescribeVariable = (name: string, cause: string, what: 'compile' | 'evaluate') => string

export const describeVariable = (name: string, cause: string) => `variable ${name}: ${cause}`

interface Memo {
  result: CelResult
  pending: boolean
}

/**
 * The value of `variables`, for one pass over one group of expressions. Each variable is evaluated
 * on first use and memoised, errors included. Its cost is added up here and charged to the budget
 * of the expression that reads it.
 */
export class Variables extends LazyMap {
  /** Cost of all variables evaluated so far. */
  cost = 0
  readonly #programs = new Map<string, NamedProgram>()
  readonly #activation: Activation
  readonly #describe: DescribeVariable
  readonly #memos = new Map<string, Memo>()

  /** `activation` is what the variables themselves see; `variables` is added to it. */
  constructor(
    programs: readonly NamedProgram[],
    activation: Activation,
    describe: DescribeVariable = describeVariable,
  ) {
    super()
    this.#describe = describe
    for (const each of programs) this.#programs.set(each.name, each)
    this.#activation = Object.assign({}, activation, { variables: this })
  }

  override lookup(key: CelValue, frame: Frame): CelResult | undefined {
    const name = typeof key === 'string' ? unescapeName(key) : undefined
    const named = name === undefined ? undefined : this.#programs.get(name)
    if (named === undefined) return undefined
    const memo = this.#memos.get(named.name) ?? this.#evaluate(named, frame)
    if (memo.pending) frame.pending = true
    return memo.result
  }

  #evaluate({ name, program }: NamedProgram, parent: Frame): Memo {
    if ('error' in program) {
      const error = { message: program.error, fault: { kind: 'uncompiled' } } as const
      return this.#keep(name, { result: this.#fail(name, error, 'compile'), pending: false })
    }
    const outcome = program.evaluateFor(parent, this.#activation)
    this.cost += outcome.cost
    const result = outcome.kind === 'value' ? outcome.value : this.#fail(name, outcome, 'evaluate')
    return this.#keep(name, { result, pending: outcome.pending })
  }

  #fail(name: string, error: ErrorParts, what: 'compile' | 'evaluate'): CelError {
    const result = new CelError(this.#describe(name, error.message, what), nestFaults([error]))
    result.variable = { name, error }
    return result
  }

  #keep(name: string, memo: Memo): Memo {
    this.#memos.set(name, memo)
    return memo
  }
}

const RESERVED =
  'true false null in as break const continue else for function if import let loop package namespace return var void while'
const ESCAPED = new Map<string, string>([
  ['__underscores__', '__'],
  ['__dot__', '.'],
  ['__dash__', '-'],
  ['__slash__', '/'],
  ...RESERVED.split(' ').map((word): [string, string] => [`__${word}__`, word]),
])

/** The name an escaped field name stands for: `__namespace__` → `namespace`. */
export function unescapeName(name: string): string {
  if (!name.includes('__')) return name
  const whole = ESCAPED.get(name)
  if (whole !== undefined) return whole
  return name.replace(/__(?:underscores|dot|dash|slash)__/g, (part) => ESCAPED.get(part) ?? part)
}
