import type { AdmissionRequest } from '../admission/types.ts'
import { CONTAINER_LISTS, findPodKind, POD_KINDS, type PodKind } from '../admission/workloads.ts'
import { AdmissionError, type Diagnostic } from '../errors.ts'
import { fieldAt, listAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../json.ts'
import { MAX_ERRORS, MAX_IMAGES, MAX_LISTED_ERRORS } from '../limits/review.ts'
import { appendRest } from '../listing.ts'
import type { ExtractedImage } from './types.ts'

/** Subresource kinds known to run no image. An unlisted kind is not assumed to be harmless. */
const RUNS_NOTHING: readonly string[] = ['autoscaling/Scale', 'policy/Eviction', '/Binding']

/** The images of an object. */
export interface Extraction {
  /** Every image with its place, list by list in the object's own order. */
  images: readonly ExtractedImage[]
  /**
   * The CEL variable `images`: all three lists for Pods, their controllers and their subresources
   * in `RUNS_NOTHING`; no keys otherwise.
   */
  map: Readonly<Record<string, readonly string[]>>
}

const NOTHING: Extraction = { images: [], map: {} }
const EMPTY: Extraction = {
  images: [],
  map: { containers: [], initContainers: [], ephemeralContainers: [] },
}

/**
 * The images of a request's object, or of `oldObject` on DELETE. Only containers are read,
 * because not every policy is about image volumes.
 *
 * Scale, Eviction and Binding run no image and get empty lists. Kyverno gives them no lists, so
 * every expression about images denies. We keep that for CONNECT options, which can run anything in
 * a Pod.
 *
 * Throws `IMAGE_LIST_INVALID` with a pointer to every malformed list or image, so that none is
 * silently skipped.
 */
export function extractImages(request: AdmissionRequest): Extraction {
  const path = request.operation === 'CONNECT' ? undefined : podSpecPath(request)
  const object = reviewedObject(request)
  if (path === undefined) return isImagelessSubresource(request) ? EMPTY : NOTHING
  if (object === undefined) return NOTHING
  const errors: Diagnostic[] = []
  const images: ExtractedImage[] = []
  const map: Record<string, string[]> = {}
  const podSpec = descend(object, path, errors)
  for (const extractor of CONTAINER_LISTS) {
    const found = podSpec === undefined ? [] : readList(podSpec, path, extractor, errors)
    map[extractor] = found.map(({ image }) => image)
    images.push(...found)
  }
  if (errors.length > 0) throw invalid(errors)
  if (images.length > MAX_IMAGES) {
    const message = `the object has ${images.length} images; the limit is ${MAX_IMAGES}`
    throw new AdmissionError('IMAGE_LIST_INVALID', message)
  }
  return { images, map }
}

/** The images that the volumes of the same object mount. A template may leave a reference out. */
export function listImageVolumes(request: AdmissionRequest): string[] {
  const path = podSpecPath(request)
  return (path ? listAt(reviewedObject(request), ...path, 'volumes') : [])
    .map((volume) => fieldAt(volume, 'image', 'reference'))
    .filter((reference) => typeof reference === 'string')
}

/** Whether the request is about an object that has a Pod template. */
export function hasPodTemplate(request: AdmissionRequest): boolean {
  return request.operation !== 'CONNECT' && getPodKind(request) !== undefined
}

/**
 * The Pod template of the request's object, or of another version of it. Undefined for a Pod and
 * for kinds without one.
 */
export function getPodTemplate(
  request: AdmissionRequest,
  object: JsonValue | undefined = reviewedObject(request),
): JsonObject | undefined {
  const path = hasPodTemplate(request) ? getPodKind(request)?.template : undefined
  if (path === undefined || path.length === 0) return undefined
  const template = fieldAt(object, ...path)
  return isJsonObject(template) ? template : undefined
}

export function podSpecPath(request: AdmissionRequest): readonly string[] | undefined {
  const found = getPodKind(request)
  return found && [...found.template, 'spec']
}

/** The kind takes precedence over the resource: a subresource may have a kind of its own. */
function getPodKind(request: AdmissionRequest): PodKind | undefined {
  const { group, kind } = request.kind
  const byKind = POD_KINDS.find((each) => each.group === group && each.kind === kind)
  return byKind ?? (request.subResource === undefined ? kindOfResource(request) : undefined)
}

/** True for a subresource of a Pod or controller that runs no image itself. */
function isImagelessSubresource(request: AdmissionRequest): boolean {
  const { group, kind } = request.kind
  return RUNS_NOTHING.includes(`${group}/${kind}`) && kindOfResource(request) !== undefined
}

function kindOfResource(request: AdmissionRequest): PodKind | undefined {
  const { group, resource } = request.requestResource ?? request.resource
  return findPodKind(group, resource)
}

/**
 * The object, or `oldObject` on DELETE. Go decodes null as an empty object, so that is absent too.
 */
function reviewedObject({
  operation,
  object,
  oldObject,
}: AdmissionRequest): JsonObject | undefined {
  const isEmpty = object === null || (operation === 'DELETE' && Object.keys(object).length === 0)
  return (isEmpty ? oldObject : object) ?? undefined
}

function descend(
  object: JsonObject,
  path: readonly string[],
  errors: Diagnostic[],
): JsonObject | undefined {
  let at = object
  for (const [depth, key] of path.entries()) {
    const next = getOwn(at, key)
    if (!isJsonObject(next)) {
      errors.push(typeError(pointer(path.slice(0, depth + 1)), 'an object', next))
      return undefined
    }
    at = next
  }
  return at
}

function readList(
  podSpec: JsonObject,
  path: readonly string[],
  extractor: (typeof CONTAINER_LISTS)[number],
  errors: Diagnostic[],
): ExtractedImage[] {
  const list = getOwn(podSpec, extractor)
  if (list === undefined && extractor !== 'containers') return []
  const listPointer = `${pointer(path)}/${extractor}`
  if (!Array.isArray(list)) {
    errors.push(typeError(listPointer, 'a list', list))
    return []
  }
  const out: ExtractedImage[] = []
  for (const [index, container] of list.entries()) {
    if (errors.length >= MAX_ERRORS) break
    const place = `${listPointer}/${index}`
    if (!isJsonObject(container)) {
      errors.push(typeError(place, 'an object', container))
      continue
    }
    const image = getOwn(container, 'image')
    const name = getOwn(container, 'name')
    const imagePlace = `${place}/image`
    if (typeof image === 'string' && image !== '') {
      out.push({
        extractor,
        container: typeof name === 'string' ? name : '',
        pointer: imagePlace,
        image,
      })
    } else errors.push(typeError(imagePlace, 'an image reference', image))
  }
  return out
}

/** No key of these paths has a character that a JSON pointer escapes. */
function pointer(path: readonly string[]): string {
  return `/${path.join('/')}`
}

function typeError(path: string, expected: string, found: JsonValue | undefined): Diagnostic {
  return { path, message: `must be ${expected}, is ${describe(found)}` }
}

function describe(value: JsonValue | undefined): string {
  if (value === undefined) return 'missing'
  if (value === null) return 'null'
  if (value === '') return 'empty'
  if (Array.isArray(value)) return 'a list'
  return isJsonObject(value)
    ? 'an object'
    : `a ${typeof value === 'object' ? 'number' : typeof value}`
}

function invalid(errors: readonly Diagnostic[]): AdmissionError {
  const listed = errors.slice(0, MAX_LISTED_ERRORS).map(({ path, message }) => `${path} ${message}`)
  const message = `images cannot be read: ${appendRest(listed, errors.length).join('; ')}`
  return new AdmissionError('IMAGE_LIST_INVALID', message, { errors })
}
