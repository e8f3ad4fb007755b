import { unescapePointer } from '../../../admission/pointer.ts'
import type { AdmissionRequest } from '../../../admission/types.ts'
import { withoutDigest } from '../../../image/pin.ts'
import { type JsonObject, mapStrings } from '../../../json.ts'
import { createView } from '../../../policy/request-view.ts'
import type { FailingField, FieldSteps } from '../report.ts'

/**
 * Finds the fields that hold these images: in containers, or anywhere for a policy's extractors. An
 * image whose tag is not pinned was evaluated with its digest, so it is also looked up without the
 * digest.
 */
export function findImageFields(
  judged: readonly string[],
  request: AdmissionRequest,
): FailingField[] {
  if (judged.length === 0) return []
  const object = request.object ?? request.oldObject
  const { extraction } = createView(request)
  const containers = extraction.status === 'ok' ? extraction.found.images : []
  const known = new Set(containers.map(({ image }) => image))
  const isWritten = (image: string) =>
    known.has(image) || findPaths(new Set([image]), object).length > 0
  const images = judged.map((image) => (isWritten(image) ? image : withoutDigest(image)))
  const others = new Set(images.filter((image) => !known.has(image)))
  return [
    ...containers
      .filter(({ image }) => images.includes(image))
      .map(({ pointer }) => getSteps(pointer)),
    ...(others.size === 0 ? [] : findPaths(others, object)),
  ].map((path) => ({ path }))
}

function getSteps(pointer: string): FieldSteps {
  const [, ...steps] = pointer.split('/')
  return steps.map((step) => (/^\d+$/.test(step) ? Number(step) : unescapePointer(step)))
}

function findPaths(texts: ReadonlySet<string>, object: JsonObject | null): FieldSteps[] {
  const paths: FieldSteps[] = []
  mapStrings(object ?? {}, (text, path) => {
    if (texts.has(text)) paths.push([...path])
    return text
  })
  return paths
}

/** The object with `image` in place of each of `images`. */
export function withOneImage(
  object: JsonObject,
  images: readonly string[],
  image: string,
): JsonObject {
  return mapStrings(object, (text) => (images.includes(text) ? image : text))
}
