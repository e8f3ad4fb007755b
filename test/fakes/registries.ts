import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import type { FetchPort } from '#shared/ports.ts'

/** In-process registries that stand in for any host name, such as `ghcr.io`. */
export interface Registries {
  /** The registry of a host, started when it is first asked for. */
  at(host: string): Promise<LocalRegistry>
  /** Routes requests to these registries by host name. Any other host is unreachable. */
  fetch: FetchPort
  close(): Promise<void>
}

/** Registries whose API host differs from their name in references. */
const API_HOSTS: Readonly<Record<string, string>> = {
  'docker.io': 'registry-1.docker.io',
  'index.docker.io': 'registry-1.docker.io',
}

export function createRegistries(): Registries {
  const started = new Map<string, LocalRegistry>()
  return {
    async at(name) {
      const host = API_HOSTS[name] ?? name
      const known = started.get(host) ?? (await startRegistry())
      started.set(host, known)
      return known
    },
    async fetch(address, init) {
      const url = new URL(address)
      const registry = started.get(url.host)
      if (registry === undefined) throw new TypeError(`nobody is ${url.host} here`)
      return fetch(`${registry.url}${url.pathname}${url.search}`, init)
    },
    async close() {
      await Promise.all([...started.values()].map((registry) => registry.close()))
      // Test files of one process share their modules, and the next one may use these again.
      started.clear()
    },
  }
}
