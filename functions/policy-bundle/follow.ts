import { Hono } from 'hono/tiny'
import { type App, loggedFault } from '#functions/door/app.ts'
import type { FollowOptions, Keeper } from './keeper.ts'

/**
 * The app for a config with `policyBundle`. Each request is handled, start to finish, with the
 * policies that are current when it arrives. The keeper is loaded on the first request.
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
