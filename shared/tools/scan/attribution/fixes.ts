import { fieldAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, setOwn } from '../../../json.ts'
import { DecodeError } from '../../../schema/types.ts'
import type { ServedKind } from '../../apiserver/catalog.ts'
import type { FieldFix, FieldSteps } from '../report.ts'

/** How many stored values of fixes are cached per kind. A policy library has a few dozen. */
const MAX_REMEMBERED_FIXES = 1000

type Held = JsonValue | undefined

/** These fields identify an object, or the object that it refers to. */
const IDENTITY = new Set<unknown>(
  'apiVersion apiGroup kind name generateName namespace uid'.split(' '),
)

/** False for a fix that changes what the object is, or loses something that its author wrote. */
export function isHarmless(
  object: JsonObject,
  path: FieldSteps,
  value: Held,
  fix: FieldFix,
): boolean {
  const [top] = path
  const last = path.at(-1)
  const isMark = path.at(-2) === 'labels' || path.at(-2) === 'annotations'
  if (!isMark && (top === 'metadata' || IDENTITY.has(last))) return false
  if (top === 'status' || typeof last === 'number' || path.includes('selector')) return false
  if (object.kind === 'Secret' && (top === 'data' || top === 'stringData')) return false
  if (fix.type === 'remove') return typeof value === 'boolean' || typeof value === 'number'
  return fix.value !== '' && (value === null || typeof value !== 'object')
}

/** The object as admission would see it after a fix; undefined if the field cannot take the value. */
export function withFix(
  kind: ServedKind,
  object: JsonObject,
  path: FieldSteps,
  fix: FieldFix,
): JsonObject | undefined {
  const stored = rememberedValue(kind, path, fix.type === 'set' ? fix.value : undefined)
  const fixed = stored && withValue(object, path, 0, stored.value)
  return isJsonObject(fixed) ? fixed : undefined
}

/** Copies only what is on the path. Undefined if something of another shape is in the way. */
function withValue(holder: Held, path: FieldSteps, depth: number, value: Held): Held {
  const step = path[depth]
  if (step === undefined) return value
  const inner = withValue(fieldAt(holder, step), path, depth + 1, value)
  if (inner === undefined && depth + 1 < path.length) return undefined
  if (typeof step === 'number')
    return Array.isArray(holder) ? holder.with(step, inner ?? null) : [inner ?? null]
  const map = holder ?? {}
  if (!isJsonObject(map)) return undefined
  const copy = { ...map }
  if (inner === undefined) delete copy[step]
  else setOwn(copy, step, inner)
  return copy
}

const remembered = new WeakMap<ServedKind, Map<string, { value: Held } | undefined>>()

function rememberedValue(kind: ServedKind, path: FieldSteps, value: Held) {
  const known = remembered.get(kind) ?? new Map<string, { value: Held } | undefined>()
  const shape = path.map((step) => (typeof step === 'number' ? 0 : step))
  const key = JSON.stringify([shape, value])
  if (!known.has(key)) {
    if (known.size >= MAX_REMEMBERED_FIXES) known.clear()
    remembered.set(kind, known.set(key, storedValue(kind, shape, value)))
  }
  return known.get(key)
}

/**
 * Returns a value as the API server stores it: `hostNetwork: false` is dropped, and defaults are
 * restored. It is tried on an otherwise empty object, so the result holds for the whole kind.
 */
function storedValue(kind: ServedKind, path: FieldSteps, value: Held): { value: Held } | undefined {
  const alone = withValue({}, path, 0, value)
  if (!isJsonObject(alone)) return undefined
  try {
    const { object, unknownFields } = kind.decode(alone)
    if (unknownFields.length > 0) return undefined
    return { value: fieldAt(kind.withDefaults(object), ...path) }
  } catch (thrown) {
    if (thrown instanceof DecodeError) return undefined
    throw thrown
  }
}
