import type { CountWork, Regex, RegexEngine } from '../types.ts'
import { CelError, type CelResult, type CelValue } from '../values.ts'
import type { CallCost } from './cost/standard.ts'
import { countWork, noSuchOverload, type Step } from './frame.ts'
import { accepts, type Implementation } from './implementation.ts'

/** The work for each character that a search's cost pays for: about four steps of a matcher. */
const PAID_WORK = 180

/** Counts a matcher's work on this text, as far as it exceeds what one plain pass takes. */
export function countUnpaid(text: string): CountWork {
  let paid = text.length * PAID_WORK
  return (units) => {
    paid -= units
    if (paid >= 0) return
    countWork(-paid)
    paid = 0
  }
}

/**
 * A call whose argument `index` is a pattern. The implementation receives the compiled Regex in its
 * place. A pattern that is a constant was compiled when the program was planned; then the call
 * stops at the first error, as cel-go's does.
 */
export function regexStep(
  impl: Implementation,
  index: number,
  engine: RegexEngine,
  constant: Regex | undefined,
  steps: readonly Step[],
  cost: CallCost,
): Step {
  const eager = constant !== undefined || steps.length > 2
  const compile = memoised(engine)
  return (frame) => {
    const values: CelResult[] = []
    let error: CelError | undefined
    for (const step of steps) {
      const value = step(frame)
      values.push(value)
      if (!(value instanceof CelError)) continue
      error ??= value
      if (eager && values.length < steps.length) return error
    }
    // Without an error every result is a value.
    const result = error ?? call(impl, index, constant ?? compile, values as CelValue[])
    frame.spend(cost(values, result))
    return result
  }
}

function call(
  impl: Implementation,
  index: number,
  regex: Regex | ((pattern: string) => Regex | CelError),
  values: readonly CelValue[],
): CelResult {
  if (!accepts(impl, values)) return noSuchOverload(impl.fn, ...values)
  // The guard at `index` has established a string.
  const compiled = typeof regex === 'function' ? regex(values[index] as string) : regex
  if (compiled instanceof CelError) return compiled
  const args: (CelValue | Regex)[] = [...values]
  args[index] = compiled
  // A regex implementation takes the compiled pattern at `index`.
  return (impl.call as (...args: readonly (CelValue | Regex)[]) => CelResult)(...args)
}

/** Compiles patterns and caches the last one: loops apply one pattern to many strings. */
function memoised(engine: RegexEngine): (pattern: string) => Regex | CelError {
  let last: { pattern: string; compiled: Regex | CelError } | undefined
  return (pattern) => {
    if (last?.pattern === pattern) return last.compiled
    last = { pattern, compiled: attempt(engine, pattern) }
    return last.compiled
  }
}

function attempt(engine: RegexEngine, pattern: string): Regex | CelError {
  try {
    return engine.compile(pattern)
  } catch (thrown) {
    return new CelError(thrown instanceof Error ? thrown.message : String(thrown))
  }
}
