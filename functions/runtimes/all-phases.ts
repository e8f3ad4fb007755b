import type { Phases } from '#functions/app.ts'
import { createImageReviewApp } from '#functions/image-review.ts'
import { createMutateApp } from '#functions/mutate.ts'
import { createValidateApp } from '#functions/validate.ts'

/** The apps that the Worker and the Node server mount. A Lambda function mounts one. */
export const ALL_PHASES: Phases = {
  mutate: createMutateApp,
  validate: createValidateApp,
  'image-review': createImageReviewApp,
}
