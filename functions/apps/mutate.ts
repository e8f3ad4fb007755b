import { createLive } from '#functions/adapters/live.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import type { App } from '#functions/door/exchange.ts'
import { createMutate } from '#shared/engine/mutate.ts'
import { compose } from './compose.ts'

/**
 * The mutate function. It always allows, with a patch that pins digests and adds sealed outcomes.
 * Nearly every call reaches a registry, so the registry client is loaded eagerly.
 */
export function createMutateApp(deployment: Deployment, platform: Platform): App {
  return compose(deployment, platform, { mutate: createMutate }, async () => ({ createLive }))
}
