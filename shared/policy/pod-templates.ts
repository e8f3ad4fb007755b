import { REQUESTED_POD_TYPE } from '../admission/pod-type.ts'
import type { AdmissionRequest } from '../admission/types.ts'
import { fieldAt, objectAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'

/** What a custom workload says about Pods, by path (`spec.replicatedJobs[0].template.spec.template`). */
export interface WorkloadParts {
  /** As in Kyverno, a template is anything below `spec` that has the shape of one. */
  templates: Map<string, JsonObject>
  /**
   * The fields outside those templates that may describe a Pod, but that no policy gets to see: the
   * values of those about images, and `null` for a list of containers.
   */
  unread: Map<string, JsonValue>
}

const IMAGE_KEY = /image/i
const CONTAINERS_KEY = /containers$/i
/** Users choose the keys of labels and annotations, so those say nothing about what a value is. */
const LABELS_KEY = /(labels|annotations)$/i
const CONTAINER_IMAGE_PATH = /containers\[\d+\]\.image$/i

/** Takes a custom workload apart. Its `metadata` and `status` describe no Pod. */
export function findPodTemplates(workload: JsonObject | null): WorkloadParts {
  const templates = new Map<string, JsonObject>()
  const unread = new Map<string, JsonValue>()
  const visit = (value: JsonValue, key: string, path: string, isInSpec: boolean): void => {
    if (isEmpty(value)) return
    if (isInSpec && isJsonObject(value) && isPodTemplate(value)) {
      templates.set(path, value)
      return
    }
    if (IMAGE_KEY.test(key)) unread.set(path, value)
    else if (CONTAINERS_KEY.test(key)) unread.set(path, null)
    if (Array.isArray(value)) {
      for (const [index, item] of value.entries()) visit(item, '', `${path}[${index}]`, isInSpec)
    } else if (isJsonObject(value)) {
      for (const [name, member] of Object.entries(value))
        if (typeof member !== 'string' || !LABELS_KEY.test(key))
          visit(member, name, joinPath(path, name), isInSpec)
    }
  }
  for (const [key, value] of Object.entries(workload ?? {}))
    if (key !== 'metadata' && key !== 'status') visit(value, key, key, key === 'spec')
  if (templates.size === 0) return { templates, unread }
  // Beside whole templates, workloads have settings about images and patches for containers.
  const images = [...unread].filter(([path]) => CONTAINER_IMAGE_PATH.test(path))
  return { templates, unread: new Map(images) }
}

/** A controller that is written in Go may store a template that it does not use with empty lists. */
function isEmpty(value: JsonValue): boolean {
  return value === null || value === '' || (Array.isArray(value) && value.length === 0)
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
