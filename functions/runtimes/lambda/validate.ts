import { createValidateApp } from '#functions/validate.ts'
import { start } from './start.ts'

/**
 * `index.handler` of validate. It loads the registry client only for images that no seal covers.
 */
export const handler = await start({ validate: createValidateApp })
