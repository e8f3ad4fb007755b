import { DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import { compile } from '../../../../cel/compile/compile.ts'
import { NEWEST_MINOR } from '../../../../cel/compile/profiles.ts'
import { stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { Labels } from '../../../../policy/selector.ts'
import { getAdmissionEnvironment, getPlanner } from '../../../apiserver/expressions/compile.ts'
import { skipsOnlyOwnRequests } from '../../../webhook/own-requests.ts'
import type { WebhookCondition } from '../../../webhook/types.ts'
import { createDryRunRequest } from './request.ts'

/** The functions refuse this host without calling it, so the test needs no registry. */
export const DRY_RUN_IMAGE = 'countersign.localhost/probe:1'

/**
 * Returns a Pod that passes the restricted level of Pod Security, which is checked before the
 * validating webhooks.
 */
export function createDryRunPod(
  namespace: string,
  labels: Labels,
  images: readonly string[] = [DRY_RUN_IMAGE],
): JsonObject {
  const securityContext = {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'] },
    runAsNonRoot: true,
    seccompProfile: { type: 'RuntimeDefault' },
  }
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: DRY_RUN_POD, namespace, ...(Object.keys(labels).length > 0 && { labels }) },
    spec: {
      containers: images.map((image, at) => ({ name: `probe${at || ''}`, image, securityContext })),
    },
  }
}

/**
 * True if the API server would find all conditions true for this Pod. Without this, a webhook that
 * is rightly skipped could not be told from one that fails open.
 */
export async function meetsConditions(
  pod: JsonObject,
  all: readonly WebhookCondition[],
  getUser: () => Promise<JsonObject | undefined>,
): Promise<boolean> {
  // The condition that skips the API server's own requests always holds for us. Evaluating it would
  // need a SelfSubjectReview, which a policy on all resources may deny.
  const conditions = all.filter((each) => !skipsOnlyOwnRequests(each))
  const readsUser = conditions.some(({ expression }) => expression.includes('userInfo'))
  const user = readsUser ? await getUser() : {}
  if (user === undefined) return false
  const namespace = stringAt(pod, 'metadata', 'namespace')
  const request = createDryRunRequest(null, { name: DRY_RUN_POD, namespace }, user)
  const environment = getAdmissionEnvironment(NEWEST_MINOR, 'check', false)
  return conditions.every(({ expression }) => {
    const compiled = compile(expression, environment)
    const planned = compiled.ok ? getPlanner(NEWEST_MINOR)(compiled.checked) : undefined
    const result =
      planned?.ok && planned.program.evaluate({ object: pod, oldObject: null, request })
    return result ? result.kind === 'value' && result.value === true : false
  })
}
