import { expect } from 'vitest'
import { NewestBundle, PrimaryBundles } from '#cli/commands/serve/bundles.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { instance } from './refresher-setup.ts'

export const UNAVAILABLE = expect.stringContaining('the policies are not available')

/** Returns what starts a worker. */
export function server(bundle: object = {}) {
  const primary = new NewestBundle()
  return async (changes: Partial<Platform> = {}) => {
    const serverBundles: PrimaryBundles = new PrimaryBundles((question) =>
      serverBundles.receive(primary.answer(serverBundles, question)),
    )
    return instance({ refreshSeconds: 10, ...bundle }, { serverBundles, ...changes })
  }
}
export const storeIsDown = { fetch: async () => new Response(null, { status: 503 }) }
