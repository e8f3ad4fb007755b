import type { Phase } from '../../../admission/response.ts'
import { ADMISSION_API_VERSION } from '../../../admission/types.ts'
import { fromBase64 } from '../../../bytes.ts'
import { objectAt, stringAt, stringsAt } from '../../../json/fields.ts'
import { isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { decodeReview } from './decode.ts'
import { CallFailure, clientFailure } from './failure.ts'

/** An AdmissionResponse that passed the API server's checks. */
export interface HookResponse {
  allowed: boolean
  status: JsonObject
  /** The text of the patch; empty for none. */
  patch: string
  patchType: string
  warnings: readonly string[]
  auditAnnotations: Readonly<Record<string, string>>
}

interface SentReview {
  uid: string
  phase: Phase
  apiVersion: string
}

/** Decodes and checks the body of a webhook's answer. Throws `CallFailure`. */
export function readResponse(body: string, sent: SentReview): HookResponse {
  const review = decodeReview(body, sent.apiVersion)
  const { response } = review
  if (!isJsonObject(response)) throw invalidResponse('webhook response was absent')
  const patch = patchText(stringAt(response, 'patch'))
  // In v1beta1 nothing else is checked, and any patch is a JSON patch.
  const isChecked = sent.apiVersion === ADMISSION_API_VERSION
  const error = identityError(review, sent) ?? patchError(patch, response.patchType, sent.phase)
  if (isChecked && error !== undefined) throw invalidResponse(error)
  const annotations = objectAt(response, 'auditAnnotations')
  return {
    allowed: response.allowed === true,
    status: objectAt(response, 'status'),
    patch: sent.phase === 'mutate' ? patch : '',
    patchType: isChecked ? stringAt(response, 'patchType') : 'JSONPatch',
    warnings: stringsAt(response, 'warnings'),
    auditAnnotations: Object.fromEntries(
      Object.keys(annotations).map((key) => [key, stringAt(annotations, key)]),
    ),
  }
}

function invalidResponse(cause: string): CallFailure {
  return new CallFailure(`received invalid webhook response: ${cause}`)
}

function identityError(review: JsonObject, { uid, apiVersion }: SentReview): string | undefined {
  const answered = stringAt(review, 'response', 'uid')
  if (answered !== uid) return `expected response.uid="${uid}", got ${JSON.stringify(answered)}`
  const found = `${stringAt(review, 'apiVersion') || '/'}, Kind=${stringAt(review, 'kind')}`
  const expected = `${apiVersion}, Kind=AdmissionReview`
  return found === expected ? undefined : `expected webhook response of ${expected}, got ${found}`
}

function patchError(patch: string, type: JsonValue | undefined, phase: Phase): string | undefined {
  const hasType = typeof type === 'string'
  if (patch === '' && !hasType) return undefined
  if (phase === 'validate') {
    return `validating webhook may not return response.${patch === '' ? 'patchType' : 'patch'}`
  }
  if (!hasType) return 'webhook returned response.patch but not response.patchType'
  if (patch === '') return 'webhook returned response.patchType but not response.patch'
  return type === '' ? 'webhook returned invalid response.patchType of ""' : undefined
}

/** Go's decoder skips line breaks in base64, and replaces bytes that are not UTF-8. */
function patchText(base64: string): string {
  const joined = base64.replace(/[\r\n]/g, '')
  const bytes = fromBase64(joined)
  if (bytes !== undefined) return new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
  const illegal = joined.search(/[^A-Za-z0-9+/]/)
  const at = illegal < 0 ? joined.length - (joined.length % 4) : illegal
  throw clientFailure(`illegal base64 data at input byte ${at}`)
}
