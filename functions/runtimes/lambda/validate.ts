import { createValidateApp } from '#functions/apps/validate.ts'
import { start } from './start.ts'

/** `index.handler` of the validate function. */
export const handler = await start(createValidateApp, 'ivpol/validate')
