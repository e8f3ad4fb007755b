import { Hono } from 'hono/tiny'
import { errorDecision } from '#shared/admission/response.ts'
import { createValidate } from '#shared/engine/validate.ts'
import type { Services } from './app.ts'
import { authenticate } from './middleware/authenticate.ts'
import { check } from './middleware/check.ts'
import { concurrency } from './middleware/concurrency.ts'
import { deadline } from './middleware/deadline.ts'
import {
  denyUnchecked,
  evaluate,
  reportStaleWebhook,
  respondWithReview,
} from './middleware/decision.ts'
import type { Env } from './middleware/http.ts'
import { log } from './middleware/log.ts'
import { review } from './middleware/review.ts'

/** The validating webhook. It allows or denies the final object, using the facts in its seal. */
export function createValidateApp(
  services: Services,
  validate = createValidate(services.instance),
) {
  const app = new Hono<Env>()
  app.post(
    '/v1/:cluster/:token/:scope{ivpol|nivpol|vpol|nvpol}/validate/*',
    log(services, 'validate'),
    authenticate(services),
    deadline(services, 'validateSeconds'),
    concurrency(services),
    review(services, 'validate', errorDecision),
    check(services, createValidate),
    async (c) => {
      // No mutate can pin the dry-run Pod, whose registry does not exist.
      c.get('call').followsMutate = c.get('answerDryRun') === undefined
      const { decision, error } = await evaluate(c, validate, denyUnchecked)
      return respondWithReview(c, await reportStaleWebhook(c, decision), error)
    },
  )
  return app
}
