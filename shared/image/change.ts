import { unescapePointer } from '../admission/pointer.ts'
import { fieldAt } from '../json/fields.ts'
import { getOwn, isJsonObject, type JsonValue } from '../json.ts'
import type { ExtractedImage } from './types.ts'

/**
 * The images that the old object does not have at the same place: in that list, in a container of
 * that name. An image whose digest was removed is among them, since a tag can move.
 */
export function addedImages(
  before: readonly ExtractedImage[],
  after: readonly ExtractedImage[],
): ReadonlySet<string> {
  const old = new Map(before.map((each) => [getPlace(each), each.image]))
  const added = after.filter((each) => old.get(getPlace(each)) !== each.image)
  return new Set(added.map(({ image }) => image))
}

function getPlace({ extractor, container }: ExtractedImage): string {
  return `${extractor}/${container}`
}

/**
 * Finds the text that the old object has where the pointer leads in the new one. Items of a list
 * are matched by name, as containers and volumes are, and by position if they have none.
 */
export function findOldText(
  oldObject: JsonValue,
  object: JsonValue,
  pointer: string,
): string | undefined {
  let old: JsonValue | undefined = oldObject
  let now: JsonValue | undefined = object
  for (const key of pointer.split('/').slice(1).map(unescapePointer)) {
    if (Array.isArray(old) && Array.isArray(now)) {
      const name = getName(now[Number(key)])
      const isSame: boolean = name === undefined || name === getName(old[Number(key)])
      old = isSame ? old[Number(key)] : old.find((item) => getName(item) === name)
      now = now[Number(key)]
    } else if (isJsonObject(old) && isJsonObject(now)) {
      old = getOwn(old, key)
      now = getOwn(now, key)
    } else return undefined
  }
  return typeof old === 'string' ? old : undefined
}

/**
 * Writes a pointer with the items of lists by name, as in `spec.containers[app].image`, so that it
 * stays the same when a list is reordered.
 */
export function toNamedPath(object: JsonValue, pointer: string): string {
  let path = ''
  let at: JsonValue | undefined = object
  for (const key of pointer.split('/').slice(1).map(unescapePointer)) {
    const isItem = Array.isArray(at)
    at = Array.isArray(at) ? at[Number(key)] : fieldAt(at, key)
    path += isItem ? `[${getName(at) ?? key}]` : `.${key}`
  }
  return path.slice(1)
}

/** In some custom resources the name is the image itself, so a digest in it does not count. */
function getName(item: JsonValue | undefined): string | undefined {
  const name = fieldAt(item, 'name')
  return typeof name === 'string' ? name.split('@sha256:')[0] : undefined
}
