import { logError } from '#functions/adapters/log.ts'
import { createApp, type LiveLoader, type Phases } from '#functions/app.ts'
import { warmUp } from '../warm-up.ts'
import { type LambdaHandler, toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

/**
 * Returns a function's handler once its first review's code is loaded and compiled. Lambda gives a
 * starting function more CPU than a running one, and starts provisioned ones before anybody waits.
 */
export async function start(phases: Phases, live?: LiveLoader): Promise<LambdaHandler> {
  const app = createApp(deployment, platform, phases, live)
  try {
    await warmUp(deployment, platform, phases)
  } catch (thrown) {
    // The function starts in any case, so that it can deny.
    logError(platform.log, thrown, 'starting')
  }
  return toLambdaHandler(app)
}
