import { getName, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { checkStaticName } from '../configuration/static-names.ts'
import { validateConfiguration } from '../configuration/validate.ts'
import type { ChainContext, RequestAttributes } from '../context.ts'
import { findNewerRule, NotModelled } from '../kinds/newer.ts'
import { prepareObject } from '../kinds/strategy/prepare.ts'
import { validateObject } from '../kinds/validation/by-kind.ts'
import { findRelaxingGate } from '../kinds/validation/gates.ts'
import { aggregate, type FieldError, fieldErrorText, invalid } from '../status.ts'
import {
  describeDeniedFrom,
  findLaterMinor,
  NEWEST_MINOR,
  STATE_VERSION,
  withVersionAdvice,
} from '../versions.ts'
import type { RoutedRequest } from './route.ts'
import type { RequestRun } from './run.ts'
import { runValidation } from './stages.ts'
import { pastContext } from './stored.ts'

/** Why the API server would not store the object of a request. */
export function objectErrors(request: RequestAttributes, context: ChainContext): FieldError[] {
  return [
    ...validateObject(request, context),
    ...validateConfiguration(request.object ?? {}, context.cluster.minor),
  ]
}

/** The cluster's own objects may be static manifests, so only a request has its name checked. */
function requestErrors(request: RequestAttributes, context: ChainContext): FieldError[] {
  return [...objectErrors(request, context), ...checkStaticName(request, context)]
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
  const errors = requestErrors(prepared, run).filter((error) => !run.observer?.excuses?.(error))
  const errorsAt = createLaterValidation(prepared, run)
  const [first] = errors
  if (first !== undefined) {
    const describe = (error: FieldError) =>
      withVersionAdvice(fieldErrorText(error), run.cluster, (later) =>
        errorsAt(later).every(({ path }) => path !== error.path),
      )
    for (const error of errors) {
      run.observer?.invalid(error.path, describe(error))
      const gate = findRelaxingGate(error, prepared, minor)
      if (gate) run.assume(`the feature gate ${gate} is off, so ${error.path} is not allowed`)
    }
    const place = request.locate?.(first.path, first.offset)
    run.end({ outcome: 'denied', reason: aggregate(errors.map(describe)), place })
    const gvk = { ...mutated.resource.kind.gvk, kind: stringAt(object, 'kind') }
    throw invalid(gvk, getName(object), errors)
  }
  if (run.cluster.isVersionAssumed) checkLaterVersions(prepared, run, errorsAt)
  await runValidation(stages, prepared, run)
  return object
}

/** Validates the request as another version does, once for each, and leaves no trace of it. */
function createLaterValidation(request: RequestAttributes, run: RequestRun) {
  const known = new Map<number, FieldError[]>()
  return (minor: number): FieldError[] => {
    const errors =
      known.get(minor) ?? requestErrors(request, pastContext({ ...run.cluster, minor }, run.now()))
    known.set(minor, errors)
    return errors
  }
}

/**
 * Makes a valid object undecided if a later version may not store it. No rule has come and gone
 * between the supported versions, so most objects are validated only for the newest.
 */
function checkLaterVersions(
  request: RequestAttributes,
  run: RequestRun,
  errorsAt: (minor: number) => FieldError[],
): void {
  const rule = findNewerRule(request, NEWEST_MINOR)
  if (rule) {
    const reason = `${rule} is not modelled for Kubernetes 1.${NEWEST_MINOR}; ${STATE_VERSION} if it is older`
    run.dependsOnVersion(reason)
    return
  }
  for (const error of errorsAt(NEWEST_MINOR)) {
    if (run.observer?.excuses?.(error)) continue
    const isFound = (minor: number) => errorsAt(minor).some(({ path }) => path === error.path)
    const since = findLaterMinor(run.cluster, isFound) ?? NEWEST_MINOR
    run.dependsOnVersion(describeDeniedFrom(since, fieldErrorText(error)), error.path)
  }
}
