import type { MiddlewareHandler } from 'hono'
import { Hono } from 'hono/tiny'
import {
  type ImageReview,
  parseImageReview,
  podRequest,
  toImageReview,
} from '#shared/admission/image-review.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { toImageReviewCluster } from '#shared/deployment/image-review-policies.ts'
import { createImageReview } from '#shared/engine/image-review.ts'
import type { EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { parseJson } from '#shared/json.ts'
import { getSignerSetting } from '#shared/policy/default-deny.ts'
import type { Services } from './app.ts'
import { type AuthenticateVariables, authenticate } from './middleware/authenticate.ts'
import type { Body } from './middleware/body.ts'
import { concurrency } from './middleware/concurrency.ts'
import { deadline } from './middleware/deadline.ts'
import { denyUnchecked, finalizeDecision } from './middleware/decision.ts'
import { formatResponse } from './middleware/explanation.ts'
import { type Env, jsonReply, NOT_FOUND, respond } from './middleware/http.ts'
import { log } from './middleware/log.ts'
import { perCluster, readReviewBody } from './middleware/review.ts'

/**
 * The backend of Kubernetes' ImagePolicyWebhook. Malformed, oversized and late reviews are denied
 * with HTTP 200: on any other status the API server applies `defaultAllow`, which may admit everything.
 */
export function createImageReviewApp(services: Services) {
  const { deployment, hash, instance, maxBodyBytes } = services
  const { contact } = deployment.config
  const decide = createImageReview(instance)
  const clusterPolicies = perCluster((each) =>
    getClusterPolicies(deployment, toImageReviewCluster(each), hash),
  )
  const app = new Hono<Env>()
  app.post(
    '/v1/:cluster/:token/image-review',
    log(services, 'image-review'),
    authenticate(services),
    requireEnabled,
    deadline(services),
    concurrency(services),
    async (c) => {
      const { cluster, deadline, slot } = c.var
      const body = await readReviewBody(c, maxBodyBytes)
      const { granted, exceptions, policySet } = clusterPolicies(cluster)
      const { signal } = deadline
      const call = {
        cluster: cluster.name,
        contact,
        signal,
        memory: slot,
        granted,
        ...getSignerSetting(cluster),
        ...(exceptions && { exceptions }),
      }
      // An ImageReview has no uid, but logs and events need one.
      const uid = crypto.randomUUID()
      let request: AdmissionRequest | undefined
      let decision: EngineDecision
      let error: AdmissionError | undefined
      try {
        const review = parseBody(body)
        request = podRequest(review, uid)
        const refused = slot.refused ?? c.env.refused
        if (refused !== undefined) throw refused
        decision = await deadline.race(decide(review, uid, call))
      } catch (thrown) {
        error = toAdmissionError(thrown, 'handling an ImageReview')
        decision = denyUnchecked(error)
      }
      decision = finalizeDecision(decision, cluster, policySet)
      const text = formatResponse(c.req, toImageReview(decision, contact), decision)
      c.set('outcome', { policySet, request, decision, error })
      return respond(jsonReply(text))
    },
  )
  return app
}

/** A cluster without `imageReview` in the config has no such route. */
const requireEnabled: MiddlewareHandler<Env<AuthenticateVariables>> = async (c, next) => {
  const { name, imageReview } = c.get('cluster')
  if (imageReview !== undefined) return next()
  c.set('refusal', { refusal: 'image-review', cluster: name })
  return respond(NOT_FOUND)
}

/** Throws AdmissionError unless the body is an ImageReview. */
function parseBody(body: Body): ImageReview {
  if (body.status === 'text') return parseImageReview(parseJson(body.text))
  const { error } = body
  if (error.code !== 'REQUEST_TOO_LARGE') throw error
  const message = 'the ImageReview is larger than limits.bodyBytes or this platform allows'
  throw new AdmissionError('REQUEST_TOO_LARGE', message, { cause: error })
}
