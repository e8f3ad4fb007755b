import { type AdmissionError, type Diagnostic, type ErrorCode, isOutage } from '../errors.ts'
import {
  MAX_AUDIT_VALUE_CHARS,
  MAX_CAUSE_CHARS,
  MAX_LISTED_ERRORS,
  MAX_WARNING_CHARS,
  MAX_WARNINGS_CHARS,
} from '../limits/review.ts'
import { truncate } from '../truncate.ts'
import { appendContact, formatContactWarning } from './contact.ts'
import { encodePatch } from './patch.ts'
import {
  ADMISSION_API_VERSION,
  type AdmissionResponse,
  type AdmissionStatus,
  type Decision,
} from './types.ts'

/** The webhook that answers: only a mutating one may return a patch. */
export type Phase = 'mutate' | 'validate'

/** An AdmissionReview response. */
export interface ResponseReview {
  apiVersion: typeof ADMISSION_API_VERSION
  kind: 'AdmissionReview'
  response: AdmissionResponse
}

/**
 * The AdmissionReview that carries a decision. It passes the API server's response checks whatever
 * the decision holds: a denial has a code ≥ 400, a message and no patch; a validate response never
 * has a patch; warnings and audit annotations are cleaned and cut to what the API server keeps.
 * The contact ends a denial, or else the warnings about a failure.
 */
export function toReview(
  uid: string,
  decision: Decision,
  phase: Phase,
  contact?: string,
): ResponseReview {
  const response: AdmissionResponse = { uid, allowed: decision.allowed }
  if (!decision.allowed) response.status = toStatus(decision.status, contact)
  else if (phase === 'mutate' && decision.patch.length > 0) {
    response.patch = encodePatch(decision.patch)
    response.patchType = 'JSONPatch'
  }
  const last =
    contact && decision.allowed && decision.warnsOfFailure ? [formatContactWarning(contact)] : []
  const room = MAX_WARNINGS_CHARS - last.join().length
  const warnings = [...cleanWarnings(decision.warnings, room), ...last]
  if (warnings.length > 0) response.warnings = warnings
  const auditAnnotations = cleanAuditAnnotations(decision.auditAnnotations)
  if (Object.keys(auditAnnotations).length > 0) response.auditAnnotations = auditAnnotations
  return { apiVersion: ADMISSION_API_VERSION, kind: 'AdmissionReview', response }
}

/** Optional parts of a decision that admits. */
export type AdmitOptions = Partial<Omit<Decision, 'allowed' | 'status'>>

/** A decision that admits. */
export function admitted(parts: AdmitOptions = {}): Decision {
  return { allowed: true, patch: [], warnings: [], auditAnnotations: {}, record: {}, ...parts }
}

/** How a denial is coded: 403 `Forbidden` unless said otherwise. */
export interface DenialOptions {
  code?: number
  reason?: string
  causes?: readonly Diagnostic[]
}

/** A decision that denies with this message. */
export function denied(message: string, options: DenialOptions = {}): Decision {
  const status: AdmissionStatus = {
    status: 'Failure',
    code: options.code ?? 403,
    reason: options.reason ?? 'Forbidden',
    message,
  }
  const causes = options.causes ?? []
  if (causes.length > 0) {
    status.details = {
      causes: causes.slice(0, MAX_LISTED_ERRORS).map(({ path, message: text }) => ({
        reason: 'FieldValueInvalid',
        message: text,
        field: path,
      })),
    }
  }
  return {
    allowed: false,
    status,
    patch: [],
    warnings: [],
    auditAnnotations: {},
    record: {},
  }
}

/** A decision that denies because of an error, with the HTTP code and the reason that fit it. */
export function errorDecision(error: AdmissionError): Decision {
  const [code, reason] = statusOf(error)
  const decision = denied(error.message, { code, reason, causes: error.errors })
  return { ...decision, record: { error: error.code } }
}

