import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { readRequestBody } from '#cli/http/loopback.ts'

/** Sends one request to an API server and gives the body of its answer. Throws what the server refuses. */
export type Api = (
  method: 'GET' | 'POST' | 'PUT' | 'PATCH',
  path: string,
  body?: object,
) => Promise<string>

/** Sends one request, and gives the answer whatever its status. */
export type Send = (
  method: string,
  path: string,
  body?: object,
  contentType?: string,
  otherHeaders?: Record<string, string>,
) => Promise<{ code: number; text: string; warnings: string[] }>

export function apiSender(server: string, ca: string, token: string): Send {
  const agent = new Agent({ ca, keepAlive: true, timeout: 30_000 })
  return async (method, path, body, contentType, otherHeaders) => {
    const usual = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
    const headers = {
      ...otherHeaders,
      authorization: `Bearer ${token}`,
      'content-type': contentType ?? usual,
      // Node frames the body of a DELETE only if it is told how.
      ...(body && { 'transfer-encoding': 'chunked' }),
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${server}${path}`, { method, headers, agent }, resolve)
        .on('error', reject)
        .end(JSON.stringify(body))
    })
    const { warning = [] } = response.headersDistinct
    return {
      code: response.statusCode!,
      text: (await readRequestBody(response)).toString('utf8'),
      warnings: warning.map((header) =>
        JSON.parse(Buffer.from(header.slice(header.indexOf('"')), 'latin1').toString()),
      ),
    }
  }
}

/** For polling and for load, where starting kubectl each time would cost more than the request. */
export function apiClient(server: string, ca: string, token: string): Api {
  const send = apiSender(server, ca, token)
  return async (method, path, body) => {
    const { code, text } = await send(method, path, body)
    if (code >= 300) throw new Error(`${method} ${path}: ${code} ${text}`)
    return text
  }
}
