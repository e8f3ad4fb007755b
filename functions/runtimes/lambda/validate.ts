import { createValidateApp } from '#functions/validate.ts'
import { start } from './start.ts'

/** `index.handler` of the validate function. It loads the registry client only if a seal falls short. */
export const handler = await start({ validate: createValidateApp })
