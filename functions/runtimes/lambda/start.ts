import { logError } from '#functions/adapters/log.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import { createApp, type LiveLoader, type Phases } from '#functions/app.ts'
import { renewOnRequests } from '#functions/vault-renewal.ts'
import type { JsonObject } from '#shared/json.ts'
import { preload } from '../preload.ts'
import { LambdaFreezer } from './freezer.ts'
import { type HttpEvent, type InvocationContext, toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

type Handler = (event: HttpEvent | JsonObject, context: InvocationContext) => Promise<object>

/**
 * Returns a function's handler after loading the code that it will need. Only a provisioned
 * instance also warms that code up. On any other a request is already waiting, and the warm-up
 * would take longer than it saves.
 */
export async function start(phases: Phases, live?: LiveLoader): Promise<Handler> {
  const freezer = new LambdaFreezer(Date.now)
  const shared = withSecrets(deployment.config, { ...platform, freezer })
  const app = createApp(deployment, shared, phases, live)
  const renewing = renewOnRequests(app, deployment.config, shared)
  const handleHttp = toLambdaHandler(freezer.resumeOnRequests(renewing))
  const instance = { app, renewing, deployment, platform: shared, phases, freezer }
  try {
    if (platform.env.AWS_LAMBDA_INITIALIZATION_TYPE === 'provisioned-concurrency') {
      const { prepareProvisioned } = await import('./provisioned/prepare.ts')
      await freezer.invoke(() => prepareProvisioned(instance))
    } else await preload(deployment, platform, phases)
  } catch (thrown) {
    // The function starts in any case, so that it can deny.
    logError(platform.log, thrown, 'starting')
  }
  return (event, context) =>
    freezer.invoke(async () =>
      isDirect(event)
        ? (await import('./direct.ts')).answerDirectly(instance, event, context)
        : handleHttp(event, context),
    )
}

/**
 * True for a direct invocation by `deploy`. Events from a Function URL or API Gateway always have
 * `requestContext`, so only a caller whom IAM allows to invoke the function can send one without
 * it.
 */
function isDirect(event: HttpEvent | JsonObject): event is JsonObject {
  return Object.hasOwn(Object(event), 'countersign') && !('requestContext' in event)
}
