import type { Files } from './history.ts'
import { LIMITS, type Limit, UNORDERED } from './limits.ts'
import { ask, type Broken, isAllowedByAll, isInStep, PROMISES } from './rules.ts'

/** The names of the limits that excuse a broken promise. Undefined if they do not. */
export function excuse(broken: Broken): string[] | undefined {
  const { promise, attempt, other, objections } = broken
  const find = (holds: (limit: Limit) => unknown) =>
    // All other limits are about webhooks, so they excuse no answer to an ImageReview.
    (attempt.request.isReview ? [UNORDERED] : Object.keys(LIMITS)).find((name) =>
      holds(LIMITS[name]!),
    )
  const { foretold, pinning, current, nothingNew } = PROMISES
  if (([foretold, pinning, current, nothingNew] as string[]).includes(promise)) return undefined
  if (objections) {
    const excuses = objections.map((all) =>
      all.map((each) => find((limit) => limit.admits?.(each, attempt))),
    )
    return excuses.find((names): names is string[] => !names.includes(undefined))
  }
  const versions = [...new Set([attempt.validate, attempt.mutate, attempt.synced])].filter(
    (each): each is Files => each !== undefined,
  )
  const questions = versions.flatMap((files) =>
    [true, !attempt.request.isUpdate].map((keepsStored) => ask(files, attempt, keepsStored)),
  )
  const name = find((limit) =>
    questions.some((question) => {
      // Without a limit that has refused it, a good request gets in.
      const wasLimited =
        (promise === PROMISES.sameWithList ||
          (promise === PROMISES.strictness && isAllowedByAll(other!))) &&
        limit.refuses?.(other!, ask(other!.validate!, other!))
      // Until the sync, a further webhook brings requests to policies that have not seen them before.
      const isLimited =
        !attempt.admitted && !isInStep(attempt) && limit.refuses?.(attempt, question)
      if (other) return wasLimited || isLimited || limit.differs?.({ promise, attempt, other })
      return limit.refuses?.(attempt, question)
    }),
  )
  return name === undefined ? undefined : [name]
}
