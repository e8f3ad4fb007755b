import { Cache } from '../cache.ts'
import { MAX_SILENT_HOSTS, SILENCE_MS } from '../limits.ts'

/**
 * Hosts that let somebody wait and said nothing. For a few seconds nobody waits for them again: the next webhook of the same request, its second
 * round and the validate phase would only find the same, and have no time left to say so. All that follows is that something cannot be told.
 */
export class SilentHosts {
  readonly #hosts = new Cache<true>(MAX_SILENT_HOSTS)

  /** `since` is when it was found out, epoch milliseconds. */
  note(host: string, since: number): void {
    this.#hosts.set(host, true, since + SILENCE_MS)
  }

  has(host: string, now: number): boolean {
    return this.#hosts.get(host, now) === true
  }
}
