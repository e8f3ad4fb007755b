import type { JsonObject } from '../../../json.ts'
import { findChanges } from '../changes.ts'
import type { AdmissionPlugin, ChainContext, RequestAttributes } from '../context.ts'
import { RESOURCE_QUOTA } from '../kinds/plugins/resource-quota.ts'
import { Reinvocation } from '../reinvocation.ts'
import type { Hook } from '../webhooks/hook.ts'
import { MutatingWebhooks } from '../webhooks/mutating.ts'
import { runValidatingWebhooks } from '../webhooks/validating.ts'
import type { RequestRun } from './run.ts'

/** Everything that a cluster has configured, compiled once for all requests. */
export interface ChainStages {
  plugins: readonly AdmissionPlugin[]
  mutatingPolicies(
    request: RequestAttributes,
    context: ChainContext,
    reinvocation: Reinvocation,
  ): JsonObject | null
  mutatingWebhooks: readonly Hook[]
  validatingPolicies(request: RequestAttributes, context: ChainContext): void
  validatingWebhooks: readonly Hook[]
}

/**
 * The mutating stages, and all of them once more if a policy or a webhook changed the object.
 * Leaves the result in `run.object`.
 */
export async function runMutation(
  stages: ChainStages,
  request: RequestAttributes,
  run: RequestRun,
): Promise<void> {
  const policies = new Reinvocation()
  const webhooks = new MutatingWebhooks(stages.mutatingWebhooks, run)
  webhooks.hasFractionalTime = stages.mutatingWebhooks.length > 0 && setsManagedField(request)
  let latest = request
  const current = () => {
    if (latest.object !== run.object) latest = { ...request, object: run.object }
    return latest
  }
  run.object = request.object
  for (const round of [0, 1] as const) {
    for (const each of [run, policies, webhooks.reinvocation]) each.round = round
    for (const plugin of stages.plugins) mutateWith(plugin, current(), run)
    run.begin('mutating-policy', 'MutatingAdmissionPolicy')
    const patched = stages.mutatingPolicies(current(), run, policies)
    if (patched !== run.object) webhooks.hasFractionalTime = false
    run.object = patched
    if (run.observer?.mutate) {
      run.begin('mutating-webhook', 'mutation')
      run.object = await run.observer.mutate(current(), webhooks.reinvocation)
    } else
      await webhooks.run(current(), (object) => {
        run.object = object
      })
    if (!policies.isRequested && !webhooks.reinvocation.isRequested) break
  }
  run.round = 0
}

/** The validating stages. They follow the validation of the object itself. */
export async function runValidation(
  stages: ChainStages,
  request: RequestAttributes,
  run: RequestRun,
): Promise<void> {
  run.observer?.validating(request)
  for (const plugin of stages.plugins) {
    if (plugin.validate === undefined) continue
    run.begin('validating-plugin', plugin.name)
    const warnings = await run.warningsOf(() => plugin.validate?.(request, run))
    if (warnings.length > 0)
      run.end({ outcome: 'warned', reason: 'allowed with a warning', warnings })
  }
  run.begin('validating-policy', 'ValidatingAdmissionPolicy')
  if (run.observer === undefined) stages.validatingPolicies(request, run)
  await runValidatingWebhooks(stages.validatingWebhooks, request, run)
  run.begin('quota', RESOURCE_QUOTA.name)
  await RESOURCE_QUOTA.validate?.(request, run)
}

/** A plugin that leaves the object alone is left out of the trace. */
function mutateWith(plugin: AdmissionPlugin, request: RequestAttributes, run: RequestRun): void {
  run.begin('mutating-plugin', plugin.name)
  const mutated = plugin.mutate?.(request, run)
  if (mutated === undefined || mutated === request.object) return
  // Only a patch can leave an object in another than its normal form.
  const decoded = run.round === 0 && request.operation === 'CREATE' ? request.object : null
  run.object = request.resource.kind.decode(mutated, decoded ?? undefined).object
  const reason =
    run.round === 0 ? 'completed the object' : 'in-tree plugins always run again in round 1'
  run.endChange(request.object, run.object, { reason })
}

/** Fields that never belong to a field manager. */
const UNMANAGED =
  /^(apiVersion|kind|metadata\.(name|namespace|uid|resourceVersion|generation|creationTimestamp))$/

/** True if the API server stamps the managed fields of a built-in object with the request's time. */
function setsManagedField({ operation, resource, object, oldObject }: RequestAttributes): boolean {
  const { kind, subresource } = resource
  if (kind.custom || object === null || operation === 'CONNECT') return false
  const before = oldObject ?? kind.decode({ metadata: {} }).object
  const readOnly = subresource === 'status' ? 'spec' : 'status'
  return findChanges(before, object).some(
    ({ path, after }) =>
      after !== undefined && !UNMANAGED.test(path) && path.split('.')[0] !== readOnly,
  )
}
