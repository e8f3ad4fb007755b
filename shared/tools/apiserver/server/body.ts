import { utf8 } from '../../../bytes.ts'
import { stringAt, withFields, withMetadata } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue, stringifyJson } from '../../../json.ts'
import { MAX_SERVER_BODY_BYTES } from '../../../limits/api-server.ts'
import { DecodeError } from '../../../schema/types.ts'
import { getTypeMeta } from '../api-version.ts'
import type { ServedKind } from '../catalog.ts'
import { TYPES_MINOR } from '../kinds/load.ts'
import { describeLaterField, findMinorWithField, NotModelled } from '../kinds/newer.ts'
import { quoted } from '../kinds/validation/printed.ts'
import { badRequest, StatusError } from '../status.ts'
import type { RoutedRequest } from './route.ts'

/** True if a value takes more than `limit` bytes as JSON. */
export function isLargerThan(value: JsonValue, limit: number): boolean {
  if (sizeBound(value) <= limit) return false
  const text = stringifyJson(value)
  return text.length * 3 > limit && utf8(text).length > limit
}

/** Far cheaper than encoding. An escaped character takes six bytes, a 64-bit number fewer than 32. */
function sizeBound(value: JsonValue | undefined): number {
  if (typeof value === 'string') return 6 * value.length + 3
  let size = 32
  if (Array.isArray(value)) for (const item of value) size += sizeBound(item)
  else if (isJsonObject(value))
    for (const key in value) size += 6 * key.length + 3 + sizeBound(value[key])
  return size
}

export function entityTooLarge(cause: string): StatusError {
  const message = `Request entity too large: ${cause}`
  return new StatusError({ code: 413, reason: 'RequestEntityTooLarge', message })
}

export function checkBodySize(body: JsonValue): void {
  if (isLargerThan(body, MAX_SERVER_BODY_BYTES)) {
    throw entityTooLarge(`limit is ${MAX_SERVER_BODY_BYTES}`)
  }
}

/** The object of a POST or PUT, decoded and with its defaults. */
export function readBody(routed: RoutedRequest): JsonObject {
  const { gvk } = routed.resource.kind
  const expected = getTypeMeta(gvk)
  // Copying `expected` with a spread would give each object a hidden class of its own.
  const written: JsonObject = {
    apiVersion: expected.apiVersion,
    kind: expected.kind,
    ...routed.request.object,
  }
  checkBodySize(written)
  if (written.apiVersion !== expected.apiVersion) {
    throw badRequest(
      `the API version in the data (${stringAt(written, 'apiVersion')}) does not match the expected API version (${expected.apiVersion})`,
    )
  }
  const kind = stringAt(written, 'kind')
  const refusal = (cause: string) =>
    badRequest(`${kind} in version "${gvk.version}" cannot be handled as a ${gvk.kind}: ${cause}`)
  if (kind !== gvk.kind) throw refusal('unknown conversion')
  return decodeWritten(written, routed, refusal)
}

/**
 * Throws `NotModelled` for a field that the cluster's version has and the built-in types lack. If
 * such fields are only in a status that the request cannot write, drops the status instead, so that
 * the output of `kubectl get` can be sent.
 */
export function withoutNewerFields(
  written: JsonObject,
  { resource, run }: RoutedRequest,
): JsonObject {
  const { kind } = resource
  if (run.cluster.minor <= TYPES_MINOR || kind.custom) return written
  const newer = listUnknownFields(written, kind).flatMap((path) => {
    const minor = findMinorWithField(path, kind, run.cluster)
    return minor === undefined ? [] : { path, minor }
  })
  const writesStatus = resource.subresource === 'status' || resource.gvr.resource === 'nodes'
  const field = newer.find(({ path }) => writesStatus || !path.startsWith('status'))
  if (field !== undefined) throw new NotModelled(`the field ${field.path}`, field.minor)
  return newer.length > 0 ? withFields(written, { status: undefined }) : written
}

function listUnknownFields(written: JsonObject, kind: ServedKind): string[] {
  try {
    return kind.decode(written).unknownFields
  } catch (thrown) {
    // The error is reported later, when the request itself is decoded.
    if (thrown instanceof DecodeError) return []
    throw thrown
  }
}

/** Decodes what a client wrote, under its `fieldValidation`, and fills in the defaults. */
export function decodeWritten(
  written: JsonObject,
  routed: RoutedRequest,
  refusal: (cause: string) => StatusError,
): JsonObject {
  const { request, run } = routed
  const { kind } = routed.resource
  run.begin('request', 'decoding')
  try {
    const whole = kind.decode(written)
    const known = whole.unknownFields.length > 0 ? withoutNewerFields(written, routed) : written
    const { object, unknownFields } = known === written ? whole : kind.decode(known)
    const mode = stringAt(request.options, 'fieldValidation')
    const reported = mode === 'Ignore' ? [] : unknownFields
    const warnings = reported.map((path) => `unknown field ${quoted(path)}`)
    for (const path of reported) {
      const later = describeLaterField(path, kind, run.cluster.minor)
      if (later) run.assume(later)
    }
    if (mode === 'Strict' && warnings.length > 0) {
      throw new DecodeError(`strict decoding error: ${warnings.join(', ')}`, reported[0])
    }
    for (const warning of warnings) run.warn(warning)
    const defaulted = kind.withDefaults(object)
    const reason = 'defaults are filled in, and empty or unknown fields dropped'
    run.endChange(known, defaulted, { reason, warnings })
    return defaulted
  } catch (thrown) {
    if (!(thrown instanceof DecodeError)) throw thrown
    run.observer?.invalid(thrown.path, thrown.message)
    run.end({ outcome: 'denied', reason: thrown.message, place: request.locate?.(thrown.path) })
    throw refusal(thrown.message)
  }
}

/** The object in the namespace of the URL. A cluster-scoped object loses any that it names. */
export function inNamespace(object: JsonObject, namespace: string): JsonObject {
  const own = stringAt(object, 'metadata', 'namespace')
  if (own === namespace) return object
  if (own === '' || namespace === '')
    return withMetadata(object, { namespace: namespace || undefined })
  throw badRequest(
    'the namespace of the provided object does not match the namespace sent on the request',
  )
}
