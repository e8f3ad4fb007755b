import { DRY_RUN_POD } from '../../../../admission/dry-run/pod.ts'
import { Cache } from '../../../../cache.ts'
import { objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import type { Labels } from '../../../../policy/selector.ts'
import { type ConditionTest, compileConditionTest } from '../../../apiserver/expressions/compile.ts'
import { skipsOnlyOwnRequests } from '../../../webhook/own-requests.ts'
import type { WebhookCondition } from '../../../webhook/types.ts'
import { blankAskedHashes, findPassingHash } from '../../../webhook/verified-list/read.ts'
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
  const isOwned = objectsAt(pod, 'metadata', 'ownerReferences').length > 0
  return conditions.every((condition) => {
    // The copy of ValidatingPolicies is long, and its start says that it skips only owned objects.
    if (!isOwned && findPassingHash(condition) !== undefined) return true
    return getTest(condition.expression)?.({ object: pod, oldObject: null, request })
  })
}

/** More different conditions than the webhooks for Pods of a fleet usually have. */
const MAX_CONDITIONS = 128

const tests = new Cache<{ test: ConditionTest | undefined }>(MAX_CONDITIONS)

/**
 * Compiles a condition once for all namespaces and clusters. Undefined if it does not compile. The
 * hash of a list makes no difference, since no authorizer is there to ask.
 */
function getTest(expression: string): ConditionTest | undefined {
  const source = blankAskedHashes(expression)
  const known = tests.get(source, 0)
  if (known !== undefined) return known.test
  const test = compileConditionTest(source)
  tests.set(source, { test }, Number.POSITIVE_INFINITY)
  return test
}
