import { parseReview } from '../../../admission/review.ts'
import type { AdmissionRequest } from '../../../admission/types.ts'
import { loadRegex } from '../../../cel/regex/load.ts'
import type { EngineCall } from '../../../engine/types.ts'
import { labelsIn, matchesNamespace, matchesObject } from '../../../policy/selector.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import { ADMISSION_GROUP } from '../../apiserver/api-version.ts'
import type { ServedResource } from '../../apiserver/catalog.ts'
import type { RequestAttributes } from '../../apiserver/context.ts'
import { compileConditions } from '../../apiserver/expressions/conditions.ts'
import { TYPES_MINOR } from '../../apiserver/kinds/load.ts'
import { type MatchCriteria, readCriteria } from '../../apiserver/match.ts'
import { reviewRequest } from '../../apiserver/review.ts'
import { givenNamespace } from '../../apiserver/server/cluster.ts'
import { bootstrapCondition } from '../../webhook/bootstrap.ts'
import { getGroupingOptions } from '../../webhook/cluster-options.ts'
import { webhookEnvironment } from '../../webhook/conditions.ts'
import { groupIntoEntries } from '../../webhook/entries.ts'
import { groupInOrder, isReinvoked } from '../../webhook/mutating.ts'
import { splitOffNamed } from '../../webhook/named-rules.ts'
import { preparePolicies } from '../../webhook/prepare.ts'
import { getSafeSelector } from '../../webhook/selectors.ts'
import { groupPolicySources, mutates } from '../../webhook/sources.ts'
import type { WebhookOptions } from '../../webhook/types.ts'
import type { JudgedRequest } from '../ports.ts'
import { findUndecidedSelector } from './match.ts'
import { type JudgedCluster, NO_CONFIG, type PolicyOutcome } from './types.ts'

/** One generated webhook. Only policies that share one can give each other evidence for `required`. */
export interface ScanWebhook {
  route: Pick<EngineCall, 'scope' | 'policies' | 'signers'>
  keys: readonly string[]
  /** Its MutatingPolicies say `IfNeeded`. */
  isReinvoked: boolean
  /** Its rules. The engine applies the selectors and conditions of its policies. */
  criteria: MatchCriteria
  bootstrap: ReturnType<typeof compileConditions> | undefined
}

/** Groups policies as `countersign webhooks` does. */
export async function getWebhooks(
  policies: readonly CompiledPolicy[],
  cluster: JudgedCluster = NO_CONFIG,
): Promise<ScanWebhook[]> {
  const options: WebhookOptions = {
    ...cluster.webhooks,
    ...getGroupingOptions(cluster),
  }
  const environment = webhookEnvironment(undefined, await loadRegex())
  const { sources } = groupPolicySources(policies)
  // A policy that can never match is reported by the scan like any other that matched nothing.
  const prepared = await preparePolicies(sources, environment, options, { notes: [], errors: [] })
  const condition = bootstrapCondition(options)
  const bootstrap =
    condition && compileConditions([{ ...condition }], { minor: TYPES_MINOR, path: '' })
  const entries = sources.some(mutates) ? groupInOrder(prepared) : await groupIntoEntries(prepared)
  return (await Promise.all(entries.map(splitOffNamed))).flat().map((entry) => {
    const { identity, sources, signers, rules, matchPolicy } = entry
    const keys = sources.map(({ key }) => key)
    return {
      route: {
        scope: identity.route,
        policies: sources.map(({ base }) => base.name),
        signers: signers?.map(({ key }) => key),
      },
      keys,
      isReinvoked: isReinvoked(entry),
      criteria: readCriteria({ rules: rules.map((rule) => ({ ...rule })), matchPolicy }, 'rules'),
      bootstrap: identity.failure === 'fail' ? bootstrap : undefined,
    }
  })
}

/** The request as a webhook receives it. */
export function toAdmissionRequest(
  matched: ServedResource,
  attributes: RequestAttributes,
): AdmissionRequest {
  const request = {
    uid: '00000000-0000-4000-8000-000000000000',
    ...reviewRequest(matched, attributes),
  }
  return parseReview({ apiVersion: 'admission.k8s.io/v1', kind: 'AdmissionReview', request })
}

/** Whether the cluster calls our webhooks at all. A namespace that is not given has no break-glass label. */
export function getReach(
  request: AdmissionRequest,
  { context }: JudgedRequest,
  { platform, webhooks = {} }: JudgedCluster = NO_CONFIG,
): PolicyOutcome | 'called' {
  if (request.resource.group === ADMISSION_GROUP)
    return { skipped: 'webhooks are never called for admission configurations' }
  if (!matchesObject(webhooks.objectSelector, request))
    return { skipped: 'webhooks.objectSelector of the config leaves the object out' }
  const namespace = givenNamespace(context.cluster, request.namespace ?? '')
  const safe = webhooks.safeSelectors === false ? undefined : getSafeSelector(platform)
  const [isSafe, isSelected] = [safe, webhooks.namespaceSelector].map((selector) =>
    matchesNamespace(selector, request, namespace && labelsIn(namespace)),
  )
  if (isSafe === false || isSelected === false)
    return {
      skipped: `the webhooks leave namespace ${request.namespace} out`,
      leftOutBy: 'namespace',
    }
  return isSelected ? 'called' : findUndecidedSelector(request.namespace)
}
