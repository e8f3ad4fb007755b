import { applyPatch } from '../../../admission/patch.ts'
import { AdmissionError } from '../../../errors.ts'
import { stringAt } from '../../../json/fields.ts'
import { goJson, isJsonObject, type JsonObject, type JsonValue } from '../../../json.ts'
import { serverSideApply } from '../merge/apply.ts'
import { mergePatch } from '../merge/merge-patch.ts'
import { findRefusedNulls } from '../merge/nulls.ts'
import { strategicMerge } from '../merge/strategic.ts'
import { badRequest, conflict, invalid, StatusError } from '../status.ts'
import type { RequestPatch } from '../types.ts'
import { cannotUnmarshal } from '../webhooks/go-json.ts'
import { checkBodySize, decodeWritten, entityTooLarge, withoutNewerFields } from './body.ts'
import type { RoutedRequest } from './route.ts'

/** Operations in a client's JSON patch: the API server's own bound. */
const MAX_CLIENT_PATCH_OPERATIONS = 10_000

/** The object that a client's patch asks for, decoded. `live` is null where an apply creates it. */
export function readPatched(
  live: JsonObject | null,
  patch: RequestPatch,
  routed: RoutedRequest,
): JsonObject {
  routed.run.begin('request', 'patch')
  checkBodySize(patch.body)
  const patched = merged(live, patch, routed)
  const object = decodeWritten(patched, routed, (detail) => {
    const value = JSON.stringify(goJson(patched))
    const nothing = { group: '', version: '', kind: '' }
    return invalid(nothing, '', [{ path: 'patch', type: 'Invalid value', value, detail }])
  })
  if (patch.type === 'apply') checkApplied(patched, live, routed)
  return object
}

function checkApplied(applied: JsonObject, live: JsonObject | null, routed: RoutedRequest): void {
  const { resource, name } = routed
  const uid = stringAt(applied, 'metadata', 'uid')
  if (live === null && uid !== '') {
    const cause = `uid mismatch: the provided object specified uid ${uid}, and no existing object was found`
    throw conflict(resource.gvr, name, cause)
  }
  const nulls = resource.subresource === '' ? findRefusedNulls(applied, resource.kind) : []
  if (nulls.length > 0) throw invalid(resource.kind.gvk, name, nulls)
}

function merged(live: JsonObject | null, { type, body }: RequestPatch, routed: RoutedRequest) {
  const { kind, subresource } = routed.resource
  if (type === 'json') return jsonPatched(live ?? {}, body, routed)
  if (!isJsonObject(body)) {
    throw badRequest(`error decoding patch: ${cannotUnmarshal(body, 'map[string]interface {}')}`)
  }
  if (type === 'apply' || live === null) {
    const { options } = routed.request
    const manager = stringAt(options, 'fieldManager') || 'kubectl'
    return serverSideApply(live, withoutNewerFields(body, routed), kind, {
      manager,
      force: options?.force === true,
      subresource,
    })
  }
  if (type === 'merge') return mergePatch(live, body)
  if (!routed.parent.kind.custom) return strategicMerge(live, body, kind.schema)
  throw new StatusError({
    code: 415,
    reason: 'UnsupportedMediaType',
    message:
      'the body of the request was in an unknown format - accepted media types include: application/json-patch+json, application/merge-patch+json, application/apply-patch+yaml',
  })
}

function jsonPatched(live: JsonObject, body: JsonValue, { run }: RoutedRequest): JsonObject {
  if (!Array.isArray(body) || !body.every(isJsonObject)) {
    throw badRequest(`error decoding patch: ${cannotUnmarshal(body, '[]handlers.jsonPatchOp')}`)
  }
  if (body.length > MAX_CLIENT_PATCH_OPERATIONS) {
    throw entityTooLarge(
      `The allowed maximum operations in a JSON patch is ${MAX_CLIENT_PATCH_OPERATIONS}, got ${body.length}`,
    )
  }
  try {
    return applyPatch(live, body)
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    // The API server does not report the cause.
    run.end({ outcome: 'denied', reason: thrown.message })
    const message = 'the server rejected our request due to an error in our request'
    throw new StatusError({ code: 422, reason: 'Invalid', message })
  }
}
