import { selectValidatingPolicies } from '../../../engine/validating.ts'
import type { ServedResource } from '../../apiserver/catalog.ts'
import { toWrittenFields } from '../attribution/written.ts'
import type { JudgedRequest } from '../ports.ts'
import type { Evaluated, Examination } from './checks.ts'
import { examineCall } from './custom-workloads.ts'
import { checkMatchDigests, examineSpellings, reviseValidations } from './digests.ts'
import { examine } from './examine.ts'
import {
  calledWebhooks,
  getEngine,
  type PinnedImages,
  type RequestOutcomes,
  type ScanDeployment,
  startCall,
} from './request.ts'
import type { Outcomes } from './types.ts'
import { checkValidations } from './validations.ts'
import type { ScanWebhook } from './webhooks.ts'

const UNCHANGED =
  'the update only removes finalizers, scales a ReplicaSet down, or changes nothing that the policy reads'

/** Runs a request through the ValidatingPolicies. Those that do not match give no outcome. */
export async function admitValidating(
  asked: JudgedRequest,
  deployment: ScanDeployment,
  pins?: PinnedImages,
): Promise<RequestOutcomes> {
  const outcomes: RequestOutcomes['outcomes'] = []
  const calls = mergeCalls(asked, deployment.webhooks)
  if (calls.length === 0) return { outcomes }
  const start = getEngine(asked, deployment)
  const { judged, ...unknown } = pins ?? { judged: undefined }
  for (const { resource, ...route } of calls) {
    const call = startCall(
      { ...start(route), ...unknown },
      resource,
      judged?.object,
      judged?.addedDigests,
    )
    const { request } = call.exam.view
    const found = await examineCall(call, (exam) =>
      examineSpellings(exam, (each) => examineValidating(each, resource)),
    )
    for (const [policy, outcome] of found) outcomes.push({ policy, outcome, request })
  }
  return { outcomes }
}

interface MergedCall {
  scope: ScanWebhook['route']['scope']
  resource: ServedResource
  policies: string[]
}

/** These policies do not affect each other, so webhooks that get the same request share one call. */
function mergeCalls(asked: JudgedRequest, webhooks: readonly ScanWebhook[]): MergedCall[] {
  const calls: MergedCall[] = []
  for (const { route, keys, resource } of calledWebhooks(asked, webhooks)) {
    const { scope, policies } = route
    const known = calls.find((each) => each.scope === scope && each.resource === resource)
    const call = known ?? { scope, resource, policies: [] }
    if (known === undefined) calls.push(call)
    call.policies.push(...policies.filter((_, index) => asked.asks(keys[index] ?? '')))
  }
  return calls
}

async function examineValidating(exam: Examination, resource: ServedResource): Promise<Outcomes> {
  const { view, asked } = exam
  async function check(policy: Evaluated) {
    const checks = reviseValidations(await checkValidations(policy, resource.kind), policy)
    // The policy may have got the object in another version.
    for (const each of resource === asked.request.resource ? [] : checks) {
      each.fields &&= toWrittenFields(
        each.fields,
        view.request.object ?? {},
        asked.request.object ?? {},
      )
    }
    return checks
  }
  const selection = await selectValidatingPolicies(view, exam)
  const outcomes = await examine(exam, { ...selection, whySkipped: UNCHANGED, check })
  for (const { policy } of selection.concerned) {
    const open = checkMatchDigests(policy, exam)
    if (open) outcomes.set(policy, { checks: [open] })
  }
  return outcomes
}
