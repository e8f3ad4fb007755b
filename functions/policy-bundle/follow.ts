import { Hono } from 'hono/tiny'
import { type App, loggedFault } from '#functions/door/app.ts'
import type { FollowOptions, Keeper } from './keeper.ts'

/**
 * The app of a deployment whose config has a `policyBundle`: every request is answered by the app of the policies that count when it comes,
 * and by that one to its end. What fetches bundles is loaded with the first request.
 */
export function followBundles(options: FollowOptions): App {
  const front: App = new Hono()
  let keeper: Keeper | undefined
  front.all('*', async (c) => {
    const { createKeeper } = await import('./keeper.ts')
    keeper ??= createKeeper(options)
    return keeper.answer(c.req.raw, c.env)
  })
  front.onError(loggedFault(options.platform.log))
  return front
}
