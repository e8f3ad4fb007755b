import { readdir } from 'node:fs/promises'
import type { FetchPort } from '#shared/ports.ts'
import { type AddressOptions, createAddressPolicy } from '#shared/registry/address.ts'
import { layoutOf } from './layouts.ts'

/** The registries that a folder of OCI layouts stands in for, as `host` or `host:port`. */
export async function recordedHosts(folder: string): Promise<string[]> {
  const names = await readdir(folder).catch(() => [])
  return names.map((name) => name.replace(/^(\[[^_]*)_|_(?=\d+$)/, '$1:')).filter(isHost)
}

function isHost(name: string): boolean {
  try {
    createAddressPolicy({ allowedHosts: [name] })
    return true
  } catch {
    return false
  }
}

/**
 * Recorded hosts are allowed only so that their layouts can be read. Requests without a layout are
 * checked against the hosts that the user allowed.
 */
export function keptToLayouts(
  fetch: FetchPort,
  { folder, hosts }: { folder: string; hosts: readonly string[] },
  named: AddressOptions,
): FetchPort {
  const addresses = createAddressPolicy(named)
  const recorded = new Set(hosts.map((host) => new URL(`https://${host}`).host))
  return async (address, init) => {
    const url = new URL(address)
    if (recorded.has(url.host) && layoutOf(folder, url) === undefined) addresses.check(url)
    return fetch(address, init)
  }
}
