import type { Phase } from '../../../admission/response.ts'
import { ADMISSION_API_VERSION } from '../../../admission/types.ts'
import type { JsonObject } from '../../../json.ts'
import { readOperations } from './patch.ts'
import { type HookResponse, readResponse } from './response.ts'

/** An answer that the API server accepts, with its patch decoded. */
export interface AcceptedResponse
  extends Pick<HookResponse, 'allowed' | 'warnings' | 'auditAnnotations'> {
  patch: readonly JsonObject[]
  status: JsonObject | undefined
}

/** Reads the answer to a v1 review as the chain does. Throws `CallFailure`. */
export function readAcceptedResponse(body: string, uid: string, phase: Phase): AcceptedResponse {
  const response = readResponse(body, { uid, phase, apiVersion: ADMISSION_API_VERSION })
  const { allowed, status, warnings, auditAnnotations } = response
  return {
    allowed,
    patch: allowed ? readOperations(response) : [],
    status: Object.keys(status).length > 0 ? status : undefined,
    warnings,
    auditAnnotations,
  }
}
