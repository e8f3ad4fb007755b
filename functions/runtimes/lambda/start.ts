import type { Platform } from '#functions/adapters/ports.ts'
import { rehearse } from '#functions/apps/rehearsal.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import type { App } from '#functions/door/exchange.ts'
import { logFault } from '#functions/door/fault.ts'
import { type LambdaHandler, toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

/**
 * The handler of a function, once its first review's code is loaded and compiled. Lambda gives a starting
 * function more CPU than a running one, and starts provisioned ones before anybody waits.
 */
export async function start(
  create: (deployment: Deployment, platform: Platform) => App,
  route?: 'ivpol/mutate' | 'ivpol/validate',
): Promise<LambdaHandler> {
  const app = create(deployment, platform)
  try {
    await app.loadAhead?.()
    if (route !== undefined) await rehearse(create, route, deployment, platform)
  } catch (thrown) {
    // The function starts in any case, so that it can deny.
    logFault(platform.log, thrown, 'starting')
  }
  return toLambdaHandler(app)
}
