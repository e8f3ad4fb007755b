import { createImageReviewApp } from '#functions/apps/image-review.ts'
import { toLambdaHandler } from './handler.ts'
import { deployment, platform } from './platform.ts'

/** `index.handler` of the image review function. */
export const handler = toLambdaHandler(createImageReviewApp(deployment, platform))
