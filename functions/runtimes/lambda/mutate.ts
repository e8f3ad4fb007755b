import { openLive } from '#functions/adapters/live.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { start } from './start.ts'

/** `index.handler` of the mutate function. Nearly every call needs the registry client. */
export const handler = await start({ mutate: createMutateApp }, async () => ({ openLive }))
