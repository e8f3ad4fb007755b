import { listAt, objectAt } from '../../json/fields.ts'
import { isJsonObject, type JsonObject, parseJson } from '../../json.ts'
import { truncate } from '../../truncate.ts'
import { readFields } from './report.ts'

// The formats are in docs/reference/formats.md#checks.

/** The value of the dry-run Pod's `CHECK_ANNOTATION`. */
export type CheckQuestion = {
  /** The Pod to evaluate, which need not be of the dry-run Pod's namespace. */
  pod: JsonObject
  /** The images of that Pod to which admission has added their digests. */
  added?: string[]
  /** The labels of that Pod's namespace. */
  namespaceLabels: JsonObject
  /** The functions also try their keys and stored secrets. */
  keys: boolean
}

/** Parses the annotation. Text that is not a JSON object gives a question with nothing to check. */
export function parseCheckQuestion(text: string): CheckQuestion {
  let value: JsonObject = {}
  try {
    const parsed = parseJson(text)
    if (isJsonObject(parsed)) value = parsed
  } catch {
    // Invalid JSON is treated as an empty question.
  }
  const [pod, namespaceLabels] = [objectAt(value, 'pod'), objectAt(value, 'namespaceLabels')]
  const added = listAt(value, 'added').filter((each) => typeof each === 'string')
  return { pod, ...(added.length > 0 && { added }), namespaceLabels, keys: value.keys === true }
}

const TYPES = ['call', 'policy', 'key', 'seal', 'secret', 'bundle'] as const
const STATES = ['ok', 'rejected', 'error', 'exempt', 'withheld', 'limited'] as const
const DETAILS = ['attestor', 'code', 'host', 'cause', 'effect', 'fingerprint', 'until'] as const

/**
 * The maximum length of a message. The API server passes on only 4,096 characters for all warnings
 * of a request together.
 */
const MAX_MESSAGE_CHARS = 300

/** The result of one check. Anyone who may create a Pod can read it, so it must hold no secret. */
export interface CheckResult {
  /** The function that answered. */
  phase: string
  /** What was checked. Every webhook that supports checks returns one result of type `call`. */
  type: (typeof TYPES)[number]
  /** The `policyId` of a policy or of a key's policy, and the `hashPath` of a secret's variable. */
  name: string
  /**
   * `withheld`: the policy is not evaluated for a Pod of another namespace. `limited`: the instance
   * has had too many checks, so nothing was tried.
   */
  state: (typeof STATES)[number]
  /** The attestor that names the key. */
  attestor?: string | undefined
  /** The `ErrorCode`, host and HTTP status of the outside call that failed. */
  code?: string | undefined
  host?: string | undefined
  status?: number | undefined
  /** `unsigned`, `missing-field` or `image-not-found` for a policy; the `SecretFailure` of a secret. */
  cause?: string | undefined
  /** `deny` if the policy's result would deny the Pod, and not only audit it. */
  effect?: string | undefined
  /** The sealing key's ID, a dot, and digits that distinguish different keys with the same ID. */
  fingerprint?: string | undefined
  /** The time from which a policy that passes will fail the Pod, if that is soon. */
  until?: string | undefined
  /** What a denial would say, or the warning about `until`. It is for people only. */
  message?: string | undefined
}

/**
 * Formats results as warnings. Results that differ only in `name` share one warning. `caller` is a
 * value of `hashCaller`.
 */
export function formatCheckResults(caller: string, results: readonly CheckResult[]): string[] {
  const names = new Map<string, string[]>()
  for (const result of results) {
    const rest = formatRest(result)
    names.set(rest, [...(names.get(rest) ?? []), result.name])
  }
  return [...names].map(([rest, all]) => `countersign checked ${caller} names=${all} ${rest}`)
}

/** The state follows the other fields, so that a warning that was cut short is not misread. */
function formatRest(result: CheckResult): string {
  const fields = (['phase', 'type', ...DETAILS, 'status', 'state'] as const).flatMap((key) =>
    result[key] === undefined ? [] : `${key}=${encodeURIComponent(result[key])}`,
  )
  if (!result.message) return fields.join(' ')
  // A quote would end the warning in its header, and a header is not read as UTF-8.
  const message = shorten(result.message)
    .replace(/\s+/g, ' ')
    .replace(/\\?"|\\/g, "'")
    .replaceAll('…', '...')
    .replace(/[^ -~]/g, '?')
  return [...fields, `message=${message}`].join(' ')
}

/** Shortens a long message in the middle, because its end names the cause. */
function shorten(message: string): string {
  const text = message.replace(/(sha256:[0-9a-f]{12})[0-9a-f]{52}/g, '$1…')
  if (text.length <= MAX_MESSAGE_CHARS) return text
  return truncate(text, MAX_MESSAGE_CHARS / 3) + text.slice((-2 * MAX_MESSAGE_CHARS) / 3)
}

/** Finds the results in `Warning` headers, or in warnings on lines of their own. */
export function listCheckResults(
  warnings: string,
  isOwn: (hash: string) => boolean,
): CheckResult[] {
  const found = warnings.matchAll(/(?:^|")countersign checked ([0-9a-f]+) ([^"\n]*)/gm)
  return [...found].flatMap(([, hash = '', text = '']) => (isOwn(hash) ? parseResults(text) : []))
}

function parseResults(text: string): CheckResult[] {
  const [head = '', ...tail] = text.split(' message=')
  const fields = readFields(head)
  const type = TYPES.find((each) => each === fields.get('type'))
  const state = STATES.find((each) => each === fields.get('state'))
  const [phase, status] = [fields.get('phase'), fields.get('status')]
  if (!type || !state || !phase) return []
  const details = DETAILS.flatMap((key) => {
    const value = new URLSearchParams(`value=${fields.get(key) ?? ''}`).get('value')
    return value ? [[key, value]] : []
  })
  return (fields.get('names') ?? '').split(',').map((name) => ({
    phase,
    type,
    name,
    state,
    ...Object.fromEntries(details),
    ...(status && { status: Number(status) }),
    ...(tail.length > 0 && { message: tail.join(' message=') }),
  }))
}
