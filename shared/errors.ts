/** Every error the engine can report. Codes are stable; messages may change. */
export type ErrorCode =
  // the wire
  | 'REVIEW_INVALID'
  | 'JSON_INVALID'
  | 'YAML_INVALID'
  | 'PATCH_INVALID'
  | 'REQUEST_TOO_LARGE'
  | 'CONTENT_TYPE_UNSUPPORTED'
  | 'TOO_MANY_REVIEWS'
  // what operators write
  | 'CONFIG_INVALID'
  | 'SECRET_UNAVAILABLE'
  | 'POLICY_INVALID'
  | 'POLICY_UNSUPPORTED'
  | 'POLICY_BUNDLE_REFUSED'
  | 'POLICY_BUNDLE_UNAVAILABLE'
  // expressions
  | 'CEL_PARSE'
  | 'CEL_CHECK'
  | 'CEL_PROGRAM'
  | 'CEL_EVALUATION'
  // images and registries
  | 'IMAGE_REFERENCE_INVALID'
  | 'IMAGE_LIST_INVALID'
  | 'REGISTRY_FORBIDDEN_ADDRESS'
  | 'REGISTRY_NOT_FOUND'
  | 'REGISTRY_UNAUTHORIZED'
  | 'REGISTRY_REFUSED'
  | 'REGISTRY_UNREACHABLE'
  | 'REGISTRY_THROTTLED'
  | 'REGISTRY_RESPONSE_INVALID'
  | 'REGISTRY_DIGEST_MISMATCH'
  | 'REGISTRY_INCOMPLETE'
  | 'REGISTRY_TOO_LARGE'
  | 'REGISTRY_BUDGET_SPENT'
  // clusters, and requests that policies make
  | 'CLUSTER_REFUSED'
  | 'CLUSTER_UNAVAILABLE'
  | 'CLUSTER_RESPONSE_INVALID'
  | 'HTTP_REFUSED'
  | 'HTTP_UNAVAILABLE'
  // keys, signatures and seals
  | 'KEY_INVALID'
  | 'KMS_REFERENCE_INVALID'
  | 'KMS_REFUSED'
  | 'KMS_UNAVAILABLE'
  | 'SIGNATURE_MALFORMED'
  | 'SIGNATURE_UNSUPPORTED'
  | 'SIGNATURE_REVOKED'
  | 'SIGNATURE_LOG_UNKNOWN'
  | 'ATTESTATIONS_UNORDERED'
  | 'REVOCATION_UNKNOWN'
  | 'SEAL_KEY_UNAVAILABLE'
  | 'SEAL_TOO_LARGE'
  // the command line
  | 'COMMAND_FAILED'
  // time
  | 'DEADLINE_EXCEEDED'
  | 'INTERNAL'

/** Codes where the same call may succeed a moment later; everything else is final. */
const TRANSIENT: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  'SECRET_UNAVAILABLE',
  'POLICY_BUNDLE_UNAVAILABLE',
  'REGISTRY_UNREACHABLE',
  'REGISTRY_THROTTLED',
  'CLUSTER_UNAVAILABLE',
  'HTTP_UNAVAILABLE',
  'KMS_UNAVAILABLE',
  'REVOCATION_UNKNOWN',
  'DEADLINE_EXCEEDED',
  'TOO_MANY_REVIEWS',
  'SEAL_KEY_UNAVAILABLE',
])

/** One thing wrong with an input: where it is and what is wrong with it. */
export interface Diagnostic {
  /** A JSON path such as `request.kind`, or a location such as `policies/a.yaml:12:5`. */
  path: string
  /** The field at that location, such as `spec.attestors[0]`. It is printed before the message. */
  field?: string | undefined
  message: string
  /** The policy that the message names, so that what is said of many can be printed once. */
  policy?: string
}

