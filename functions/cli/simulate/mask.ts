import type { ScriptedAnswer } from '#shared/chain/answers/scripted.ts'
import { mapScalars } from '#shared/chain/display/data.ts'
import { objectsAt, stringAt, withFields } from '#shared/chain/fields.ts'
import { LAST_APPLIED } from '#shared/chain/merge/last-applied.ts'
import { parseLeniently } from '#shared/chain/webhooks/go-json.ts'
import {
  goJsonString,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  stringifyJson,
} from '#shared/json.ts'

export const HIDDEN = '(hidden)'

/** Shorter values are hidden only where they stand alone, or `1` would garble every number. */
const MIN_EMBEDDED_CHARS = 6

/** A token in the path of one of our webhooks, also where the text was cut off in it. */
const TOKEN_IN_PATH = /(\/v1\/[^/\s]+\/)(?:[^/\s]+(?=\/n?ivpol\/|\/image-review)|[a-z2-7]+(?=…))/g

/** Replaces the scalars below the fields of a Secret that hold its values. `path` leads to `value`. */
export function mapSecretValues(
  value: JsonValue,
  path: string,
  replace: (text: string, path: string) => string,
): JsonValue {
  if (Array.isArray(value)) return value.map((item) => mapSecretValues(item, path, replace))
  if (isJsonObject(value)) {
    return Object.fromEntries(
      Object.entries(value).map(([key, member]) => [
        key,
        mapSecretValues(member, `${path}/${key}`, replace),
      ]),
    )
  }
  // Listing what is public also covers a misspelled `stringdata`.
  const isPublic =
    /^\/?(apiVersion|kind|type|immutable|metadata)\b/.test(path) &&
    !path.replace('~1', '/').includes(LAST_APPLIED)
  if (isPublic || value === null || value === '') return value
  return replace(typeof value === 'string' ? value : stringifyJson(value), path)
}

/** Hides cluster tokens and Secret values in what is shown of one request. */
export class Mask {
  /** True if the request is about a Secret. */
  readonly isSecret: boolean
  /** Longest first, since one may contain another. */
  readonly #spellings: readonly string[]
  readonly #numbers = new Map<string, number>()

  constructor(values: readonly string[], isSecret = false) {
    this.isSecret = isSecret
    this.#spellings = [...new Set(values.flatMap(spellingsOf))]
      .filter(Boolean)
      .sort((a, b) => b.length - a.length)
  }

  readonly text = (text: string): string =>
    /^\(hidden-\d+\)$/.test(text)
      ? text
      : this.#spellings.reduce(without, text.replace(TOKEN_IN_PATH, `$1${HIDDEN}`))

  /** Masks every string of plain data. */
  texts<Data>(data: Data): Data {
    // Strings become strings, so the shape stays.
    return mapScalars(data, (each) => (typeof each === 'string' ? this.text(each) : each)) as Data
  }

  /** A part of the request's object. Equal values get equal numbers, so a diff still shows changes. */
  value(value: JsonValue, path = ''): JsonValue {
    if (!this.isSecret) return this.texts(value)
    const numbered = mapSecretValues(value, path, (text) => {
      if (!this.#numbers.has(text)) this.#numbers.set(text, this.#numbers.size + 1)
      return `(hidden-${this.#numbers.get(text)})`
    })
    return this.texts(numbered)
  }

  /** A recorded answer. What its patch writes into a Secret stays base64, so that it replays. */
  answer({ patch, ...rest }: ScriptedAnswer): ScriptedAnswer {
    if (!this.isSecret || typeof patch !== 'string') return this.texts(withFields(rest, { patch }))
    const parsed = parseLeniently(patch)
    const operations = 'value' in parsed && Array.isArray(parsed.value) && objectsAt(parsed.value)
    return {
      ...this.texts(rest),
      patch: operations ? operations.map((each) => this.#operation(each)) : HIDDEN,
    }
  }

  #operation(operation: JsonObject): JsonObject {
    const { value } = operation
    if (value === undefined) return operation
    return {
      ...operation,
      value: this.texts(mapSecretValues(value, stringAt(operation, 'path'), () => btoa(HIDDEN))),
    }
  }
}

/** As it is, in JSON, and in JSON that a message quotes. */
function spellingsOf(value: string): string[] {
  const escaped = (text: string) => JSON.stringify(text).slice(1, -1)
  const inJson = [escaped(value), goJsonString(value).slice(1, -1)]
  return [value.trim(), ...inJson, ...inJson.map(escaped)]
}

function without(text: string, secret: string): string {
  return text.replaceAll(secret, (found, at: number) => {
    const around = text.charAt(at - 1) + text.charAt(at + found.length)
    return found.length < MIN_EMBEDDED_CHARS && /[\w-]/.test(around) ? found : HIDDEN
  })
}
