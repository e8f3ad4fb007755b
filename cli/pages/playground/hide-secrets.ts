import { fromBase64, toBase64, utf8 } from '#shared/bytes.ts'
import { objectAt, stringAt, withFields, withMetadata } from '#shared/json/fields.ts'
import {
  isJsonEqual,
  isJsonObject,
  type JsonObject,
  type JsonValue,
  stringifyJson,
} from '#shared/json.ts'
import { Mask, mapSecretValues } from '#shared/tools/apiserver/display/mask.ts'
import { formatYaml } from '#shared/tools/apiserver/display/yaml.ts'
import { readInputDocuments } from '#shared/tools/apiserver/input/documents.ts'
import { readObjects } from '#shared/tools/apiserver/input/objects.ts'
import { lastApplied, withLastApplied } from '#shared/tools/apiserver/merge/last-applied.ts'
import { parseLeniently } from '#shared/tools/apiserver/webhooks/go-json.ts'
import { hideTokens } from '#shared/url-credentials.ts'
import { splitDocuments } from '#shared/yaml/split.ts'
import { FIELDS, type PlaygroundState } from './state.ts'

/** This is no Kubernetes object, patch or answer, so the page gives no verdict without the text. */
const LEFT_OUT = 'Left out, because it could not be read and may hold the values of a Secret.\n'