/** Why an outside call failed, where an HTTP status does not say it. */
export type CallFailure =
  | 'connection-failed'
  /** The call's own time ran out. */
  | 'timeout'
  /** The request's time ran out during the call. */
  | 'deadline'
  /** Its answer was no longer needed, which says nothing about the service. */
  | 'cancelled'
  /** The circuit breaker did not let the call through. */
  | 'skipped'
  | 'forbidden-address'
  /** A command's `--offline` did not let the call through. */
  | 'offline'
  | 'redirect'
  | 'too-large'
  | 'no-credential'
  /** The registry has said that it has no image of that name. */
  | 'tag-not-found'
  | 'digest-not-found'
  | 'untrusted-token-service'

/** What is known about a failed outside call. Code decides by these fields, never by a message. */
export interface FailedCall {
  /** The `host` or `host:port` that was called, before any redirect. */
  readonly host?: string | undefined
  /** The HTTP status of its response. */
  readonly status?: number | undefined
  readonly reason?: CallFailure | undefined
  /** The platform's code for a failed connection, such as `ECONNREFUSED`. */
  readonly networkCode?: string | undefined
  /** The host of the mirror, or of the copy's origin, that was called, if its failure decides the result. */
  readonly mirror?: string | undefined
  /** The errors of other sources that were asked the same, which the message reports too. */
  readonly others?: readonly AdmissionError[] | undefined
}

const CALL_FIELDS = ['host', 'status', 'reason', 'networkCode', 'mirror', 'others'] as const

/** What an error is about. */
export interface ErrorSubject {
  /** The start of the message, such as `GET ghcr.io/v2/`. */
  what: string
  /** The repository of a registry that `what` names, or a part of which it names. */
  repository?: { host: string; repository: string } | undefined
}

/** A message in parts, for a reader who is told the repository in another way. */
interface MessageParts extends Pick<ErrorSubject, 'repository'> {
  /** What has failed, without the subject. */
  detail?: string | undefined
  /** What callers have added, such as advice. */
  remarks?: readonly string[] | undefined
}

const PART_FIELDS = ['repository', 'detail', 'remarks'] as const

type ErrorOptions = FailedCall & MessageParts & { cause?: unknown; errors?: readonly Diagnostic[] }

/** How the errors of a call are named. */
export interface CallName extends ErrorSubject {
  code: ErrorCode
  host?: string | undefined
}

/**
 * An error with a code from one closed union. A verdict is never an AdmissionError: "we know: no"
 * is a value, "we could not tell" carries one of these. The result of a policy becomes allow or deny
 * in `policy/decide.ts`, and an error that ends the whole request in its route's handler.
 * Messages hold no token, no credential, no object body and no URL query.
 *
 * An error takes the fields of `FailedCall` from its cause, unless it is given its own. So they
 * outlast every rewording on the way up.
 */
export class AdmissionError extends Error {
  override readonly name = 'AdmissionError'
  readonly code: ErrorCode
  /** Every bad path, when the error is in a document or a request. */
  readonly errors: readonly Diagnostic[]
  declare readonly host: FailedCall['host']
  declare readonly status: FailedCall['status']
  declare readonly reason: FailedCall['reason']
  declare readonly networkCode: FailedCall['networkCode']
  declare readonly mirror: FailedCall['mirror']
  declare readonly others: FailedCall['others']
  declare readonly repository: MessageParts['repository']
  declare readonly detail: MessageParts['detail']
  declare readonly remarks: MessageParts['remarks']

  constructor(code: ErrorCode, message: string, options: ErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    this.errors = options.errors ?? []
    const inherited: FailedCall = options.cause instanceof AdmissionError ? options.cause : {}
    // The properties are not enumerable, so that no printed or stored error gains a member.
    const define = (name: string, value: unknown) =>
      value === undefined || Object.defineProperty(this, name, { value })
    for (const name of CALL_FIELDS) define(name, options[name] ?? inherited[name])
    for (const name of PART_FIELDS) define(name, options[name])
  }

