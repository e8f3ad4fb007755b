import { createMutateApp } from '#functions/apps/mutate.ts'
import { start } from './start.ts'

/** `index.handler` of the mutate function. */
export const handler = await start(createMutateApp, 'ivpol/mutate')
