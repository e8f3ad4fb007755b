import { REGISTRY_CALL_TIMEOUT_MS } from './limits/registry.ts'
import { onAbort } from './timeout.ts'

/**
 * Answers a question by `ask`, unless another review is asking it right now. Then `take` gets that
 * one's answer and gives the result, for which it may call `ask` after all.
 */
export type Share = <T>(
  question: string,
  ask: () => Promise<T>,
  take: (answer: T, ask: () => Promise<T>) => T | Promise<T>,
) => Promise<T>

/** The per-review inputs of a shared lookup. */
export interface Sharer {
  signal: AbortSignal
  /** The request's time budget. */
  timeMs: number | undefined
}

/**
 * The questions that are being asked in one process. Only for a server: a frozen function or a
 * Worker's finished request would leave those who wait for it without an answer.
 *
 * A review asks for itself when the first asker fails, when its own time is up, and from half of
 * that time on. So every error that it reports is its own, and one stalled connection holds up
 * nobody else for long.
 */
export function shareQuestions(now: () => number): (sharer: Sharer) => Share {
  const open = new Map<string, Promise<unknown>>()
  return ({ signal, timeMs = REGISTRY_CALL_TIMEOUT_MS }) => {
    const patientUntil = now() + Math.min(timeMs, REGISTRY_CALL_TIMEOUT_MS) / 2
    return <T>(
      question: string,
      ask: () => Promise<T>,
      take: (answer: T, ask: () => Promise<T>) => T | Promise<T>,
    ) => {
      // The question names the method, which determines the type.
      const first = open.get(question) as Promise<T> | undefined
      if (first === undefined) {
        const asked = ask()
        const close = () => open.delete(question)
        open.set(question, asked)
        asked.then(close, close)
        return asked
      }
      if (signal.aborted) return ask()
      return new Promise<T>((resolve, reject) => {
        let own: Promise<T> | undefined
        const askOnce = () => (own ??= ask())
        const alone = () => {
          stop()
          askOnce().then(resolve, reject)
        }
        const timer = setTimeout(alone, Math.max(0, patientUntil - now()))
        const forget = onAbort(signal, alone)
        const stop = () => {
          clearTimeout(timer)
          forget()
        }
        const taken = async (answer: T) => {
          stop()
          return take(answer, askOnce)
        }
        first.then((answer) => taken(answer).then(resolve, reject), alone)
      })
    }
  }
}

/** The shortest timeout that a webhook can have, milliseconds. The caches do not know a review's own. */
const SHORTEST_REVIEW_MS = 1000

/** Like `Share`, for a cache of keys, logins or secrets. Without `take`, the answer is the result. */
export type ShareFetch = <T>(
  key: string,
  signal: AbortSignal,
  fetch: () => Promise<T>,
  take?: (answer: T, fetch: () => Promise<T>) => T | Promise<T>,
) => Promise<T>

/** Lets the reviews that miss the same entry of one cache share its fetch, where they may share questions. */
export function shareFetches(sharesQuestions: boolean | undefined): ShareFetch {
  if (!sharesQuestions) return (_, __, fetch) => fetch()
  // Only a timer depends on this clock.
  const shareFor = shareQuestions(() => 0)
  return (key, signal, fetch, take = (answer) => answer) =>
    shareFor({ signal, timeMs: SHORTEST_REVIEW_MS })(key, fetch, take)
}
