import { createMutateApp } from '#functions/apps/mutate.ts'
import { toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

/** `index.handler` of the mutate function. */
export const handler = toLambdaHandler(createMutateApp(deployment, platform))
