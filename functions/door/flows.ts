import type { Deployment } from '#functions/deployment/deployment.ts'
import type { Phase } from '#shared/admission/response.ts'
import type { Isolate } from '#shared/engine/isolate.ts'
import type { Engine } from '#shared/engine/types.ts'
import type { App, ImageReviews } from './app.ts'
import type { ImageReviewOptions } from './image-review.ts'

/** What makes the flow of each phase an app answers for. One that is not named here is in no bundle of that app. */
export type Flows = { [P in Phase]?: (isolate: Isolate) => Engine[P] } & {
  imageReviews?: (options: ImageReviewOptions) => () => Promise<ImageReviews>
}

/** Makes the app of a deployment, with what it shares with every other one that was made here. */
export type Assemble = (deployment: Deployment, flows: Flows) => App
