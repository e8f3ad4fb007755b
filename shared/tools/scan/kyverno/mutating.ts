import { createPatch } from '../../../admission/diff.ts'
import { matchesObject } from '../../../policy/selector.ts'
import { policyKey } from '../../../policy/types.ts'
import type { ServedResource } from '../../apiserver/catalog.ts'
import { convertBack } from '../../apiserver/patched.ts'
import type { Reinvocation } from '../../apiserver/reinvocation.ts'
import { applyHookPatch } from '../../apiserver/webhooks/patch.ts'
import type { JudgedRequest, ScanMutation } from '../ports.ts'
import { listMatching } from './custom-workloads.ts'
import { examineMutations } from './mutations.ts'
import {
  calledWebhooks,
  getEngine,
  type RequestOutcomes,
  type ScanDeployment,
  startCall,
} from './request.ts'
import type { ScanWebhook } from './webhooks.ts'

type MutationOutcomes = Omit<ScanMutation, 'judgements'> & Pick<RequestOutcomes, 'outcomes'>

/**
 * Runs a request through one round of the webhooks of MutatingPolicies. It goes on without a policy
 * that ends in an error, so that a suppressed error hides no other finding.
 */
export async function admitMutating(
  asked: JudgedRequest,
  deployment: ScanDeployment,
  reinvocation: Reinvocation,
): Promise<MutationOutcomes> {
  const outcomes: RequestOutcomes['outcomes'] = []
  const isAudit = deployment.settings.cluster?.mode === 'audit'
  let { object } = asked.request
  if (object === null) return { object, outcomes }
  reinvocation.enter(object, 'an in-tree plugin or a policy')
  for (const webhook of deployment.webhooks) {
    const id = webhook.keys.join()
    const [called] =
      reinvocation.skipReason(id) === undefined ? calledWebhooks(asked, [webhook]) : []
    if (called === undefined) continue
    const result = await callWebhook(
      called,
      { ...asked, request: { ...asked.request, object } },
      deployment,
    )
    outcomes.push(...result.outcomes)
    const [unknownReason] = isAudit ? [] : listUnknownReasons(result)
    if (unknownReason !== undefined) return { object, outcomes, unknownReason }
    if (result.object !== object) reinvocation.changed(id)
    // The API server does not call a webhook whose conditions are false, and so not again either.
    if (result.outcomes.some(({ outcome }) => 'checks' in outcome))
      reinvocation.ran(id, webhook.isReinvoked ? 'IfNeeded' : 'Never')
    object = result.object
  }
  reinvocation.leave(object)
  return { object, outcomes }
}

async function callWebhook(
  { route, resource }: { route: ScanWebhook['route']; resource: ServedResource },
  asked: JudgedRequest,
  deployment: ScanDeployment,
): Promise<MutationOutcomes> {
  const { object, resource: requested } = asked.request
  const { exam, fixed } = startCall(getEngine(asked, deployment)(route), resource)
  const { request } = exam.view
  if (fixed !== undefined) {
    const matching = (await listMatching(exam)).filter(({ matchConstraints }) =>
      matchesObject(matchConstraints.objectSelector, request),
    )
    return { object, outcomes: matching.map((policy) => ({ policy, outcome: fixed, request })) }
  }
  const mutated = await examineMutations(exam)
  const outcomes = [...mutated.outcomes].map(([policy, outcome]) => ({ policy, outcome, request }))
  const patch = createPatch(request.object, mutated.object).map((each) => ({ ...each }))
  if (patch.length === 0 || exam.call.pin === 'nothing') return { object, outcomes }
  const { catalog } = asked.context.cluster
  const patched = applyHookPatch(patch, request.object ?? {}, resource.kind, catalog)
  return { object: convertBack(patched, resource.kind, requested.kind, catalog), outcomes }
}

function listUnknownReasons({ outcomes }: MutationOutcomes): string[] {
  return outcomes.flatMap(({ policy, outcome }) =>
    ('checks' in outcome ? outcome.checks : [])
      .filter(({ status }) => status === 'unknown')
      .map(
        ({ message }) => `${policy.kind} ${policyKey(policy)} may change the object: ${message}`,
      ),
  )
}
