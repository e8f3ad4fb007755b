import { AdmissionError } from '../errors.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue, setOwn } from '../json.ts'

/** One segment of a JSON pointer, `~` and `/` escaped. */
export function escapePointer(segment: string): string {
  return segment.replaceAll('~', '~0').replaceAll('/', '~1')
}

/** A segment of a JSON pointer as the key it names. */
export function unescapePointer(segment: string): string {
  return segment.includes('~') ? segment.replaceAll('~1', '/').replaceAll('~0', '~') : segment
}

/** The JSON pointer of a path. */
export function toPointer(path: readonly (string | number)[]): string {
  return path.map((step) => `/${escapePointer(String(step))}`).join('')
}

/** What a pointer can lead into. */
export type Container = JsonObject | JsonValue[]

/** Where a pointer leads. */
export interface Target {
  parent: Container
  key: string
}

/**
 * A document under a patch. Each container is copied once, when a pointer first leads into it, so
 * the original stays as it is and many operations on one large map take linear time.
 */
export class Draft {
  root: Container
  readonly #copies = new Set<Container>()

  constructor(root: Container) {
    this.root = root
  }

  /**
   * The target of a pointer, which may be modified, or undefined when its parent does not exist.
   * What is before the first slash is ignored.
   */
  locate(path: string): Target | undefined {
    const segments = path.split('/').slice(1).map(unescapePointer)
    const key = segments.pop()
    if (key === undefined) return undefined
    this.root = this.#own(this.root)
    let parent = this.root
    for (const segment of segments) {
      const step = Array.isArray(parent) ? arrayIndex(segment, parent.length) : segment
      if (typeof step === 'object') return undefined
      const next = Array.isArray(parent) ? parent[Number(step)] : getOwn(parent, segment)
      if (!Array.isArray(next) && !isJsonObject(next)) return undefined
      const copy = this.#own(next)
      if (Array.isArray(parent)) parent[Number(step)] = copy
      else setOwn(parent, segment, copy)
      parent = copy
    }
    return { parent, key }
  }

  #own(container: Container): Container {
    if (this.#copies.has(container)) return container
    const copy = Array.isArray(container) ? [...container] : { ...container }
    this.#copies.add(copy)
    return copy
  }
}

/** Returns undefined for a missing object key, and throws for a missing array index. */
export function valueAt({ parent, key }: Target, doing: string): JsonValue | undefined {
  if (!Array.isArray(parent)) return getOwn(parent, key)
  const index = arrayIndex(key, parent.length)
  if (typeof index === 'object') throw patchInvalid(`${doing}: ${index.problem}`)
  return parent[index]
}

/** Adds a value at the target: set in an object, inserted into an array. */
export function insertAt({ parent, key }: Target, value: JsonValue, doing: string): void {
  if (!Array.isArray(parent)) {
    setOwn(parent, key, value)
    return
  }
  // An index may be one past the end, and a negative one counts from the end of the grown array.
  const index = key === '-' ? parent.length : arrayIndex(key, parent.length + 1)
  if (typeof index === 'object') {
    const prefix = index.isNumber ? '' : `value was not a proper array index: '${key}': `
    throw patchInvalid(`${doing}: ${prefix}${index.problem}`)
  }
  parent.splice(index, 0, value)
}

export function removeAt({ parent, key }: Target, doing: string): void {
  if (Array.isArray(parent)) {
    const index = arrayIndex(key, parent.length)
    if (typeof index === 'object') throw patchInvalid(`${doing}: ${index.problem}`)
    parent.splice(index, 1)
  } else if (Object.hasOwn(parent, key)) delete parent[key]
  else throw missing(`${doing}: Unable to remove nonexistent key: ${key}`)
}

/** The index that a key names in an array of this length, or what Go says about it. */
export function arrayIndex(
  key: string,
  length: number,
): number | { problem: string; isNumber: boolean } {
  if (!/^[+-]?[0-9]+$/.test(key)) {
    const problem = `strconv.Atoi: parsing ${JSON.stringify(key)}: invalid syntax`
    return { problem, isNumber: false }
  }
  const index = Number(key)
  if (!Number.isSafeInteger(index)) {
    const problem = `strconv.Atoi: parsing ${JSON.stringify(key)}: value out of range`
    return { problem, isNumber: false }
  }
  if (index >= length || index < -length) {
    const problem = `Unable to access invalid index: ${index}: invalid index referenced`
    return { problem, isNumber: true }
  }
  return index < 0 ? index + length : index
}

/** `PATCH_INVALID` for something that does not exist. */
export function missing(message: string): AdmissionError {
  return patchInvalid(`${message}: missing value`)
}

/** `PATCH_INVALID` with the API server's message. */
export function patchInvalid(message: string, cause?: unknown): AdmissionError {
  return new AdmissionError('PATCH_INVALID', message, { cause })
}
