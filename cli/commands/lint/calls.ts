import { listWebhookSetups, type ProjectOrPolicies, TARGET } from '#cli/common/webhooks/setups.ts'
import type { Diagnostic } from '#shared/errors.ts'
import { joinFirst } from '#shared/listing.ts'
import { counted } from '#shared/numbers.ts'
import { policyKey } from '#shared/policy/types.ts'
import { groupsOf } from '#shared/tools/grouped.ts'
import {
  type Call,
  listPodCalls,
  MAX_CALLS_PER_POD,
  type SplitCause,
} from '#shared/tools/webhook/calls.ts'

/** The warning names at most this many policies for each cause. */
const MAX_NAMES = 3

/** Most projects have one shared webhook in each phase, so the warning does not blame those. */
const USUAL_CALLS = 2

const CAUSES: Readonly<Record<SplitCause, { field: string; reason: string; fix: string }>> = {
  matchConditions: {
    field: 'spec.matchConditions',
    reason: 'policies with match conditions',
    fix: 'Move the conditions into the validations, unless they skip requests that must work during an outage.',
  },
  // The condition that `init` writes lets workloads scale during an outage, so it has to stay. The
  // policies have to stay apart too: in a merged one, each signer could sign the others' images.
  imageConditions: {
    field: 'spec.matchConditions',
    reason: 'image policies with match conditions',
    fix: 'Policies share one webhook if they have the same match conditions, selectors and failurePolicy (docs/reference/webhooks.md#calls-for-each-pod).',
  },
  mutatingConditions: {
    field: 'spec.matchConditions',
    reason: 'MutatingPolicies with match conditions',
    fix: 'Move the conditions into the mutations, unless they skip requests that must work during an outage.',
  },
  evidence: {
    field: 'spec.validations',
    reason:
      "image policies whose `required` another policy's signer could satisfy in a shared webhook",
    fix: 'Let each of them verify every list of `images`, as the policy of `countersign init` does.',
  },
  timeout: {
    field: 'spec.webhookConfiguration.timeoutSeconds',
    reason: 'policies with a timeout',
    fix: 'Set clusters[].timeouts instead.',
  },
  matchPolicy: {
    field: 'spec.matchConstraints.matchPolicy',
    reason: 'policies with matchPolicy: Exact',
    fix: 'Remove it.',
  },
  reinvocation: {
    field: 'spec.reinvocationPolicy',
    reason: 'policies with reinvocationPolicy: IfNeeded',
    fix: 'Remove that field, unless the policy has to see what later webhooks add.',
  },
  settings: {
    field: 'spec.matchConstraints',
    reason: 'policies with another kind, selector or failurePolicy',
    fix: 'Policies share one webhook if they have the same kind, selectors and failurePolicy.',
  },
}

/** Warns if a new Pod would cost many calls of the functions, in the cluster where it costs most. */
export async function warnAboutManyCalls(subject: ProjectOrPolicies): Promise<Diagnostic[]> {
  const costs = await Promise.all(
    listWebhookSetups(subject, { target: TARGET }).map(async (each) => ({
      where: each.cluster === undefined ? '' : ` in cluster ${each.cluster}`,
      calls: await listPodCalls(each.policies, each.options),
    })),
  )
  const [most] = costs.sort((a, b) => b.calls.length - a.calls.length)
  if (most === undefined || most.calls.length <= MAX_CALLS_PER_POD) return []
  const byCause = groupsOf(most.calls, ({ cause }) => cause)
    .filter((calls) => calls[0].cause !== 'settings' || calls.length > USUAL_CALLS)
    .sort((a, b) => b.length - a.length)
  const cost = `a new Pod${most.where} costs ${most.calls.length} calls of the functions, because the API server calls each webhook separately.`
  const message = [cost, ...byCause.map(describe)].join(' ')
  return byCause.slice(0, 1).map(([{ policies, cause }]) => ({
    path: `${policies[0]?.source}:1`,
    field: CAUSES[cause].field,
    message,
  }))
}

function describe(calls: readonly [Call, ...Call[]]): string {
  const { reason, fix } = CAUSES[calls[0].cause]
  const names = [...new Set(calls.flatMap(({ policies }) => policies.slice(0, 1).map(policyKey)))]
  const listed = joinFirst(names, MAX_NAMES)
  return `${counted(calls.length, 'call is', 'calls are')} for ${reason} (${listed}). ${fix}`
}
