import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { validateConfiguration } from '../configuration/validate.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { findNewerRule, NEWEST_MINOR, NotModelled } from '../kinds/newer.ts'
import { prepareObject } from '../kinds/strategy/prepare.ts'
import { validateObject } from '../kinds/validation/by-kind.ts'
import { findRelaxingGate } from '../kinds/validation/gates.ts'
import { aggregate, type FieldError, fieldErrorText, invalid } from '../status.ts'
import type { RoutedRequest } from './route.ts'
import { runValidation } from './stages.ts'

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
  const { minor } = run.cluster
  const newer = findNewerRule(prepared, minor)
  if (newer) throw new NotModelled(newer, minor)
  if (minor > NEWEST_MINOR)
    run.assume(`Kubernetes 1.${minor} has the fields and feature gates of 1.${NEWEST_MINOR}`)
  const errors = objectErrors(prepared, run).filter((error) => !run.observer?.excuses?.(error))
  const [first] = errors
  if (first !== undefined) {
    for (const error of errors) {
      run.observer?.invalid(error.path, fieldErrorText(error))
      const gate = findRelaxingGate(error, prepared, minor)
      if (gate) run.assume(`the feature gate ${gate} is off, so ${error.path} is not allowed`)
    }
    const place = request.locate?.(first.path, first.offset)
    run.end({ outcome: 'denied', reason: aggregate(errors.map(fieldErrorText)), place })
    const gvk = { ...mutated.resource.kind.gvk, kind: stringAt(object, 'kind') }
    throw invalid(gvk, getName(object), errors)
  }
  await runValidation(stages, prepared, run)
  return object
}
