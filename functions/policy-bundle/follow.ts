import { logError } from '#functions/adapters/log.ts'
import { INTERNAL_ERROR } from '#functions/middleware/http.ts'
import type { FollowOptions, RefreshableApp } from './refresher.ts'

/**
 * The app for a config with `policyBundle`. Each request is handled, start to finish, with the
 * policies that are current when it arrives.
 */
export function followBundles(options: FollowOptions): RefreshableApp {
  // The refresher is created on first use, because it counts the age of its policies from then, and a
  // provisioned function may start hours before its first request.
  let refresher: RefreshableApp | undefined
  const load = async () => {
    const { createRefresher } = await import('./refresher.ts')
    refresher ??= createRefresher(options)
    return refresher
  }
  return {
    refresh: async () => (await load()).refresh(),
    async fetch(request, bindings) {
      try {
        return await (refresher ?? (await load())).fetch(request, bindings)
      } catch (thrown) {
        logError(options.platform.log, thrown, 'answering')
        return INTERNAL_ERROR
      }
    },
  }
}
