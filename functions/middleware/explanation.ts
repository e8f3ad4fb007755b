import type { Decision } from '#shared/admission/types.ts'
import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import type { ErrorCode } from '#shared/errors.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'

/** The query parameter with which a command asks for an `Explanation`. No API server sends it. */
export const EXPLAIN_PARAMETER = 'explain'

/** The member `explanation` of a response, which gives as fields what its messages say. */
export interface Explanation {
  policies: readonly PolicyRecord[]
  /** The error that kept the policies from running. */
  error?: ErrorCode | undefined
}

/** Writes an AdmissionReview or an ImageReview, with an explanation if the request asks for one. */
export function formatResponse(
  request: { query(name: string): string | undefined },
  response: object,
  { record: { policies = [], error } }: Decision,
): string {
  if (request.query(EXPLAIN_PARAMETER) !== undefined)
    return JSON.stringify({ ...response, explanation: { policies, error } })
  // A response is JSON by construction; interfaces just have no index signature.
  return stringifyJson(response as JsonValue)
}
