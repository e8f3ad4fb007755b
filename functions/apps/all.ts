import type { ImageReviews } from '#functions/door/app.ts'
import type { Flows } from '#functions/door/flows.ts'
import { createMutate } from '#shared/engine/mutate.ts'
import { createValidate } from '#shared/engine/validate.ts'

/** Both phases and image reviews in one app. The image review code is loaded on first use. */
export const ALL_FLOWS: Flows = {
  mutate: createMutate,
  validate: createValidate,
  imageReviews: (options) => {
    let reviews: ImageReviews | undefined
    return async () => {
      const { createImageReviews } = await import('#functions/door/image-review.ts')
      reviews ??= createImageReviews(options)
      return reviews
    }
  },
}
