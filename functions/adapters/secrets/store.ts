import type { SecretsConfig, StoredVariable } from '#shared/deployment/config.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import type { LogPort } from '#shared/ports.ts'
import { getLeadMs } from '#shared/read-ahead.ts'
import { type ShareFetch, shareFetches } from '#shared/sharing.ts'
import { isCancelled, wait } from '#shared/timeout.ts'
import type { AwsPlatform } from '../aws/client.ts'
import { readSource } from './read.ts'
import { describeSource, SecretError, type Source } from './source.ts'
import { parseValue, type VariableUses } from './values.ts'

/**
 * How long a source is left alone after a read, milliseconds. Any requester can cause a refused
 * login, and must not be able to turn each into a call to AWS.
 */
export const MIN_READ_INTERVAL_MS = 5000

/** Timeout of a read that nothing can replace, milliseconds. */
const READ_TIMEOUT_MS = 3000

/** Timeout of a read if the last value can serve, milliseconds. The review still has its work to do. */
const REFRESH_TIMEOUT_MS = 1000

/**
 * If a request's deadline ends a read in fewer milliseconds than this, the source is not counted as
 * failing: the request has spent its time elsewhere.
 */
const MIN_FAILED_READ_MS = 500

/** How often a request looks whether another's read has ended, milliseconds: a read takes a few of these. */
const POLL_MS = 20

type StorePlatform = AwsPlatform & { log: LogPort; now?: () => number; sharesQuestions?: boolean }

interface StoreOptions {
  secrets: SecretsConfig
  uses: VariableUses
  /** The names of variables that only work together, such as a user and its password. */
  groups: readonly (readonly string[])[]
}

/** What is known of a variable. */
interface Known {
  /** Its last good value, and when the read of that began, epoch milliseconds. */
  last?: { value: string; readAt: number } | undefined
  /** Why the latest read gave it no value, if it gave none. */
  error?: AdmissionError
  /**
   * Set if the read was abandoned or made by a ping, so that the error is not logged as a failure.
   */
  isGivenUp?: true
}

/** The variables of a source by their names, as one read has left them. */
type Snapshot = ReadonlyMap<string, Known>

/** The stored variables of one instance. Each source is read when a request first needs it. */
export class SecretStore {
  readonly #sources = new Map<string, CachedSource>()

  constructor(options: StoreOptions, platform: StorePlatform) {
    const { variables } = options.secrets
    const placeOf = ({ service, region, id }: Source) => JSON.stringify([service, region, id])
    for (const variable of variables) {
      if (this.#sources.has(variable.name)) continue
      const together = variables.filter((each) => placeOf(each) === placeOf(variable))
      const cached = new CachedSource(variable, together, options, platform)
      for (const { name } of together) this.#sources.set(name, cached)
    }
  }

  /** Throws `SECRET_UNAVAILABLE`, which names the variable and its source, or `DEADLINE_EXCEEDED`. */
  async read(name: string, signal: AbortSignal, wasRefused = false): Promise<string> {
    const cached = this.#sources.get(name)
    if (cached === undefined) throw new TypeError(`variable ${name} is not in secrets.variables`)
    return cached.get(name, signal, wasRefused)
  }
}

/**
 * The last good values of one source. Only a server's requests share a read, because on Workers it
 * ends with the request that began it.
 */
class CachedSource {
  readonly #source: Source
  readonly #variables: readonly StoredVariable[]
  readonly #options: StoreOptions
  readonly #platform: StorePlatform
  readonly #now: () => number
  readonly #share: ShareFetch
  /** Keyed by the request's signal, so that its variables share one read. */
  readonly #inFlight = new WeakMap<AbortSignal, Promise<Snapshot>>()
  /** What a request was just given. Variables that it reads together come from one version. */
  readonly #given = new WeakMap<AbortSignal, Snapshot>()
  /** The failures of the latest read that have been logged. */
  readonly #logged = new Set<string>()
  #snapshot: Snapshot = new Map()
  /** The latest version that was read. This time and those below are epoch milliseconds. */
  #version: { text: string; readAt: number } | undefined
  /** When the latest read began. */
  #askedAt = Number.NEGATIVE_INFINITY
  /** When the latest read began that its request did not give up. */
  #finishedAt = Number.NEGATIVE_INFINITY
  /** When the read that is under way times out. */
  #readingUntil = Number.NEGATIVE_INFINITY

