import { isJsonObject, type JsonObject, type JsonValue } from '../../json.ts'
import type { FieldSteps } from '../report.ts'

/**
 * The same members, but `onRead` is told when one that `isGuessed` is read or tested for, and when
 * all are listed. Searching an expression's text instead would also find the branches it never took.
 */
export function watched<Value extends object>(
  value: Value,
  isGuessed: (key: string) => boolean,
  onRead: () => void,
): Value {
  const note = (key: string | symbol) => {
    if (typeof key === 'string' && isGuessed(key)) onRead()
    return key
  }
  return new Proxy(value, {
    get: (target, key) => Reflect.get(target, note(key)),
    has: (target, key) => Reflect.has(target, note(key)),
    getOwnPropertyDescriptor: (target, key) => Reflect.getOwnPropertyDescriptor(target, note(key)),
    ownKeys(target) {
      onRead()
      return Reflect.ownKeys(target)
    },
  })
}

/** Fields of one object whose values only a cluster knows. */
export interface GuessedFields {
  parent: FieldSteps
  keys: readonly string[]
  /** What a check that reads one of them is told. */
  doubt: string
}

/** A copy of an object that tells when a guessed field is read. */
export function withWatchedFields(
  object: JsonObject,
  guesses: readonly GuessedFields[],
  onRead: (doubt: string) => void,
  depth = 0,
): JsonObject {
  if (guesses.length === 0) return object
  const below = (
    value: JsonValue,
    all: readonly GuessedFields[],
    at: number,
    step: string | number,
  ): JsonValue => {
    const inner = all.filter(({ parent }) => parent[at] === step)
    if (inner.length === 0) return value
    if (Array.isArray(value)) return value.map((item, index) => below(item, inner, at + 1, index))
    return isJsonObject(value) ? withWatchedFields(value, inner, onRead, at + 1) : value
  }
  const members = Object.entries(object).map(
    ([key, value]) => [key, below(value, guesses, depth, key)] as const,
  )
  return guesses
    .filter(({ parent }) => parent.length === depth)
    .reduce<JsonObject>(
      (copy, { keys, doubt }) =>
        watched(
          copy,
          (key) => keys.includes(key),
          () => onRead(doubt),
        ),
      Object.fromEntries(members),
    )
}
