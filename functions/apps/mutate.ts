import type { Deployment } from '#functions/deployment/deployment.ts'
import type { App } from '#functions/door/app.ts'
import { createLive } from '#functions/platform/live.ts'
import type { Platform } from '#functions/platform/ports.ts'
import { createMutate } from '#shared/engine/mutate.ts'
import { compose } from './compose.ts'

/**
 * The mutate function: door → engine → answer. It always allows; what it gives back pins digests and carries sealed
 * outcomes. Nearly every call talks to a registry, so that part is loaded with it.
 */
export function createMutateApp(deployment: Deployment, platform: Platform): App {
  return compose(deployment, platform, { mutate: createMutate }, async () => ({ createLive }))
}