  /** Returns an error of this class with the message `SUBJECT: DETAIL`. */
  static about(
    subject: ErrorSubject | string,
    code: ErrorCode,
    detail: string,
    options?: ErrorOptions,
  ) {
    const { what, repository } =
      typeof subject === 'string' ? ({ what: subject } as ErrorSubject) : subject
    return new this(code, `${what}: ${detail}`, { repository, detail, ...options })
  }

  /** Like `about`, for a status. `said` starts with it. */
  static answered(
    subject: ErrorSubject | string,
    code: ErrorCode,
    said: string,
    options?: ErrorOptions,
  ) {
    const detail = `the registry answered ${said}`
    // biome-ignore lint/complexity/noThisInStatic: a subclass makes errors of its own class.
    return this.about(subject, code, `answered ${said}`, { detail, ...options })
  }

  /** Returns an error with these remarks at the end of the message, and this one as its cause. */
  append(remarks: readonly string[], code = this.code, options?: FailedCall): AdmissionError {
    return new AdmissionError(code, [this.message, ...remarks].join('; '), {
      cause: this,
      repository: this.repository,
      detail: this.detail,
      remarks: [...(this.remarks ?? []), ...remarks],
      ...options,
    })
  }

  /** True when the same call may succeed a moment later (throttling, 5xx, timeout). */
  get transient(): boolean {
    return TRANSIENT.has(this.code)
  }
}

/** Returns an AdmissionError as it is, and wraps anything else as `INTERNAL`. */
export function toAdmissionError(thrown: unknown, doing: string): AdmissionError {
  if (thrown instanceof AdmissionError) return thrown
  const text = thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : String(thrown)
  return new AdmissionError('INTERNAL', `${doing}: ${text}`, { cause: thrown })
}

/** True if the error, or that of another source that it reports, passes the test. */
export function hasFailedCall(error: FailedCall, test: (call: FailedCall) => boolean): boolean {
  return [error, ...(error.others ?? [])].some(test)
}

export const ERROR_CAUSES = [
  /** A service did not answer, so the same request may succeed later. */
  'outage',
  'tag-not-found',
  'digest-not-found',
  /** The registry is up, and withholds this image on purpose. */
  'image-refused',
  'signature-unsupported',
  /** Anything that an operator has to look into, such as a refused login or an unknown log. */
  'other',
] as const

export type ErrorCause = (typeof ERROR_CAUSES)[number]

/**
 * Tells why an error has prevented a verdict. A denial's status code and advice, the log's `cause`
 * and so the alarms, and the verified list all follow from this.
 */
export function classifyError({
  code,
  reason,
  transient,
  others = [],
}: AdmissionError): ErrorCause {
  if (code === 'REGISTRY_NOT_FOUND')
    return reason === 'tag-not-found' || reason === 'digest-not-found' ? reason : 'other'
  if (code === 'REGISTRY_REFUSED') return 'image-refused'
  if (code === 'SIGNATURE_UNSUPPORTED') return 'signature-unsupported'
  // Where the config rules the origin out, its mirrors are all that could have answered.
  if (code === 'REGISTRY_FORBIDDEN_ADDRESS') return others.some(isOutage) ? 'outage' : 'other'
  return transient && reason !== 'forbidden-address' ? 'outage' : 'other'
}

/** True if a service did not answer. A refusal, such as that of a disabled key, is an answer. */
export function isOutage(error: AdmissionError): boolean {
  return classifyError(error) === 'outage'
}

/** Ends a `switch` over a union: a member without a case does not compile. */
export function unreachable(value: never): never {
  throw new TypeError(`unreachable case: ${JSON.stringify(value)}`)
}

/**
 * The error as callers may see it. An unexpected error's text could hold anything, so it stays in
 * the log.
 */
export function toPublicError(error: AdmissionError): AdmissionError {
  return error.code === 'INTERNAL'
    ? new AdmissionError('INTERNAL', 'Countersign failed internally; see the function log')
    : error
}
