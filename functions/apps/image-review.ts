import { createLive } from '#functions/adapters/live.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { Deployment } from '#functions/deployment/deployment.ts'
import type { App } from '#functions/door/exchange.ts'
import { createImageReviews } from '#functions/door/image-review.ts'
import { compose } from './compose.ts'

/**
 * The image review function, called by Kubernetes' ImagePolicyWebhook. Image reviews carry no seal,
 * so nearly every call reaches a registry and the registry client is loaded eagerly.
 */
export function createImageReviewApp(deployment: Deployment, platform: Platform): App {
  const imageReviews = (options: Parameters<typeof createImageReviews>[0]) => {
    const reviews = createImageReviews(options)
    return async () => reviews
  }
  return compose(deployment, platform, { imageReviews }, async () => ({ createLive }))
}