  constructor(
    source: Source,
    variables: readonly StoredVariable[],
    options: StoreOptions,
    platform: StorePlatform,
  ) {
    this.#source = source
    this.#variables = variables
    this.#options = options
    this.#platform = platform
    this.#now = platform.now ?? Date.now
    this.#share = shareFetches(platform.sharesQuestions)
  }

  async get(name: string, signal: AbortSignal, wasRefused: boolean): Promise<string> {
    const snapshot = await (this.#inFlight.get(signal) ?? this.#find(name, signal, wasRefused))
    const known = snapshot.get(name) ?? {}
    const { error, last } = known
    if (error === undefined && last !== undefined) return last.value
    const usable = this.#getUsable(known)
    // A ping gets the error instead of the last usable value. It logs the failure itself, in a line
    // that no alarm counts.
    if (getLeadMs(signal) === 0) {
      if (error !== undefined && !known.isGivenUp) this.#logFailure(error, usable)
      if (usable !== undefined) return usable.value
    }
    if (!(error instanceof SecretError)) throw error
    const message = `variable ${name} cannot be read from ${describeSource(this.#source)}: ${error.message}`
    throw new SecretError(error.failure, message)
  }

  #find(name: string, signal: AbortSignal, wasRefused: boolean): Snapshot | Promise<Snapshot> {
    const given = this.#given.get(signal)
    if (!wasRefused && given !== undefined && given.get(name)?.error === undefined) return given
    if (!wasRefused && !this.#isDue(name, getLeadMs(signal))) {
      this.#given.set(signal, this.#snapshot)
      queueMicrotask(() => this.#given.delete(signal))
      return this.#snapshot
    }
    const reading = wasRefused ? this.#readAfterRefusal(name, signal) : this.#readOnce(name, signal)
    const read = reading.finally(() => this.#inFlight.delete(signal))
    this.#inFlight.set(signal, read)
    return read
  }

  #isDue(name: string, leadMs = 0): boolean {
    const now = this.#now()
    const known = this.#snapshot.get(name) ?? {}
    const { error } = known
    const usable = this.#getUsable(known)
    const wasJustAsked = now - this.#askedAt < MIN_READ_INTERVAL_MS
    if (usable === undefined)
      return !(wasJustAsked && error instanceof SecretError && error.failure !== 'outage')
    if (error !== undefined) return !wasJustAsked
    // While another request reads, a value that has only just become due still serves. An older
    // one does not: rotating a sealing secret relies on every instance having the new value by then.
    const graceMs = wasJustAsked ? MIN_READ_INTERVAL_MS : -leadMs
    return now - usable.readAt >= this.#options.secrets.refreshSeconds * 1000 + graceMs
  }

  /** Another request's read counts only by what it has left in the cache, so never if it was given up. */
  #readOnce(name: string, signal: AbortSignal): Promise<Snapshot> {
    return this.#share(
      'read',
      signal,
      () => this.#read(name, signal),
      (_, read) => (this.#isDue(name) ? read() : this.#snapshot),
    )
  }

  /** A rotation refuses many requests at once. One of them reads, and the others take its result. */
  async #readAfterRefusal(name: string, signal: AbortSignal): Promise<Snapshot> {
    while (this.#now() < this.#readingUntil) {
      await wait(POLL_MS, signal).catch(() => {
        const message = `${describeSource(this.#source)}: not answered before the deadline`
        throw new AdmissionError('DEADLINE_EXCEEDED', message)
      })
    }
    const wasJustRead = this.#now() - this.#finishedAt < MIN_READ_INTERVAL_MS
    return wasJustRead && !this.#isDue(name) ? this.#snapshot : this.#read(name, signal)
  }

