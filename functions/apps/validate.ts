import type { Platform } from '#functions/adapters/ports.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import type { App } from '#functions/door/exchange.ts'
import { createValidate } from '#shared/engine/validate.ts'
import { compose } from './compose.ts'

/**
 * The validate function. It decides on the final object using the facts in the seal, and loads the
 * registry client only when the seal does not cover the object.
 */
export function createValidateApp(deployment: Deployment, platform: Platform): App {
  return compose(deployment, platform, { validate: createValidate })
}
