import { createValidateApp } from '#functions/apps/validate.ts'
import { toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

/** `index.handler` of the validate function. */
export const handler = toLambdaHandler(createValidateApp(deployment, platform))
