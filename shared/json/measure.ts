import { REVIEW_COST_BYTES as COST } from '../limits/review.ts'
import { isJsonObject, JsonDouble, type JsonValue } from './value.ts'

const INDEX_KEY = /^\d{1,4}$/

/**
 * The memory that a parsed value takes, in bytes. This is far less than `estimateMemory` must assume
 * of its text, since the text is gone and objects with the same keys share their hidden classes.
 */
export function measureMemory(value: JsonValue, shapes = new Set<string>()): number {
  if (typeof value === 'string') return COST.string + (value.length * COST.character) / 2
  if (value instanceof JsonDouble) return COST.double
  if (Array.isArray(value)) {
    return value.reduce<number>(
      (bytes, item) => bytes + COST.item + measureMemory(item, shapes),
      COST.array,
    )
  }
  if (!isJsonObject(value)) return 0
  const keys = Object.keys(value)
  let bytes = COST.object + keys.length * COST.item
  for (const key of keys) bytes += measureMemory(value[key] ?? null, shapes)
  // An object lists its index keys first.
  if (INDEX_KEY.test(keys[0] ?? '')) bytes += COST.indexKeys
  const shape = keys.join()
  if (shapes.has(shape)) return bytes
  shapes.add(shape)
  return bytes + keys.length * COST.member + measureMemory(shape, shapes)
}
