import { Cache } from './cache.ts'

/** What a result depends on. An object stands for itself, so it must never change. */
export type Input = object | string | number | boolean | undefined

const ids = new WeakMap<object, number>()
let nextId = 0

/**
 * Returns a function that computes each result once, and keeps the latest ones. `listInputs` must
 * list everything that `compute` reads. Callers share a result, so none may change it.
 *
 * @example const check = remember(compile, (source, environment) => [source, environment])
 */
export function remember<Args extends unknown[], Result>(
  compute: (...args: Args) => Result,
  listInputs: (...args: Args) => readonly Input[],
): (...args: Args) => Result {
  const known = new Cache<{ result: Result }>()
  return (...args) => {
    const key = listInputs(...args)
      .map(formatInput)
      .join()
    const entry = known.get(key, 0) ?? { result: compute(...args) }
    known.set(key, entry, Number.POSITIVE_INFINITY)
    return entry.result
  }
}

function formatInput(input: Input): string {
  if (typeof input === 'string') return `${input.length}:${input}`
  if (typeof input !== 'object' && typeof input !== 'function') return `${input}`
  if (!ids.has(input)) ids.set(input, nextId++)
  return `#${ids.get(input)}`
}
