import { AdmissionError, type CallName } from './errors.ts'
import { getLeadMs, readAhead } from './read-ahead.ts'

/** The abort reason of a finished review: its calls are no longer needed, not timed out. */
export const ANSWERED = 'the review is answered'

export interface Expiring {
  expiration?: Date
}

/** The time as a command counts it: without the wait for a login, which may ask a person. */
export interface CommandClock {
  startTimer(expire: () => void, ms: number): () => void
  abortAfter(ms: number): AbortSignal
  /** Stops the clock during `load`. Callers with the same key share the result until it expires. */
  logIn<T extends Expiring>(key: string, load: () => Promise<T>): Promise<T>
}

/** Absent in the functions and the server, because an API server does not wait for a login. */
export let commandClock: CommandClock | undefined

export function setCommandClock(clock: CommandClock | undefined): void {
  commandClock = clock
}

/** Starts the timer of a timeout, and returns a function that cancels it. */
export function startTimer(expire: () => void, ms: number): () => void {
  if (commandClock) return commandClock.startTimer(expire, ms)
  const timer = setTimeout(expire, ms)
  return () => clearTimeout(timer)
}

/** The error of a call whose answer is no longer needed, or whose review has to make room. */
export function cancelled(call: Omit<CallName, 'code'>, why?: unknown): AdmissionError {
  const makesRoom = why instanceof AdmissionError && why.code === 'TOO_MANY_REVIEWS'
  const detail = makesRoom ? why.message : 'cancelled, because its answer is no longer needed'
  return AdmissionError.about(call, 'DEADLINE_EXCEEDED', detail, {
    host: call.host,
    reason: 'cancelled',
  })
}

/** True if we have ended the signal's calls ourselves, so that no service is to blame. */
export function isCancelled({ reason }: AbortSignal): boolean {
  return reason === ANSWERED || (reason instanceof AdmissionError && reason.reason === 'cancelled')
}

/**
 * The result of `run`. Throws `DEADLINE_EXCEEDED` when the request ends first. When
 * `timeoutMs` passes first, it throws what `timedOut` makes, or else the call's code, which is
 * `DEADLINE_EXCEEDED` for a bare name. Does not rely on `run` to honour its signal: credential
 * providers, for one, take none.
 */
export async function withTimeout<T>(
  outer: AbortSignal,
  timeoutMs: number,
  name: CallName | string,
  run: (signal: AbortSignal) => Promise<T>,
  timedOut?: () => Error,
): Promise<T> {
  const call: CallName = typeof name === 'string' ? { what: name, code: 'DEADLINE_EXCEEDED' } : name
  const ended = () => (isCancelled(outer) ? cancelled(call, outer.reason) : deadlineExceeded(call))
  if (outer.aborted) throw ended()
  const controller = new AbortController()
  let fail: (reason: Error) => void
  const stop = (reason: Error): void => {
    fail(reason)
    controller.abort(reason)
  }
  const cancel = startTimer(() => stop(timedOut?.() ?? noAnswer(call, timeoutMs)), timeoutMs)
  const forget = onAbort(outer, () => stop(ended()))
  try {
    return await new Promise<T>((resolve, reject) => {
      fail = reject
      run(readAhead(controller.signal, getLeadMs(outer))).then(resolve, reject)
    })
  } finally {
    cancel()
    forget()
  }
}

/**
 * Returns a signal that aborts after `ms`, or with one of the others. It is for work that goes on
 * after a call has returned, such as reading a response: otherwise use `withTimeout`.
 */
export function abortAfter(ms: number, ...others: AbortSignal[]): AbortSignal {
  const timeout = commandClock?.abortAfter(ms) ?? AbortSignal.timeout(ms)
  return others.length === 0 ? timeout : AbortSignal.any([...others, timeout])
}

class Listeners extends Set<() => void> {
  readonly callAll = (): void => {
    for (const listener of this) listener()
  }
}

const listeners = new WeakMap<AbortSignal, Listeners>()

/**
 * Calls `listener` when the signal aborts, and returns a function that unsubscribes it. All
 * listeners share one event listener, because Node warns when a signal has more than ten, and a
 * review makes more calls than that at once.
 */
export function onAbort(signal: AbortSignal, listener: () => void): () => void {
  const all = listeners.get(signal) ?? new Listeners()
  listeners.set(signal, all)
  if (all.size === 0) signal.addEventListener('abort', all.callAll)
  all.add(listener)
  return () => {
    all.delete(listener)
    if (all.size === 0) signal.removeEventListener('abort', all.callAll)
  }
}

/**
 * Returns a new signal that aborts with this one, so that the listeners and state that other code
 * attaches to it do not pile up on the original.
 */
export function withOwnListeners(signal: AbortSignal): AbortSignal {
  return AbortSignal.any([signal])
}

function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T> {
  return new Promise((resolve, reject) => {
    const stop = () => reject(signal.reason)
    if (signal.aborted) stop()
    work.then(resolve, reject).finally(onAbort(signal, stop))
  })
}

/** Resolves with the work's result, or with undefined when the time is up. */
export async function atMost<T>(work: Promise<T>, ms: number): Promise<T | undefined> {
  let timer: ReturnType<typeof setTimeout> | undefined
  const late = new Promise<undefined>((resolve) => {
    timer = setTimeout(() => resolve(undefined), ms)
  })
  return Promise.race([work, late]).finally(() => clearTimeout(timer))
}

/** Ends after `ms`. With 0, it lets timers and requests that are due run first. */
export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms))
}

/** Ends after `ms`, or throws the signal's reason when that is aborted first. */
export async function wait(ms: number, signal: AbortSignal): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined
  const over = new Promise<void>((resolve) => {
    timer = setTimeout(resolve, ms)
  })
  try {
    await untilAborted(over, signal)
  } finally {
    clearTimeout(timer)
  }
}

function deadlineExceeded(call: CallName): AdmissionError {
  const detail = 'not answered before the deadline'
  return AdmissionError.about(call, 'DEADLINE_EXCEEDED', detail, {
    host: call.host,
    reason: 'deadline',
  })
}

function noAnswer(call: CallName, timeoutMs: number): AdmissionError {
  const detail = `no answer in ${timeoutMs} ms`
  return AdmissionError.about(call, call.code, detail, { host: call.host, reason: 'timeout' })
}
