import { Agent, request } from 'node:https'
import { performance } from 'node:perf_hooks'
import { type ProxiedRequest, ProxyRouter } from '#functions/adapters/http/proxy.ts'
import { abortAfter } from '#shared/timeout.ts'
import type { ProbeTarget } from './types.ts'

export interface TimedResponse {
  status: number
  text: string
  /** The `Date` header, epoch milliseconds. */
  date: number | undefined
  ms: number
}

/** Cap on the response body, characters; far above the size of a real review response. */
const MAX_RESPONSE_CHARS = 4_000_000
/** Longer than an API server ever waits, milliseconds. */
const TIMEOUT_MS = 35_000

/** The platform has answered 429. No check can conclude anything from that response. */
export class Throttled extends Error {
  readonly origin: string

  constructor(origin: string) {
    super(`${origin} answered 429`)
    this.origin = origin
  }
}

/**
 * An HTTPS client that behaves like the API server's: keep-alive and certificate verification. Its
 * calls reject with `Throttled` for a 429.
 */
export class Caller {
  readonly #target: ProbeTarget
  readonly #agent: Agent

  constructor(target: ProbeTarget) {
    const { ca, client, env = {} } = target
    this.#target = target
    this.#agent = new Agent({
      keepAlive: true,
      ALPNProtocols: ['http/1.1'],
      ...(ca !== undefined && { ca }),
      ...client,
    })
    new ProxyRouter(env).attach(this.#agent)
  }

  get(url: string): Promise<TimedResponse> {
    return this.#send(url, 'GET')
  }

  post(url: string, body: string): Promise<TimedResponse> {
    return this.#send(url, 'POST', body)
  }

  close(): void {
    this.#agent.destroy()
  }

  #send(url: string, method: 'GET' | 'POST', body?: string): Promise<TimedResponse> {
    const { bearer } = this.#target
    const signal = abortAfter(TIMEOUT_MS, this.#target.signal)
    const started = performance.now()
    const headers = {
      accept: 'application/json, */*',
      'user-agent': 'countersign-doctor',
      ...(body !== undefined && {
        'content-type': 'application/json',
        'content-length': String(Buffer.byteLength(body)),
      }),
      ...(bearer !== undefined && { authorization: `Bearer ${bearer}` }),
    }
    const options: ProxiedRequest = {
      method,
      headers,
      agent: this.#agent,
      signal,
      proxySignal: signal,
    }
    return new Promise((resolve, reject) => {
      const sent = request(url, options, (received) => {
        const { statusCode = 0 } = received
        if (statusCode === 429) reject(new Throttled(new URL(url).origin))
        const date = Date.parse(received.headers.date ?? '')
        let text = ''
        received.setEncoding('utf8')
        received.on('data', (chunk: string) => {
          if (text.length < MAX_RESPONSE_CHARS) text += chunk
        })
        received.once('error', reject)
        received.once('end', () =>
          resolve({
            status: statusCode,
            text,
            date: Number.isNaN(date) ? undefined : date,
            ms: performance.now() - started,
          }),
        )
      })
      sent.once('error', reject)
      sent.end(body)
    })
  }
}