const STATUS: Partial<Record<ErrorCode, readonly [number, string]>> = {
  REVIEW_INVALID: [400, 'BadRequest'],
  JSON_INVALID: [400, 'BadRequest'],
  REQUEST_TOO_LARGE: [413, 'RequestEntityTooLarge'],
  CONTENT_TYPE_UNSUPPORTED: [415, 'UnsupportedMediaType'],
  IMAGE_LIST_INVALID: [422, 'Invalid'],
  IMAGE_REFERENCE_INVALID: [422, 'Invalid'],
  TOO_MANY_REVIEWS: [429, 'TooManyRequests'],
  INTERNAL: [500, 'InternalError'],
}

function statusOf(error: AdmissionError): readonly [number, string] {
  return STATUS[error.code] ?? (isOutage(error) ? [503, 'ServiceUnavailable'] : [403, 'Forbidden'])
}

function toStatus(
  status: AdmissionStatus | undefined,
  contact: string | undefined,
): AdmissionStatus {
  const code = status?.code ?? 0
  const causes = status?.details?.causes ?? []
  return {
    ...(causes.length === 0 ? {} : { details: { causes: toCauses(causes) } }),
    status: 'Failure',
    code: Number.isInteger(code) && code >= 400 && code <= 599 ? code : 400,
    reason: status?.reason || 'Forbidden',
    message: denialMessage(status, contact),
  }
}

type Causes = NonNullable<AdmissionStatus['details']>['causes']

/** Keeps as many causes as fit, because all of them could exceed the response size limit. */
function toCauses(causes: Causes): Causes {
  return causes
    .slice(0, MAX_LISTED_ERRORS)
    .map((cause) => ({ ...cause, message: truncate(cause.message, MAX_CAUSE_CHARS) }))
}

/** The API server drops warnings with control characters; JSON cannot carry lone surrogates. */
const UNPRINTABLE = /[^ -~\u00a0-\ud7ff\ue000-\u{10ffff}]/gu

/**
 * One line per warning, without duplicates. The API server takes them whole while their total fits;
 * past that each is cut as it would cut them, and a last one counts those left out.
 */
function cleanWarnings(warnings: readonly string[], maxChars: number): string[] {
  const lines = warnings.map((each) => each.replace(/\s+/g, ' ').replace(UNPRINTABLE, '').trim())
  const whole = [...new Set(lines)].filter((warning) => warning !== '')
  if (whole.reduce((sum, each) => sum + [...each].length, 0) <= maxChars) return whole
  const distinct = [...new Set(whole.map(cutWarning))]
  const out: string[] = []
  let chars = 0
  for (const warning of distinct) {
    chars += [...warning].length
    // Room is reserved for a last warning that says how many were omitted.
    if (chars > maxChars - MAX_WARNING_CHARS && out.length < distinct.length - 1) {
      return [...out, `and ${distinct.length - out.length} more warnings`]
    }
    out.push(warning)
  }
  return out
}

/**
 * Audit annotations whose keys make `<webhook>/<key>` a qualified name, as the API server requires;
 * two keys that become the same get a numeric suffix, because the API server keeps only the first.
 */
export function cleanAuditAnnotations(
  annotations: Readonly<Record<string, string>>,
): Record<string, string> {
  const out: Record<string, string> = {}
  for (const [key, value] of Object.entries(annotations)) {
    const base = cleanKey(key)
    let name = base
    for (let n = 2; Object.hasOwn(out, name); n++) name = `${base.slice(0, 58)}.${n}`
    out[name] = truncate(value.toWellFormed(), MAX_AUDIT_VALUE_CHARS)
  }
  return out
}

function cleanKey(key: string): string {
  const name = key
    .replace(/[^A-Za-z0-9_.-]/g, '_')
    .slice(0, 63)
    .replace(/^[^A-Za-z0-9]+|[^A-Za-z0-9]+$/g, '')
  return name === '' ? 'annotation' : name
}

/** Returns a denial message that is never empty and short enough for a terminal. */
export function denialMessage(status: AdmissionStatus | undefined, contact?: string): string {
  return appendContact(status?.message.trim() || 'denied without explanation', contact)
}

/** The API server counts a warning in code points, where `truncate` counts UTF-16 code units. */
function cutWarning(warning: string): string {
  const characters = [...warning]
  if (characters.length <= MAX_WARNING_CHARS) return warning
  return `${characters.slice(0, MAX_WARNING_CHARS - 1).join('')}…`
}
