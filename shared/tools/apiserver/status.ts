import type { GroupVersionKind, GroupVersionResource } from '../../admission/types.ts'
import { objectsAt, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'

/** `metav1.Status` of a refused request. */
export interface ServerStatus {
  code: number
  reason: string
  message: string
  details?: JsonObject
}

/** Ends a request at whatever stage throws it. The chain returns it as the verdict. */
export class StatusError extends Error {
  override readonly name = 'StatusError'
  readonly status: ServerStatus

  constructor(status: ServerStatus) {
    super(status.message)
    this.status = status
  }
}

export type GroupResource = Pick<GroupVersionResource, 'group' | 'resource'>

/** `pods`, `deployments.apps` or `deployments.apps/scale`. */
export function resourceText({ group, resource }: GroupResource, subresource = ''): string {
  return resource + (group && `.${group}`) + (subresource && `/${subresource}`)
}

export function badRequest(message: string): StatusError {
  return new StatusError({ code: 400, reason: 'BadRequest', message })
}

export function internalError(cause: string): StatusError {
  return new StatusError({
    code: 500,
    reason: 'InternalError',
    message: `Internal error occurred: ${cause}`,
    details: { causes: [{ message: cause }] },
  })
}

/** The cause of an internal error, and the message of any other. */
export function getCause({ reason, details, message }: ServerStatus): string {
  const [cause] = reason === 'InternalError' ? objectsAt(details, 'causes') : []
  return stringAt(cause, 'message') || message
}

export function tooLargeToStore(): StatusError {
  return plainError('etcdserver: request is too large')
}

export function forbidden(resource: GroupResource, name: string, cause: string): StatusError {
  const subject = name === '' ? resourceText(resource) : named(resource, name)
  return about(resource, name, 403, 'Forbidden', `${subject} is forbidden: ${cause}`)
}

export function notFound(resource: GroupResource, name: string): StatusError {
  return about(resource, name, 404, 'NotFound', `${named(resource, name)} not found`)
}

export function alreadyExists(resource: GroupResource, name: string): StatusError {
  return about(resource, name, 409, 'AlreadyExists', `${named(resource, name)} already exists`)
}

export function conflict(resource: GroupResource, name: string, cause: string): StatusError {
  const message = `Operation cannot be fulfilled on ${named(resource, name)}: ${cause}`
  return about(resource, name, 409, 'Conflict', message)
}

function named(resource: GroupResource, name: string): string {
  return `${resourceText(resource)} ${JSON.stringify(name)}`
}

function about(
  { group, resource }: GroupResource,
  name: string,
  code: number,
  reason: string,
  message: string,
): StatusError {
  const details = { ...(name && { name }), ...(group && { group }), kind: resource }
  return new StatusError({ code, reason, message, details })
}

const CAUSE_REASONS = {
  'Required value': 'FieldValueRequired',
  'Invalid value': 'FieldValueInvalid',
  'Unsupported value': 'FieldValueNotSupported',
  'Duplicate value': 'FieldValueDuplicate',
  'Not found': 'FieldValueNotFound',
  Forbidden: 'FieldValueForbidden',
  'Too long': 'FieldValueTooLong',
  'Too many': 'FieldValueTooMany',
  'Internal error': 'InternalError',
} as const

/** One finding of the API server's validation, printed as `path: type: value: detail`. */
export interface FieldError {
  /** `spec.containers[0].name` or `data[key]`. */
  path: string
  type: keyof typeof CAUSE_REASONS
  /** The value as the API server prints it, quotes included. */
  value?: string
  detail?: string
  /** The value of a custom resource has another type than its schema. */
  isWrongType?: true
  /** Where in a CEL expression the error is. */
  offset?: number
}

export function fieldErrorText(error: FieldError): string {
  return `${error.path}: ${causeText(error)}`
}

export function causeText({ type, value, detail }: FieldError): string {
  return [type, value, detail].filter(Boolean).join(': ')
}

export function invalid(
  { group, kind }: GroupVersionKind,
  name: string,
  errors: readonly FieldError[],
): StatusError {
  const subject = named({ group, resource: kind }, name)
  const causes = errors.map((error) => ({
    reason: CAUSE_REASONS[error.type],
    message: causeText(error),
    field: error.path,
  }))
  return new StatusError({
    code: 422,
    reason: 'Invalid',
    message: `${subject} is invalid: ${aggregate(errors.map(fieldErrorText))}`,
    details: { ...(name && { name }), ...(group && { group }), kind, causes },
  })
}

/** Several errors as Kubernetes joins them: each text once, in brackets if more than one is left. */
export function aggregate(messages: readonly string[]): string {
  const distinct = [...new Set(messages)]
  return distinct.length > 1 ? `[${distinct.join(', ')}]` : (distinct[0] ?? '')
}

/** An error that the API server passes on as it is, which makes it a 500 without a reason. */
export function plainError(message: string): StatusError {
  return new StatusError({ code: 500, reason: '', message })
}
