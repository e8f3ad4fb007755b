import { objectsAt, stringAt, withFields } from '../../../json/fields.ts'
import {
  goJsonString,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  stringifyJson,
} from '../../../json.ts'
import { HIDDEN, hideTokens } from '../../../url-credentials.ts'
import type { ScriptedAnswer } from '../answers/scripted.ts'
import { LAST_APPLIED } from '../merge/last-applied.ts'
import { parseLeniently } from '../webhooks/go-json.ts'
import { mapScalars } from './data.ts'

/** Shorter values are masked only as whole words, or `1` would garble every number. */
const MIN_EMBEDDED_CHARS = 6

/** Matches values that could be an ordinary word or number. */
const ORDINARY = /^([A-Z]?[a-z]{1,12}|.{1,3})$/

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
  if (!isSecretPath(path) || value === null || value === '') return value
  return replace(typeof value === 'string' ? value : stringifyJson(value), path)
}

/** This lists the public fields, so that a misspelled `stringdata` is masked too. */
export function isSecretPath(path: string): boolean {
  return (
    !/^\/?(apiVersion|kind|type|immutable|metadata)\b/.test(path) ||
    path.replace('~1', '/').includes(LAST_APPLIED)
  )
}

/** Texts that may equal a Secret's value by chance. Masking them would reveal the value. */
export interface PublicTexts {
  /** The names of objects, namespaces, webhooks and policies. */
  names: readonly string[]
  /** Strings that the client or the API server has put into the object. */
  fields?: readonly string[]
  /** Parts of the API server's messages. */
  phrases?: readonly string[]
}

/** Masks cluster tokens and Secret values in the output of one request. */
export class Mask {
  /** True if the request is about a Secret. */
  readonly isSecret: boolean
  /** Longest first, since one may contain another. */
  readonly #spellings: readonly string[]
  /** The spellings that cannot occur in a text by chance. */
  readonly #unmistakable: readonly string[]
  readonly #fields: ReadonlySet<string>
  readonly #phrases: readonly string[]
  readonly #numbers = new Map<string, number>()

  constructor(
    values: readonly string[],
    { names, fields = [], phrases = [] }: PublicTexts,
    isSecret = false,
  ) {
    this.isSecret = isSecret
    this.#spellings = [...new Set(values.flatMap(getSpellings))]
      .filter(Boolean)
      .sort((a, b) => b.length - a.length)
    this.#unmistakable = this.#spellings.filter(
      (each) => !ORDINARY.test(each) && !names.some((name) => name.includes(each)),
    )
    this.#fields = new Set([...names, ...fields])
    this.#phrases = [...new Set([HIDDEN, ...phrases])]
  }

  /** Masks text that may quote a Secret: a message of a webhook, a policy or a decoder. */
  readonly text = (text: string): string => this.#hide(text, this.#spellings)

  /** Masks our own messages, and text that was written without access to the Secret. */
  readonly ownText = (text: string): string => this.#hide(text, this.#unmistakable)

  #hide(text: string, secrets: readonly string[]): string {
    if (/^\(hidden-\d+\)$/.test(text)) return text
    return secrets.reduce((rest, secret) => without(rest, secret, this.#phrases), hideTokens(text))
  }

  /** Masks every string of plain data. */
  texts<Data>(data: Data): Data {
    const shown = (text: string) => (this.#fields.has(text) ? this.ownText(text) : this.text(text))
    // Strings become strings, so the shape stays.
    return mapScalars(data, (each) => (typeof each === 'string' ? shown(each) : each)) as Data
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

  /**
   * Masks a recorded response. Secret values in its patch stay base64, so that it can be replayed.
   */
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

/** Returns the value as plain text, as JSON, and as JSON quoted in a message. */
function getSpellings(value: string): string[] {
  const escaped = (text: string) => JSON.stringify(text).slice(1, -1)
  const inJson = [escaped(value), goJsonString(value).slice(1, -1)]
  return [value.trim(), ...inJson, ...inJson.map(escaped)]
}

function without(text: string, secret: string, phrases: readonly string[]): string {
  if (!text.includes(secret)) return text
  const kept = phrases.filter((phrase) => phrase.includes(secret))
  return text.replaceAll(secret, (found, at: number) => {
    const end = at + found.length
    const isEmbedded = /[\w-]/.test(text.charAt(at - 1) + text.charAt(end))
    const covers = (phrase: string) =>
      text.slice(Math.max(0, end - phrase.length), at + phrase.length).includes(phrase)
    return (found.length < MIN_EMBEDDED_CHARS && isEmbedded) || kept.some(covers) ? found : HIDDEN
  })
}
