import { createImageReviewApp } from '#functions/apps/image-review.ts'
import { start } from './start.ts'

/** `index.handler` of the image review function. */
export const handler = await start(createImageReviewApp)
