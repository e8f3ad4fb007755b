import { logError } from '#functions/adapters/log.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp, type LiveLoader, type Phases } from '#functions/app.ts'
import { renewOnRequests } from '#functions/vault-renewal.ts'
import { warmUp } from '../warm-up.ts'
import { type LambdaHandler, toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

/**
 * Returns a function's handler after warming it up. Lambda gives more CPU during initialization,
 * and initializes provisioned instances before any request arrives.
 */
export async function start(phases: Phases, live?: LiveLoader): Promise<LambdaHandler> {
  const shared = withSecrets(deployment.config, platform)
  const app = createApp(deployment, shared, phases, live)
  try {
    await warmUp(deployment, platform, phases)
  } catch (thrown) {
    // The function starts in any case, so that it can deny.
    logError(platform.log, thrown, 'starting')
  }
  return toLambdaHandler(renewOnRequests(app, deployment.config, shared))
}
