import { parseDuration } from '../../../cel/library/time.ts'
import { Duration } from '../../../cel/values.ts'
import { didYouMean } from '../../../edit-distance.ts'
import { objectAt } from '../../../json/fields.ts'
import { isJsonObject, JsonDouble, type JsonObject, type JsonValue } from '../../../json.ts'
import { MAX_ERRORS } from '../../../limits/review.ts'
import type { Path } from '../../../policy/document/shape.ts'
import type { InputError, InputPlace } from '../source.ts'
import { readInputDocuments } from './documents.ts'

export const SHORTHANDS = 'allow, deny[:message], timeout, down, garbage, delay:3s or http:503'

const WORDS = new Map<string, JsonObject>([
  ['allow', {}],
  ['deny', { allowed: false }],
  ['timeout', { hang: true }],
  ['down', { error: 'dial tcp: connect: connection refused' }],
  ['garbage', { http: { status: 200, body: '<html>It works!</html>' } }],
])

/** The scripted answer that one of `SHORTHANDS` stands for. */
export function shorthandAnswer(text: string): JsonObject | undefined {
  const [, word, detail = ''] = /^(\w+)[:=](.+)$/s.exec(text) ?? []
  if (word === 'deny') return { allowed: false, status: { message: detail } }
  if (word === 'http' && isStatus(Number(detail)))
    return { http: { status: Number(detail), body: '' } }
  const delay = word === 'delay' && parseDuration(detail)
  if (delay instanceof Duration && delay.ns >= 0n) return { delaySeconds: Number(delay.ns) / 1e9 }
  return WORDS.get(text)
}

type Expectation = readonly [what: string, holds: (value: JsonValue) => boolean]

const FLAG: Expectation = ['true or false', (value) => typeof value === 'boolean']
const TEXT: Expectation = ['a string', (value) => typeof value === 'string']
const MAP: Expectation = ['a map', isJsonObject]
const ANYTHING: Expectation = ['anything', () => true]

/** These go into the response as they are, so that a script can play a webhook that gets them wrong. */
const SENT = [
  'allowed',
  'status',
  'warnings',
  'auditAnnotations',
  'patch',
  'patchType',
  'uid',
  'apiVersion',
  'kind',
]

const KEYS = new Map<string, Expectation>([
  ...SENT.map((key) => [key, ANYTHING] as const),
  ['patchBase64', TEXT],
  ['response', ['null', (value) => value === null]],
  ['extra', MAP],
  ['http', ['a map of status, headers and body', isHttp]],
  ['code', ['an HTTP status', isStatus]],
  ['text', FLAG],
  ['delaySeconds', ['a number of seconds', (value) => typeof value === 'number' && value >= 0]],
  ['hang', FLAG],
  ['close', FLAG],
  ['error', TEXT],
  ['touch', MAP],
])

function isStatus(value: JsonValue): boolean {
  return typeof value === 'number' && Number.isInteger(value) && value >= 100 && value <= 999
}

function isHttp(value: JsonValue): boolean {
  if (!isJsonObject(value)) return false
  const { status = 200, headers = {}, body: _, ...unknown } = value
  return isStatus(status) && isJsonObject(headers) && Object.keys(unknown).length === 0
}

type Refuse = (path: Path, message: string) => void

/**
 * Reads a map from a webhook's name, or `*`, to an answer or a list of answers that are used in
 * turn. `places` has the place of each name. Never throws.
 */
export function readAnswers(
  file: string,
  text: string,
): {
  scripts: Record<string, JsonObject[]>
  places: Map<string, InputPlace>
  errors: InputError[]
} {
  const { documents, errors } = readInputDocuments(file, text)
  const scripts = new Map<string, JsonObject[]>()
  const places = new Map<string, InputPlace>()
  for (const { value, place } of documents) {
    const refuse: Refuse = (path, message) => {
      if (errors.length < MAX_ERRORS)
        errors.push({ message, place: { file, ...place(path, 'key') } })
    }
    if (!isJsonObject(value)) refuse([], 'expected a map from webhook names to answers')
    for (const [name, script] of Object.entries(objectAt(value))) {
      scripts.set(name, getScript(script, name, refuse))
      if (places.size < MAX_ERRORS) places.set(name, { file, ...place([name], 'key') })
    }
  }
  return { scripts: Object.fromEntries(scripts), places, errors }
}

function getScript(script: JsonValue, name: string, refuse: Refuse): JsonObject[] {
  if (!Array.isArray(script)) return [toScriptedAnswer(script, [name], refuse)]
  if (script.length === 0) refuse([name], 'expected at least one answer')
  return script.map((answer, index) => toScriptedAnswer(answer, [name, index], refuse))
}

function toScriptedAnswer(written: JsonValue, path: Path, refuse: Refuse): JsonObject {
  const found = typeof written === 'string' ? shorthandAnswer(written) : written
  if (!isJsonObject(found)) refuse(path, `expected a map, or ${SHORTHANDS}`)
  const answer = { ...objectAt(found) }
  if (answer.delaySeconds instanceof JsonDouble) answer.delaySeconds = answer.delaySeconds.value
  for (const [key, value] of Object.entries(answer)) {
    const [what, holds] = KEYS.get(key) ?? []
    if (holds === undefined) {
      const hint = didYouMean(key, [...KEYS.keys()])
      refuse([...path, key], `unknown field ${JSON.stringify(key)}${hint}`)
    } else if (!holds(value)) refuse([...path, key], `${key}: expected ${what}`)
  }
  return answer
}
