import { REQUESTED_POD_TYPE } from '../admission/pod-type.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { fieldAt, objectAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'

/**
 * The Pod templates of a custom workload, by path (`spec.replicatedJobs[0].template.spec.template`).
 * As in Kyverno, a template is anything below `spec` that has the shape of one.
 */
export function findPodTemplates(workload: JsonObject | null): Map<string, JsonObject> {
  const found = new Map<string, JsonObject>()
  const visit = (value: JsonValue | undefined, path: string): void => {
    if (Array.isArray(value)) {
      for (const [index, item] of value.entries()) visit(item, `${path}[${index}]`)
    } else if (isJsonObject(value)) {
      if (isPodTemplate(value)) found.set(path, value)
      else for (const [key, member] of Object.entries(value)) visit(member, joinPath(path, key))
    }
  }
  const spec = workload && getOwn(workload, 'spec')
  if (isJsonObject(spec)) visit(spec, 'spec')
  return found
}

/** Keys that could be mistaken for a path are quoted, so that no template hides another. */
function joinPath(path: string, key: string): string {
  return /[.[]/.test(key) ? `${path}[${JSON.stringify(key)}]` : `${path}.${key}`
}

function isPodTemplate(value: JsonObject): boolean {
  const metadata = fieldAt(value, 'metadata') ?? {}
  const containers = fieldAt(value, 'spec', 'containers')
  return (
    // Kyverno passes over a template with `metadata: null`, which is still a template.
    isJsonObject(metadata) &&
    Array.isArray(containers) &&
    containers.length > 0 &&
    containers.every(isContainer)
  )
}

function isContainer(value: JsonValue): boolean {
  if (!isJsonObject(value)) return false
  const name = getOwn(value, 'name')
  return typeof name === 'string' && name !== '' && typeof getOwn(value, 'image') === 'string'
}

/**
 * The workload's request as one about the Pod of a template. The Pod is always in the workload's
 * namespace: Kyverno lets the template name another, and so claim that namespace's exceptions.
 */
export function toPodRequest(
  request: AdmissionRequest,
  template: JsonObject | undefined,
  oldTemplate: JsonObject | undefined,
): AdmissionRequest {
  const getName = (from: JsonObject | undefined) => {
    const name = fieldAt(from, 'metadata', 'name')
    return typeof name === 'string' && name !== '' ? name : (request.name ?? '')
  }
  const toPod = (from: JsonObject | undefined): JsonObject | null =>
    from === undefined
      ? null
      : {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: {
            ...objectAt(from, 'metadata'),
            name: getName(from),
            namespace: request.namespace ?? '',
          },
          spec: getOwn(from, 'spec') ?? null,
        }
  return {
    ...request,
    ...REQUESTED_POD_TYPE,
    name: getName(template ?? oldTemplate),
    object: toPod(template),
    oldObject: toPod(oldTemplate),
  }
}
