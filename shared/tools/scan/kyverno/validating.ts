import { withoutExcused } from '../../../engine/validating.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { ServedResource } from '../../apiserver/catalog.ts'
import { toWrittenFields } from '../attribution/written.ts'
import type { JudgedRequest } from '../ports.ts'
import type { Examination } from './checks.ts'
import { examineWithTemplates, listMatching } from './custom-workloads.ts'
import { matchPolicy } from './examine.ts'
import {
  calledWebhooks,
  convert,
  getEngine,
  type RequestOutcomes,
  type ScanDeployment,
} from './request.ts'
import type { PolicyOutcome } from './types.ts'
import { ScanCallCache } from './unknown.ts'
import { checkValidations } from './validations.ts'
import { getReach, type ScanWebhook } from './webhooks.ts'

const UNCHANGED = {
  skipped:
    'the update only removes finalizers, scales a ReplicaSet down, or changes nothing that the policy reads',
}

/** Runs a request through the ValidatingPolicies. Those that do not match give no outcome. */
export async function admitValidating(
  asked: JudgedRequest,
  deployment: ScanDeployment,
): Promise<RequestOutcomes> {
  const outcomes: RequestOutcomes['outcomes'] = []
  const calls = mergeCalls(asked, deployment.webhooks)
  if (calls.length === 0) return { outcomes }
  // Without the stored object, the update may change anything.
  const attributes =
    asked.isOldKnown === false ? { ...asked.request, oldObject: null } : asked.request
  const start = getEngine(asked, deployment)
  for (const { scope, granted, resource } of calls) {
    const { request, guess } = convert(resource, attributes, asked)
    const run = start({ scope, granted })
    const reach = getReach(request, asked, deployment.settings.cluster)
    const fixed = reach === 'called' ? guess : reach
    const callCache = new ScanCallCache(run, new Map())
    const found = fixed
      ? (await listMatching(request, run)).map((policy) => [policy, fixed] as const)
      : await examineWithTemplates(
          { ...run, callCache, missing: new Map(), view: callCache.viewOf(request) },
          (exam) => examine(exam, resource),
        )
    for (const [policy, outcome] of found) outcomes.push({ policy, outcome, request })
  }
  return { outcomes }
}

interface MergedCall {
  scope: ScanWebhook['route']['scope']
  resource: ServedResource
  granted: Set<string>
}

/** These policies do not affect each other, so webhooks that get the same request share one call. */
function mergeCalls(asked: JudgedRequest, webhooks: readonly ScanWebhook[]): MergedCall[] {
  const calls: MergedCall[] = []
  for (const { route, resource } of calledWebhooks(asked, webhooks)) {
    const { scope, granted = [] } = route
    const known = calls.find((each) => each.scope === scope && each.resource === resource)
    const call = known ?? { scope, resource, granted: new Set<string>() }
    if (known === undefined) calls.push(call)
    for (const key of granted) if (asked.asks(key)) call.granted.add(key)
  }
  return calls
}

/** The steps of `judgeValidating`, one policy at a time, so that a guess affects only its reader. */
async function examine(
  exam: Examination,
  resource: ServedResource,
): Promise<[CompiledPolicy, PolicyOutcome][]> {
  const { view, instance, call, asked } = exam
  const selected = await instance.select(view.request, call)
  const concerned = await withoutExcused(selected, view, exam)
  const outcomes: [CompiledPolicy, PolicyOutcome][] = []
  for (const prepared of selected) {
    const isConcerned = concerned === selected || concerned.includes(prepared)
    const match = isConcerned ? await matchPolicy(prepared, exam) : UNCHANGED
    if (!('prepared' in match)) {
      outcomes.push([prepared.policy, match])
      continue
    }
    const checks = await checkValidations(match, exam, resource.kind)
    // The policy may have got the object in another version.
    for (const check of resource === asked.request.resource ? [] : checks) {
      check.fields &&= toWrittenFields(
        check.fields,
        view.request.object ?? {},
        asked.request.object ?? {},
      )
    }
    outcomes.push([prepared.policy, { checks }])
  }
  return outcomes
}
