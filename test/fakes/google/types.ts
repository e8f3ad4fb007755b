import type { IncomingHttpHeaders } from 'node:http'

export interface Call {
  method: string
  url: URL
  headers: IncomingHttpHeaders
  body: string
}

export interface Answer {
  status: number
  body: Record<string, unknown>
}

/** Whom an access token stands for, and its scopes without their common start. */
export interface Grant {
  principal: string
  scopes: string[]
}

const STATUSES = {
  INVALID_ARGUMENT: 400,
  FAILED_PRECONDITION: 400,
  UNAUTHENTICATED: 401,
  PERMISSION_DENIED: 403,
  NOT_FOUND: 404,
}

/** An error of a Google API. Its message echoes the request, so that tests notice if it is shown. */
export function refuse(call: Call, status: keyof typeof STATUSES, ...details: object[]): Answer {
  const code = STATUSES[status]
  const message = `${call.headers.authorization} ${call.body}`
  return { status: code, body: { error: { code, status, message, details } } }
}

/** A JSON object, or an empty one. */
export function parseObject(text: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(text))
  } catch {
    return {}
  }
}
