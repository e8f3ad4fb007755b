import { Cache } from '../cache.ts'
import { AdmissionError } from '../errors.ts'
import { SILENCE_MS, SILENT_AFTER_MS } from '../limits.ts'

/** Whose request a session is for, and the hosts that an earlier webhook of that request waited for in vain. */
export interface Asker {
  cluster: string
  silent: readonly string[]
}

/** What one request knows of hosts that say nothing. */
export interface Silence {
  /** Those that it waited for in vain, or was told not to wait for. */
  readonly hosts: ReadonlySet<string>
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
  const silent = new Cache<true>()
  /** The number of each host's last answer: one slow manifest among quick ones is no outage. */
  const lastAnswers = new Cache<number>()
  let answers = 0
  return ({ cluster, silent: told }) => {
    const hosts = new Set(told)
    return {
      hosts,
      heard(host) {
        lastAnswers.set(host, ++answers, Number.POSITIVE_INFINITY)
        silent.delete(`${cluster} ${host}`)
      },
      async guard(host, what, run) {
        const [key, since, before] = [`${cluster} ${host}`, now(), answers]
        if (silent.get(key, since)) hosts.add(host)
        if (hosts.has(host)) {
          throw new AdmissionError('REGISTRY_UNREACHABLE', `${what}: no answer a moment ago`)
        }
        try {
          return await run()
        } catch (thrown) {
          const isHeard = (lastAnswers.get(host, since) ?? 0) > before
          if (!isHeard && now() - since >= SILENT_AFTER_MS) {
            silent.set(key, true, now() + SILENCE_MS)
            hosts.add(host)
          }
          throw thrown
        }
      },
    }
  }
}
