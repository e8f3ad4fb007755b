import type { JsonObject } from '../../json.ts'
import { changesBetween } from '../changes.ts'
import { validateConfiguration } from '../configuration/validate.ts'
import type { AdmissionPlugin, ChainContext, RequestAttributes } from '../context.ts'
import { nameOf, stringAt } from '../fields.ts'
import { RESOURCE_QUOTA } from '../kinds/plugins/resource-quota.ts'
import { prepareObject } from '../kinds/strategy/prepare.ts'
import { validateObject } from '../kinds/validation/by-kind.ts'
import { Reinvocation } from '../reinvocation.ts'
import { aggregate, type FieldError, fieldErrorText, invalid } from '../status.ts'
import type { Hook } from '../webhooks/hook.ts'
import { MutatingWebhooks } from '../webhooks/mutating.ts'
import { runValidatingWebhooks } from '../webhooks/validating.ts'
import type { RoutedRequest } from './route.ts'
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
  return changesBetween(before, object).some(
    ({ path, after }) =>
      after !== undefined && !UNMANAGED.test(path) && path.split('.')[0] !== readOnly,
  )
}

/** Why the API server would not store the object of a request. */
export function objectErrors(request: RequestAttributes, context: ChainContext): FieldError[] {
  return [
    ...validateObject(request, context),
    ...validateConfiguration(request.object ?? {}, context.cluster.minor),
  ]
}

/** Everything between mutation and storage. Returns the object that is to be stored. */
export async function prepareAndValidate(
  mutated: RequestAttributes,
  { request, stages, run }: RoutedRequest,
): Promise<JsonObject> {
  const object = prepareObject(mutated, run)
  const reason = 'the API server sets the fields that it owns'
  run.endChange(run.object, object, { reason })
  run.object = object

  run.begin('object-validation', 'validation')
  const prepared = { ...mutated, object }
  const errors = objectErrors(prepared, run)
  const [first] = errors
  if (first !== undefined) {
    for (const error of errors) run.observer?.invalid(error.path, fieldErrorText(error))
    const place = request.locate?.(first.path, first.offset)
    run.end({ outcome: 'denied', reason: aggregate(errors.map(fieldErrorText)), place })
    const gvk = { ...mutated.resource.kind.gvk, kind: stringAt(object, 'kind') }
    throw invalid(gvk, nameOf(object), errors)
  }
  await runValidation(stages, prepared, run)
  return object
}
