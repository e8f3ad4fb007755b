import { unescapePointer } from '../../admission/pointer.ts'
import type { AdmissionRequest } from '../../admission/types.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../json.ts'
import { viewOf } from '../../policy/request-view.ts'
import type { FailingField, FieldSteps } from '../report.ts'

/** Where images stand: in containers or, for a policy's own extractors, wherever their text is. */
export function findImageFields(
  images: readonly string[],
  request: AdmissionRequest,
): FailingField[] {
  if (images.length === 0) return []
  const { extraction } = viewOf(request)
  const containers = extraction.status === 'ok' ? extraction.found.images : []
  const known = new Set(containers.map(({ image }) => image))
  const others = new Set(images.filter((image) => !known.has(image)))
  return [
    ...containers
      .filter(({ image }) => images.includes(image))
      .map(({ pointer }) => getSteps(pointer)),
    ...(others.size === 0 ? [] : pathsTo(others, request.object ?? request.oldObject, [])),
  ].map((path) => ({ path }))
}

function getSteps(pointer: string): FieldSteps {
  const [, ...steps] = pointer.split('/')
  return steps.map((step) => (/^\d+$/.test(step) ? Number(step) : unescapePointer(step)))
}

function pathsTo(texts: ReadonlySet<string>, value: JsonValue, path: FieldSteps): FieldSteps[] {
  if (typeof value === 'string') return texts.has(value) ? [path] : []
  if (Array.isArray(value))
    return value.flatMap((item, index) => pathsTo(texts, item, [...path, index]))
  if (!isJsonObject(value)) return []
  return Object.entries(value).flatMap(([key, item]) => pathsTo(texts, item, [...path, key]))
}

/** The object with `image` in place of each of `images`. */
export function withOneImage(
  object: JsonObject,
  images: readonly string[],
  image: string,
): JsonObject {
  const replaced = (value: JsonValue): JsonValue => {
    if (typeof value === 'string') return images.includes(value) ? image : value
    if (Array.isArray(value)) return value.map(replaced)
    return isJsonObject(value) ? withOneImage(value, images, image) : value
  }
  return Object.fromEntries(Object.entries(object).map(([key, value]) => [key, replaced(value)]))
}
