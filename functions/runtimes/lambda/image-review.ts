import { openLive } from '#functions/adapters/live.ts'
import { createImageReviewApp } from '#functions/image-review.ts'
import { start } from './start.ts'

/** `index.handler` of the image review function. Nearly every call needs the registry client. */
export const handler = await start({ 'image-review': createImageReviewApp }, async () => ({
  openLive,
}))
