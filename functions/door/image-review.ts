import type { ClusterConfig } from '#functions/deployment/config.ts'
import { type Deployment, policiesOf } from '#functions/deployment/deployment.ts'
import { reviewedCluster } from '#functions/deployment/image-review-policies.ts'
import {
  type ImageReview,
  parseImageReview,
  podRequest,
  toImageReview,
} from '#shared/admission/image-review.ts'
import type { AdmissionRequest } from '#shared/admission/types.ts'
import { createImageReview, type DecideImageReview } from '#shared/engine/image-review.ts'
import type { Isolate } from '#shared/engine/isolate.ts'
import type { EngineDecision } from '#shared/engine/types.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { type JsonValue, parseJson, stringifyJson } from '#shared/json.ts'
import type { HashPort } from '#shared/ports.ts'
import type { ImageReviews } from './app.ts'
import type { Body } from './body.ts'
import {
  type Call,
  finalDecision,
  type ReviewAnswer,
  refusal,
  throwDeadlineExceeded,
} from './review.ts'

export interface ImageReviewOptions {
  deployment: Deployment
  isolate: Isolate
  hash: HashPort
}

/** Answers the ImageReviews of a deployment. */
export function createImageReviews({
  deployment,
  isolate,
  hash,
}: ImageReviewOptions): ImageReviews {
  const decide = createImageReview(isolate)
  const known = new Map<ClusterConfig, ReturnType<ImageReviews['policiesOf']>>()
  return {
    policiesOf: (cluster) => {
      const found = known.get(cluster) ?? grantedTo(cluster, deployment, hash)
      known.set(cluster, found)
      return found
    },
    answer: (call) => answerImageReview(decide, call),
  }
}

/** Omits `names`, because image review URLs do not list policies. */
function grantedTo(cluster: ClusterConfig, deployment: Deployment, hash: HashPort) {
  const { names: _, ...granted } = policiesOf(deployment, reviewedCluster(cluster), hash)
  return granted
}

/**
 * Answers one ImageReview, always with HTTP 200: on any other status the API server applies
 * `defaultAllow`, which may admit every image. Malformed, oversized and timed-out reviews are
 * therefore denials. Never throws.
 */
async function answerImageReview(decide: DecideImageReview, call: Call): Promise<ReviewAnswer> {
  // An ImageReview has no uid, so generate one for logs and events.
  const uid = crypto.randomUUID()
  const { request, reached, error } = await evaluate(decide, call, uid)
  const decision = finalDecision(reached, { policySet: call.policySet, mode: call.mode })
  // An ImageReview is JSON by construction; interfaces just have no index signature.
  const text = stringifyJson(toImageReview(decision) as unknown as JsonValue)
  return { httpStatus: 200, text, decision, ...(request && { request }), ...(error && { error }) }
}

interface Evaluation {
  /** The synthetic Pod request, if the review could be parsed. */
  request?: AdmissionRequest
  reached: EngineDecision
  error?: AdmissionError
}

async function evaluate(
  decide: DecideImageReview,
  { cluster, granted, exceptions, body, deadline, refused }: Call,
  uid: string,
): Promise<Evaluation> {
  let request: AdmissionRequest | undefined
  try {
    const review = readReview(body)
    request = podRequest(review, uid)
    if (refused !== undefined) throw refused
    const { signal } = deadline
    const engineCall = {
      cluster,
      signal,
      ...(granted && { granted }),
      ...(exceptions && { exceptions }),
    }
    return {
      request,
      reached: await deadline.race(decide(review, uid, engineCall), throwDeadlineExceeded),
    }
  } catch (thrown) {
    const error = toAdmissionError(thrown, 'answering an ImageReview')
    return { ...(request && { request }), reached: refusal(error), error }
  }
}

/** Throws AdmissionError unless the body is an ImageReview. */
function readReview(body: Body): ImageReview {
  if (body.status === 'text') return parseImageReview(parseJson(body.text))
  const { error } = body
  if (error.code !== 'REQUEST_TOO_LARGE') throw error
  const message = 'the ImageReview is larger than limits.bodyBytes or this platform allows'
  throw new AdmissionError('REQUEST_TOO_LARGE', message, { cause: error })
}
