import { askForExplanation, readExplanation } from '#cli/common/explanation.ts'
import { newToken } from '#cli/common/logins/token.ts'
import { type Diagnosis, fail } from '#cli/common/webhooks/diagnosis.ts'
import { toAdmissionError } from '#shared/errors.ts'
import { getOwn, isJsonObject, type JsonObject, parseJson } from '#shared/json.ts'
import { AUDIT_MODE } from '#shared/policy/decide.ts'
import { buildRouteUrl } from './endpoints.ts'
import { diagnoseFindings } from './findings.ts'
import { createImageReviewBody } from './pods.ts'
import { excerpt, failAsTooOld, failForStatus, type Probe } from './probe.ts'
import { listProblems } from './problems.ts'
import { diagnosePolicySet } from './reviews.ts'
import type { ProbeTarget } from './types.ts'

const CHECK = 'image-review'
/** The query that the API server's client appends: its per-request timeout. */
const TIMEOUT_QUERY = '?timeout=30s'

/**
 * Checks that image reviews get 404 with a wrong token, and with the cluster's token a response
 * that ImagePolicyWebhook accepts. Rejects on connection failure.
 */
export async function checkImageReview(
  probe: Probe,
  image: string | undefined,
): Promise<Diagnosis[]> {
  const { caller, target } = probe
  const body = createImageReviewBody(image)
  const ask = (token: string) =>
    caller.post(askForExplanation(buildRouteUrl({ ...target, token }, CHECK) + TIMEOUT_QUERY), body)
  const wrong = await ask(newToken())
  if (wrong.status !== 404) {
    const fix = 'the endpoint is not Countersign: check the routes of the gateway or load balancer'
    return [
      failForStatus(
        CHECK,
        wrong.status,
        `a wrong token gets HTTP ${wrong.status} instead of 404`,
        fix,
      ),
    ]
  }
  const { status, text } = await ask(target.token)
  if (status === 404) {
    const fix =
      'deploy the function for image reviews that `countersign build` writes, and route POST /v1/{cluster}/{token}/image-review to it'
    return [fail(CHECK, 'HTTP 404', fix)]
  }
  const fix =
    'the API server treats this as a failed call and admits no Pod: check the function log'
  if (status < 200 || status > 299) return [failForStatus(CHECK, status, `HTTP ${status}`, fix)]
  const read = readStatus(text)
  if (typeof read === 'string') return [fail(CHECK, read, fix)]
  const reviewed = { ...target, policySet: target.reviewedPolicySet }
  const policies = diagnosePolicySet(`policies of ${CHECK}`, getAnnotations(read), reviewed)
  return [diagnoseVerdict(read, text, target), policies]
}

/** The `status` of an ImageReview response, or the reason the response is invalid. */
function readStatus(text: string): JsonObject | string {
  try {
    const answer = parseJson(text)
    if (!isJsonObject(answer)) return 'the response is not a JSON object'
    const [kind, version] = [getOwn(answer, 'kind'), getOwn(answer, 'apiVersion')]
    if (kind !== 'ImageReview' || version !== 'imagepolicy.k8s.io/v1alpha1') {
      return 'the response is not an ImageReview of imagepolicy.k8s.io/v1alpha1'
    }
    const status = getOwn(answer, 'status')
    const isVerdict = isJsonObject(status) && typeof getOwn(status, 'allowed') === 'boolean'
    return isVerdict ? status : 'the response has no status.allowed, which means denied'
  } catch (thrown) {
    return `the response is not valid JSON: ${toAdmissionError(thrown, 'reading').message}`
  }
}

function diagnoseVerdict(status: JsonObject, body: string, target: ProbeTarget): Diagnosis {
  const reason = getOwn(status, 'reason')
  const found =
    getOwn(status, 'allowed') === true
      ? 'allowed'
      : `denied: ${excerpt(typeof reason === 'string' ? reason : 'no reason given')}`
  const annotations = getAnnotations(status)
  const explanation = readExplanation(body)
  if (explanation === undefined) return failAsTooOld(CHECK)
  const problems = listProblems(explanation, getOwn(annotations, AUDIT_MODE) ?? reason)
  return diagnoseFindings(CHECK, found, problems, target)
}

function getAnnotations(status: JsonObject): JsonObject {
  const annotations = getOwn(status, 'auditAnnotations')
  return isJsonObject(annotations) ? annotations : {}
}