  async #read(name: string, signal: AbortSignal): Promise<Snapshot> {
    const readAt = this.#now()
    const canWait = this.#getUsable(this.#snapshot.get(name)) === undefined
    const timeoutMs = canWait ? READ_TIMEOUT_MS : REFRESH_TIMEOUT_MS
    this.#askedAt = readAt
    this.#readingUntil = readAt + timeoutMs
    try {
      const options = { signal, timeoutMs, canWait }
      this.#keep(await readSource(this.#source, this.#platform, options), readAt)
    } catch (thrown) {
      const error = toAdmissionError(thrown, `reading ${describeSource(this.#source)}`)
      const failed = (each: StoredVariable) => ({
        last: this.#snapshot.get(each.name)?.last,
        error,
      })
      const wasLate = signal.aborted && this.#now() - readAt < MIN_FAILED_READ_MS
      // This failure is not cached, so the next request reads the source again.
      if (wasLate || isCancelled(signal) || getLeadMs(signal) > 0)
        return new Map(
          this.#variables.map((each) => [each.name, { ...failed(each), isGivenUp: true }]),
        )
      this.#update(failed)
    } finally {
      if (this.#askedAt === readAt) this.#readingUntil = Number.NEGATIVE_INFINITY
    }
    if (!signal.aborted) this.#finishedAt = Math.max(this.#finishedAt, readAt)
    return this.#snapshot
  }

  /** Takes the good values of a version. A faulty one holds back only the variables of its group. */
  #keep(text: string, readAt: number): void {
    const before = this.#version
    // Concurrent reads can end in any order.
    if (before !== undefined && before.readAt > readAt) return
    this.#version = { text, readAt }
    if (before !== undefined && before.text !== text) {
      const source = describeSource(this.#source)
      this.#platform.log({ level: 'info', event: 'secret-changed', source })
    }
    const { uses, groups } = this.#options
    const found = new Map(this.#variables.map((each) => [each.name, parseValue(text, each, uses)]))
    const hasValue = (name: string) => this.#getUsable(this.#snapshot.get(name)) !== undefined
    this.#update(({ name }) => {
      const partners = groups.filter((group) => group.includes(name)).flat()
      const names = [name, ...(hasValue(name) ? partners.filter(hasValue) : [])]
      const error = names.map((each) => found.get(each)).find((each) => each instanceof SecretError)
      if (error !== undefined) return { last: this.#snapshot.get(name)?.last, error }
      return { last: { value: String(found.get(name)), readAt } }
    })
  }

  #update(toKnown: (variable: StoredVariable) => Known): void {
    this.#snapshot = new Map(this.#variables.map((each) => [each.name, toKnown(each)]))
    this.#logged.clear()
  }

  #getUsable({ last }: Known = {}): Known['last'] {
    return last && this.#getRemainingMs(last) > 0 ? last : undefined
  }

  #getRemainingMs({ readAt }: { readAt: number }): number {
    return readAt + this.#options.secrets.maxAgeSeconds * 1000 - this.#now()
  }

  /** Logs a failure once, and only if it concerns a variable that this instance needs. */
  #logFailure(error: AdmissionError, usable: Known['last']): void {
    if (this.#logged.has(error.message)) return
    this.#logged.add(error.message)
    const { log } = this.#platform
    const about = { source: describeSource(this.#source), reason: error.message }
    const usableSeconds = usable && Math.floor(this.#getRemainingMs(usable) / 1000)
    if (usableSeconds === undefined) log({ level: 'error', event: 'secret-unavailable', ...about })
    else log({ level: 'warn', event: 'secret-stale', ...about, usableSeconds })
  }
}
