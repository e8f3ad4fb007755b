import { Cache } from '../cache.ts'
import { AdmissionError } from '../errors.ts'
import { REGISTRY_CALL_TIMEOUT_MS, SILENCE_MS, SILENT_AFTER_MS } from '../limits.ts'

/** A host, and the milliseconds that somebody waited for it in vain. */
export type SilentHost = readonly [host: string, waitedMs: number]

/** Whose request a session is for, and the hosts that an earlier webhook of that request waited for in vain. */
export interface Asker {
  cluster: string
  silent: readonly SilentHost[]
  /** The time that the request has, milliseconds. */
  timeMs: number | undefined
}

/** What one request knows of hosts that say nothing. */
export interface Silence {
  /** Those that it waited for in vain, or was told not to wait for. */
  readonly hosts: ReadonlyMap<string, number>
  /** The host has answered a call, whatever it said. */
  heard(host: string): void
  /** Runs a call unless its host is silent, and notes when it turns out to be. Throws `REGISTRY_UNREACHABLE` in its place. */
  guard<T>(host: string, what: string, run: () => Promise<T>): Promise<T>
}

/**
 * Remembers hosts that let somebody wait and answered nobody meanwhile. For a few seconds the same cluster does not wait for them again: its next
 * webhook would find the same, and have no time left to say so. Only a wait starts those seconds, so that steady requests cannot prolong them.
 */
export function rememberSilence(now: () => number): (asker: Asker) => Silence {
  const silent = new Cache<number>()
  /** The number of each host's last answer: one slow manifest among quick ones is no outage. */
  const lastAnswers = new Cache<number>()
  let answers = 0
  return ({ cluster, silent: told, timeMs = REGISTRY_CALL_TIMEOUT_MS }) => {
    // Whoever can wait much longer tries for itself: a webhook with a short timeout must not make a slow registry a dead one for all.
    const enoughMs = Math.min(timeMs, REGISTRY_CALL_TIMEOUT_MS) - SILENT_AFTER_MS
    const hosts = new Map(told.filter(([, waitedMs]) => waitedMs >= enoughMs))
    return {
      hosts,
      heard(host) {
        lastAnswers.set(host, ++answers, Number.POSITIVE_INFINITY)
        silent.delete(`${cluster} ${host}`)
      },
      async guard(host, what, run) {
        const [key, since, before] = [`${cluster} ${host}`, now(), answers]
        const knownMs = silent.get(key, since)
        if (knownMs !== undefined && knownMs >= enoughMs) hosts.set(host, knownMs)
        if (hosts.has(host)) {
          throw new AdmissionError('REGISTRY_UNREACHABLE', `${what}: no answer a moment ago`)
        }
        try {
          return await run()
        } catch (thrown) {
          const isHeard = (lastAnswers.get(host, since) ?? 0) > before
          const waitedMs = Math.floor(now() - since)
          if (!isHeard && waitedMs >= SILENT_AFTER_MS) {
            silent.set(key, waitedMs, now() + SILENCE_MS)
            hosts.set(host, waitedMs)
          }
          throw thrown
        }
      },
    }
  }
}
