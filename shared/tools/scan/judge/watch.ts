import { objectAt } from '../../../json/fields.ts'
import { getOwn, isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { groupsOf } from '../../grouped.ts'
import type { FieldSteps } from '../report.ts'

/**
 * Returns a proxy that calls `onRead` when a member that `isGuessed` is read or tested for, or when
 * all are listed. Searching an expression's text instead would also find branches it never took.
 */
export function watchReads<Value extends object>(
  value: Value,
  isGuessed: (key: string) => boolean,
  onRead: (key?: string) => void,
  areKeysKnown = false,
): Value {
  const note = (key: string | symbol) => {
    if (typeof key === 'string' && isGuessed(key)) onRead(key)
    return key
  }
  const get = (target: Value, key: string | symbol) => Reflect.get(target, note(key))
  if (areKeysKnown) return new Proxy(value, { get })
  return new Proxy(value, {
    get,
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
  /** The reason that a check gets when it reads one of them. */
  unknownReason: string
  /** True if only their values are guessed, so that the keys of the parent may be listed. */
  areKeysKnown?: boolean
}

/** Returns a copy of an object that reports reads of guessed fields. */
export function withWatchedFields(
  object: JsonObject,
  guesses: readonly GuessedFields[],
  onRead: (unknownReason: string) => void,
): JsonObject {
  let copy = object
  // Each proxy slows every read through it, so guesses with the same parent share one.
  const groups = groupsOf(guesses, ({ parent }) => parent.join('\n'))
  // The deepest come first, because copying a parent that is watched would read it.
  for (const siblings of groups.sort(([a], [b]) => b.parent.length - a.parent.length)) {
    const guessOf = (key: string | undefined) =>
      siblings.findLast(({ keys }) => key === undefined || keys.includes(key))
    const areKeysKnown = siblings.every((each) => each.areKeysKnown)
    const tell = (key?: string) => onRead((guessOf(key) ?? siblings[0]).unknownReason)
    const watch = (holder: JsonObject) =>
      watchReads(holder, (key) => guessOf(key) !== undefined, tell, areKeysKnown)
    copy = objectAt(replacedAt(copy, siblings[0].parent, watch))
  }
  return copy
}

function replacedAt(
  value: JsonValue,
  [step, ...rest]: FieldSteps,
  replace: (found: JsonObject) => JsonObject,
): JsonValue {
  if (Array.isArray(value))
    return value.map((item, index) => (index === step ? replacedAt(item, rest, replace) : item))
  if (!isJsonObject(value)) return value
  if (step === undefined) return replace(value)
  const child = getOwn(value, String(step))
  return child === undefined ? value : { ...value, [step]: replacedAt(child, rest, replace) }
}
