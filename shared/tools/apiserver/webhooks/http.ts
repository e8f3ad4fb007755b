import { stringAt } from '../../../json/fields.ts'
import { MAX_WEBHOOK_REDIRECTS, MAX_WEBHOOK_RETRIES } from '../../../limits/api-server.ts'
import type { HookCall, HookReply, WebhookClient } from '../webhook-client.ts'
import { type CallFailure, clientFailure } from './failure.ts'
import { parseLeniently } from './go-json.ts'

/** An error response's body as it is quoted in a message, characters: client-go's bound. */
const MAX_QUOTED_BODY_CHARS = 2048

type ResponseReply = Extract<HookReply, { type: 'response' }>
type UnknownReply = Extract<HookReply, { type: 'unknown' }>

/** One call as client-go makes it, with its redirects and retries, and the time that they take. */
export class HookClient {
  ms = 0
  readonly exchanges: { call: HookCall; reply: HookReply }[] = []
  readonly #answer: WebhookClient

  constructor(answer: WebhookClient) {
    this.#answer = answer
  }

  /** A successful response with a body. Throws `CallFailure`. */
  async post(call: HookCall): Promise<ResponseReply | UnknownReply> {
    for (let retries = 0; ; retries++) {
      const reply = await this.#follow(call)
      if (reply.type === 'unknown') return reply
      const pauseMs = retryAfterMs(reply)
      if (pauseMs === undefined || retries === MAX_WEBHOOK_RETRIES) return successful(reply)
      if (!this.#wait(pauseMs, call)) throw transportFailure(call, 'context deadline exceeded')
    }
  }

  async #follow(first: HookCall): Promise<ResponseReply | UnknownReply> {
    let call = first
    for (let count = 1; ; count++) {
      const reply = await this.#send(call)
      if (reply.type === 'unknown') return reply
      const next = redirected(call, reply)
      if (next === undefined) return reply
      if (count === MAX_WEBHOOK_REDIRECTS) {
        const url = reply.headers.location ?? ''
        throw transportFailure({ url }, `stopped after ${count} redirects`)
      }
      call = next
    }
  }

  async #send(call: HookCall): Promise<ResponseReply | UnknownReply> {
    const sent = { ...call, timeoutMs: call.timeoutMs - this.ms }
    const reply = await this.#answer(sent)
    this.exchanges.push({ call: sent, reply })
    if (reply.type === 'unknown') return reply
    const isInTime = this.#wait(reply.type === 'timeout' ? call.timeoutMs : reply.ms, call)
    if (reply.type === 'timeout' || !isInTime) {
      throw transportFailure(call, 'context deadline exceeded')
    }
    if (reply.type === 'failure') throw transportFailure(call, reply.message)
    return reply
  }

  /** False if the call's time ends first. */
  #wait(ms: number, { timeoutMs }: HookCall): boolean {
    this.ms = Math.min(this.ms + ms, timeoutMs)
    return this.ms < timeoutMs
  }
}

function transportFailure({ url }: Pick<HookCall, 'url'>, cause: string): CallFailure {
  return clientFailure(`Post ${JSON.stringify(url)}: ${cause}`)
}

/** Only 307 and 308 repeat the POST. */
function redirected(call: HookCall, { status, headers }: ResponseReply): HookCall | undefined {
  const { location } = headers
  if (![301, 302, 303, 307, 308].includes(status) || !location) return undefined
  if (!URL.canParse(location, call.url)) {
    throw transportFailure(call, `failed to parse Location header ${JSON.stringify(location)}`)
  }
  const { review: _, ...get } = call
  return { ...(status >= 307 ? call : get), url: new URL(location, call.url).href }
}

function retryAfterMs({ status, headers }: ResponseReply): number | undefined {
  const seconds = headers['retry-after'] ?? ''
  const isRetried = status === 429 || (status >= 500 && status < 600)
  return isRetried && /^\d+$/.test(seconds) ? Number(seconds) * 1000 : undefined
}

function successful(reply: ResponseReply): ResponseReply {
  const { status, body, headers } = reply
  if (status < 200 || status > 206) throw clientFailure(httpErrorText(reply))
  if (body !== '') return reply
  const type = headers['content-type'] ?? 'application/json'
  throw clientFailure(`0-length response with status code: ${status} and content type: ${type}`)
}

const STATUS_TEXTS: Readonly<Record<number, string>> = {
  400: 'the server rejected our request for an unknown reason',
  401: 'the server has asked for the client to provide credentials',
  404: 'the server could not find the requested resource',
  405: 'the server does not allow this method on the requested resource',
  409: 'the server reported a conflict',
  422: 'the server rejected our request due to an error in our request',
  429: 'the server has received too many requests and has asked us to try again later',
  503: 'the server is currently unable to handle the request',
  504: 'the server was unable to return a response in the time allotted, but may still be processing the request',
}

/** client-go's message for a status outside 200–206. It quotes only a text, or a Status object. */
export function httpErrorText(reply: Pick<ResponseReply, 'status' | 'headers' | 'body'>): string {
  const { status, headers, body } = reply
  const parsed = parseLeniently(body)
  const field = (name: string) => ('value' in parsed ? stringAt(parsed.value, name) : '')
  if (field('kind') === 'Status' && field('status') === 'Failure') return field('message')
  const isText = headers['content-type']?.startsWith('text/') ?? true
  const quoted = isText ? body.slice(0, MAX_QUOTED_BODY_CHARS).trim() : 'unknown'
  if (status === 406 && (quoted === '' || !isText)) {
    return 'the server was unable to respond with a content type that the client supports'
  }
  if ([403, 406, 415].includes(status)) return quoted
  return (
    STATUS_TEXTS[status] ??
    (status < 500
      ? `the server responded with the status code ${status} but did not return more information`
      : `an error on the server (${JSON.stringify(quoted)}) has prevented the request from succeeding`)
  )
}
