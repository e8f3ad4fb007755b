import { AdmissionError } from '../../../errors.ts'
import { fieldAt, stringAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { MAX_YAML_REPLY_CHARS } from '../../../limits/api-server.ts'
import { parseYaml } from '../../../yaml.ts'
import { type CallFailure, clientFailure } from './failure.ts'
import { cannotUnmarshal, getJsonType, parseLeniently, withoutByteOrderMark } from './go-json.ts'

const TYPE_META =
  'struct { APIVersion string "json:\\"apiVersion,omitempty\\""; Kind string "json:\\"kind,omitempty\\"" }'

/** The members that are read: path, JSON type, Go struct, Go type, and the Go type of any items. */
const MEMBERS: readonly (readonly [string, string, string, string, string?])[] = [
  ['response', 'object', 'AdmissionReview', 'v1.AdmissionResponse'],
  ['response.uid', 'string', 'AdmissionResponse', 'types.UID'],
  ['response.allowed', 'bool', 'AdmissionResponse', 'bool'],
  ['response.status', 'object', 'AdmissionResponse', 'v1.Status'],
  ['response.status.status', 'string', 'Status', 'string'],
  ['response.status.code', 'number', 'Status', 'int32'],
  ['response.status.message', 'string', 'Status', 'string'],
  ['response.status.reason', 'string', 'Status', 'v1.StatusReason'],
  ['response.status.details', 'object', 'Status', 'v1.StatusDetails'],
  ['response.patchType', 'string', 'AdmissionResponse', 'v1.PatchType'],
  ['response.auditAnnotations', 'object', 'AdmissionResponse', 'map[string]string', 'string'],
  ['response.warnings', 'array', 'AdmissionResponse', '[]string', 'string'],
]

/** An AdmissionReview of this version whose members have their types. Throws `CallFailure`. */
export function decodeReview(body: string, apiVersion: string): JsonObject {
  const review = parseBody(body) ?? {}
  if (!isJsonObject(review)) throw undecodable(cannotUnmarshal(review, TYPE_META))
  const error = kindError(review, apiVersion) ?? memberError(review) ?? patchMemberError(review)
  if (error !== undefined) throw clientFailure(error)
  return review
}

/** Whatever the content type says, a body that does not start like a JSON object is read as YAML. */
function parseBody(sent: string): JsonValue | undefined {
  const body = withoutByteOrderMark(sent)
  if (body.trimStart().startsWith('{')) {
    const parsed = parseLeniently(body)
    if ('error' in parsed) throw undecodable(parsed.error)
    return parsed.value
  }
  if (body.length > MAX_YAML_REPLY_CHARS) throw undecodable('the body is not a JSON object')
  try {
    return parseYaml(body)[0]
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? clientFailure(`yaml: ${thrown.message}`) : thrown
  }
}

function undecodable(cause: string): CallFailure {
  return clientFailure(`couldn't get version/kind; json parse error: ${cause}`)
}

const KNOWN_KINDS = /^(admission\.k8s\.io\/v1(beta1)? AdmissionReview|v1 Status)$/

function kindError(review: JsonObject, expected: string): string | undefined {
  const apiVersion = stringAt(review, 'apiVersion') || expected
  const kind = stringAt(review, 'kind') || 'AdmissionReview'
  if (!KNOWN_KINDS.test(`${apiVersion} ${kind}`)) {
    return `no kind ${JSON.stringify(kind)} is registered for version ${JSON.stringify(apiVersion)} in scheme "pkg/util/webhook/client.go:71"`
  }
  const from = `(${apiVersion.split('/').at(-1)}.${kind})`
  const to = `(${expected.split('/').at(-1)}.AdmissionReview)`
  return from === to ? undefined : `converting ${from} to ${to}: unknown conversion`
}

function memberError(review: JsonObject): string | undefined {
  for (const [path, type, struct, goType, itemType] of MEMBERS) {
    const value = fieldAt(review, ...path.split('.')) ?? null
    if (value === null) continue
    const fits = getJsonType(value) === type && (type !== 'number' || Number.isInteger(value))
    if (!fits) return cannotUnmarshal(value, goType, `${struct}.${path}`)
    if (itemType === undefined) continue
    const items: JsonValue[] = Object.values(value)
    const item = items.find((each) => each !== null && getJsonType(each) !== itemType)
    if (item !== undefined) return cannotUnmarshal(item, itemType, `${struct}.${path}`)
  }
  return undefined
}

/** A patch that was not encoded is taken for a list of bytes, so an empty list passes as no patch. */
function patchMemberError(review: JsonObject): string | undefined {
  const patch = fieldAt(review, 'response', 'patch') ?? ''
  if (typeof patch === 'string') return undefined
  const field = 'AdmissionResponse.response.patch'
  if (!Array.isArray(patch)) return cannotUnmarshal(patch, '[]uint8', field)
  return patch[0] === undefined ? undefined : cannotUnmarshal(patch[0], 'uint8', field)
}
