import type { IncomingMessage } from 'node:http'
import { Agent, request } from 'node:https'
import { bodyOf } from '#functions/local/loopback.ts'

/** Sends one request to an API server and gives the body of its answer. Throws what the server refuses. */
export type Api = (method: 'GET' | 'POST' | 'PATCH', path: string, body?: object) => Promise<string>

/** For polling and for load, where starting kubectl each time would cost more than the request. */
export function apiClient(server: string, ca: string, token: string): Api {
  const agent = new Agent({ ca, keepAlive: true, timeout: 30_000 })
  return async (method, path, body) => {
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`${server}${path}`, { method, headers, agent }, resolve)
        .on('error', reject)
        .end(JSON.stringify(body))
    })
    const text = (await bodyOf(response)).toString('utf8')
    if (response.statusCode! >= 300)
      throw new Error(`${method} ${path}: ${response.statusCode} ${text}`)
    return text
  }
}