const SECRET_KIND = /\bkind["']?\s*:\s*["']?Secret(List)?\b/i

/** The fields of a Secret that a webhook's patch writes values to. */
const VALUES_PATH = /^\/(data|stringData)(\/|$)/

/**
 * Returns the state as it may be handed to somebody else: with a placeholder for each cluster token
 * and each value of a Secret. Only a document that has such a value is written anew.
 */
export function hideSecrets(given: PlaygroundState): PlaygroundState {
  const state = { ...given }
  const placeholders = new Placeholders()
  for (const pane of ['object', 'old'] as const)
    if (given[pane]) state[pane] = hideInObjects(given[pane], placeholders)
  // Only its object tells whether a patch or an answer is about a Secret.
  if ([given.object, given.old].some(mayHaveSecret)) {
    if (given.patch) state.patch = rewrite(given.patch, (each) => hideInPatch(each, placeholders))
    if (given.answers)
      state.answers = rewrite(given.answers, (each) => hideInAnswers(each, placeholders))
  }
  if (given.cluster) state.cluster = hideInObjects(given.cluster, placeholders)
  for (const name of FIELDS) if (state[name]) state[name] = replaceTokens(state[name])
  return state
}

function mayHaveSecret(text = ''): boolean {
  if (!SECRET_KIND.test(text)) return false
  const { objects, errors } = readObjects('', text)
  return errors.length > 0 || objects.some(({ object }) => object.kind === 'Secret')
}

/** The placeholder is a plain word, because the path of a Service allows nothing else. */
function replaceTokens(text: string): string {
  return hideTokens(text, 'hidden')
}

/** Equal values get equal placeholders, so an update still changes what it changed. */
class Placeholders {
  readonly #numbers = new Map<string, number>()
  readonly #values = new Set<string>()

  /** A placeholder is as valid as its value, because the API server checks base64 and logins. */
  readonly replace = (text: string, path: string): string => {
    const isData = /^\/data(\/|$)/.test(path)
    const bytes = isData ? fromBase64(text.replaceAll(/[\r\n]/g, '')) : undefined
    const plain = bytes ? new TextDecoder().decode(bytes) : text
    const key = toBase64(bytes ?? utf8(text))
    if (!this.#numbers.has(key)) this.#numbers.set(key, this.#numbers.size + 1)
    this.#values.add(text).add(plain).add(key)
    const name = `(hidden-${this.#numbers.get(key)})`
    const isLogin = /\/\.docker(configjson|cfg)$/.test(path) && 'value' in parseLeniently(plain)
    const shown = isLogin ? `{"auths":{"${name}":{}}}` : name
    return bytes ? btoa(shown) : shown
  }

  /** Hides the values that have been replaced so far wherever a text quotes them. */
  hideQuoted(value: JsonValue): JsonValue {
    return mapTexts(value, new Mask([...this.#values], { names: [] }).ownText)
  }
}

function hideInObjects(text: string, placeholders: Placeholders): string {
  if (!/Secret|Webhook/i.test(text)) return text
  const written = [...splitDocuments(text)].map((part) => part.text)
  const shown = written.map((each) => hideInDocument(each, placeholders))
  if (shown.every((each, at) => each === written[at])) return text
  return shown.map((each) => (each.endsWith('\n') ? each : `${each}\n`)).join('---\n')
}

function hideInDocument(written: string, placeholders: Placeholders): string {
  const text = replaceTokens(written)
  if (!/Secret|Webhook/i.test(text)) return text
  const { objects, errors } = readObjects('', text)
  const read = objects.map(({ object }) => object)
  // A line break or an escape in a URL hides its token from the search in the text.
  const shown = read.map((each) => mapTexts(hideInValue(each, placeholders, true), replaceTokens))
  const isUnread = errors.length > 0 && SECRET_KIND.test(text)
  if (!isUnread && isJsonEqual(read, shown)) return text
  return [...shown.map(formatYaml), ...(errors.length > 0 ? [LEFT_OUT] : [])].join('---\n')
}

/** Also finds a Secret inside another object. One without values there is only a reference. */
function hideInValue(value: JsonValue, placeholders: Placeholders, isRoot = false): JsonValue {
  if (isJsonObject(value) && value.kind === 'Secret' && (isRoot || value.data || value.stringData))
    return hideInSecret(value, placeholders)
  return mapMembers(value, (member) => hideInValue(member, placeholders))
}

function hideInSecret(secret: JsonObject, placeholders: Placeholders): JsonObject {
  const applied = lastApplied(secret)
  const bare = applied ? withLastApplied(secret, undefined) : secret
  const hidden = objectAt(mapSecretValues(bare, '', placeholders.replace))
  const { annotations } = objectAt(hidden, 'metadata')
  if (annotations === undefined) return hidden
  // Deployment tools keep a copy of the whole manifest in an annotation.
  const note = applied && hideInSecret(applied, placeholders)
  const shown = withMetadata(hidden, { annotations: placeholders.hideQuoted(annotations) })
  return note ? withLastApplied(shown, note) : shown
}

function hideInPatch(patch: JsonValue, placeholders: Placeholders): JsonValue {
  return Array.isArray(patch)
    ? patch.map((each) => hideInOperation(each, placeholders))
    : mapSecretValues(patch, '', placeholders.replace)
}

function hideInOperation(operation: JsonValue, { replace }: Placeholders): JsonValue {
  if (!isJsonObject(operation) || operation.value === undefined) return operation
  const value = mapSecretValues(operation.value, stringAt(operation, 'path'), replace)
  return withFields(operation, { value })
}

function hideInAnswers(answers: JsonValue, placeholders: Placeholders): JsonValue {
  const hide = (value: JsonValue, key = ''): JsonValue => {
    if (VALUES_PATH.test(`/${key}`)) return mapSecretValues(value, `/${key}`, placeholders.replace)
    if (isJsonObject(value) && VALUES_PATH.test(stringAt(value, 'path')))
      return hideInOperation(value, placeholders)
    if (typeof value !== 'string' || !/^patch(Base64)?$/.test(key)) return mapMembers(value, hide)
    const isEncoded = key !== 'patch'
    const parsed = parseLeniently(isEncoded ? new TextDecoder().decode(fromBase64(value)) : value)
    if (!('value' in parsed)) return value
    const shown = hide(parsed.value)
    if (isJsonEqual(shown, parsed.value)) return value
    return isEncoded ? toBase64(utf8(stringifyJson(shown))) : shown
  }
  return placeholders.hideQuoted(hide(answers))
}

function rewrite(text: string, hide: (value: JsonValue) => JsonValue): string {
  const { documents, errors } = readInputDocuments('', text)
  if (errors.length > 0) return LEFT_OUT
  const read = documents.map(({ value }) => value)
  const shown = read.map(hide)
  return isJsonEqual(read, shown) ? text : shown.map(formatYaml).join('---\n')
}

function mapMembers(
  value: JsonValue,
  replace: (member: JsonValue, key?: string) => JsonValue,
): JsonValue {
  if (Array.isArray(value)) return value.map((item) => replace(item))
  if (!isJsonObject(value)) return value
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, replace(each, key)]))
}

function mapTexts(value: JsonValue, replace: (text: string) => string): JsonValue {
  return typeof value === 'string'
    ? replace(value)
    : mapMembers(value, (member) => mapTexts(member, replace))
}
