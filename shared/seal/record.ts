import type { AdmissionRequest } from '../admission/types.ts'
import { sha256, toHex, utf8 } from '../bytes.ts'
import { goJson, goJsonString, type JsonValue, parseJson } from '../json.ts'
import { MAX_OUTCOMES_BYTES } from '../limits/seal.ts'
import { truncate } from '../truncate.ts'
import { getAnnotation, OUTCOMES_ANNOTATION, SEAL_ANNOTATION } from './annotation.ts'
import type { IncomingSeal } from './incoming.ts'
import type { OutcomeRecord } from './types.ts'

/** Longest message that is tried when the record is too large, characters; then half of it, and so on. */
const FIRST_CUT = 8192
/** The most bytes of UTF-8 that one UTF-16 code unit takes. */
const MAX_BYTES_PER_UNIT = 3

/**
 * The outcomes annotation as Kyverno 1.18 writes it: policy name → record, names sorted, empty
 * fields left out, Go's escapes, `{}` (undefined here) for a policy that does not match.
 *
 * If it is too large, messages are shortened, then properties dropped, then all but the status; no
 * policy is left out. Undefined when even that exceeds `MAX_OUTCOMES_BYTES`.
 */
export function formatOutcomes(
  records: ReadonlyMap<string, OutcomeRecord | undefined>,
  maxBytes: number = MAX_OUTCOMES_BYTES,
): string | undefined {
  const whole = write(records, (record) => record)
  if (fits(whole, maxBytes)) return whole
  for (let chars = FIRST_CUT; chars >= 1; chars = Math.floor(chars / 2)) {
    const text = write(records, (record) => ({
      ...record,
      message: truncate(record.message, chars),
    }))
    if (fits(text, maxBytes)) return text
  }
  const bare = write(records, ({ properties: _, ...record }) => ({ ...record, message: '' }))
  if (fits(bare, maxBytes)) return bare
  const statuses = write(records, ({ status }) => ({ status }))
  return fits(statuses, maxBytes) ? statuses : undefined
}

/** The hash by which a seal vouches for the outcomes annotation. */
export async function recordHash(text: string): Promise<string> {
  return toHex(await sha256(utf8(text)))
}

/** The records in a text that `formatOutcomes` wrote. Policies that did not match are left out. */
export function readOutcomes(text: string): Map<string, OutcomeRecord> {
  const records = parseJson(text) as unknown as Record<string, Partial<OutcomeRecord>>
  return new Map(
    Object.entries(records).flatMap(([policy, record]) => {
      const { name = '', ruleType = 'ImageVerify', message = '', status, ...rest } = record
      return status === undefined ? [] : [[policy, { ...rest, name, ruleType, message, status }]]
    }),
  )
}

function write(
  records: ReadonlyMap<string, OutcomeRecord | undefined>,
  shorten: (record: OutcomeRecord) => Partial<OutcomeRecord>,
): string {
  const names = [...records.keys()].sort()
  const members = names.map((name) => {
    const record = records.get(name)
    return `${goJsonString(name)}:${writeRecord(record === undefined ? {} : shorten(record))}`
  })
  return `{${members.join(',')}}`
}

/** One record with its fields in the order of the Go struct, each left out when it is empty. */
function writeRecord(record: Partial<OutcomeRecord>): string {
  const { name, ruleType, message, status, emitWarning, properties = {} } = record
  const fields: [string, JsonValue | undefined][] = [
    ['name', name || undefined],
    ['ruleType', ruleType],
    ['message', message || undefined],
    ['status', status],
    ['emitWarning', emitWarning || undefined],
    ['properties', Object.keys(properties).length > 0 ? properties : undefined],
  ]
  const written: string[] = []
  for (const [key, value] of fields) {
    if (value !== undefined) written.push(`"${key}":${goJson(value)}`)
  }
  return `{${written.join(',')}}`
}

function fits(text: string, maxBytes: number): boolean {
  return text.length * MAX_BYTES_PER_UNIT <= maxBytes || utf8(text).length <= maxBytes
}

/**
 * Adds the object's outcomes annotation if the seal holds its hash. Validate needs it only to
 * explain a failure.
 */
export async function withRecords(
  seal: IncomingSeal,
  { object }: AdmissionRequest,
): Promise<IncomingSeal> {
  const text = getAnnotation(object, OUTCOMES_ANNOTATION)
  const hash = seal.opened?.record
  const isOurs = text !== undefined && hash !== undefined && hash === (await recordHash(text))
  return isOurs ? { ...seal, records: readOutcomes(text) } : seal
}

/**
 * Like `withRecords`, but only if an earlier webhook of this request wrote the seal. A seal carried
 * over from the old object still proves its facts, but its messages were about that object.
 */
export async function withEarlierWebhooks(
  seal: IncomingSeal,
  request: AdmissionRequest,
): Promise<IncomingSeal> {
  const isOld = seal.opened?.text === getAnnotation(request.oldObject, SEAL_ANNOTATION)
  return isOld ? seal : withRecords(seal, request)
}
