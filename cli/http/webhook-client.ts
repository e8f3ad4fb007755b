import type { IncomingMessage } from 'node:http'
import https from 'node:https'
import { isIP, isIPv6 } from 'node:net'
import { pipeline } from 'node:stream'
import { checkServerIdentity } from 'node:tls'
import { createGunzip } from 'node:zlib'
import { type ProxiedRequest, ProxyRouter } from '#functions/adapters/http/proxy.ts'
import { Collector } from '#shared/http/collector.ts'
import { unbracket } from '#shared/ip.ts'
import { stringifyJson } from '#shared/json.ts'
import { MAX_WEBHOOK_HEADER_BYTES, MAX_WEBHOOK_REPLY_BYTES } from '#shared/limits/webhook.ts'
import { abortAfter } from '#shared/timeout.ts'
import type { HookCall, HookReply } from '#shared/tools/apiserver/webhook-client.ts'

/** The parts of a call that are sent over the network. */
type WireCall = Pick<HookCall, 'url' | 'caBundle' | 'review' | 'timeoutMs'>

export interface HttpsWebhookClientOptions {
  /**
   * Where to connect instead of a URL's host, such as a port-forward to a Service. The certificate
   * must still be valid for the URL's host name.
   */
  connectTo?: (url: URL) => { host: string; port: number } | undefined
}

interface ConnectionFailure {
  /** The host was not found, or took no connection. */
  isUnreached?: boolean
  /** The host closed the connection before it had answered. */
  isClosed?: boolean
}

export interface HttpsWebhookClient {
  /** One HTTP exchange, without redirects or retries. Never throws. */
  answer(call: WireCall): Promise<HookReply>
  /** The same, and what became of the connection. */
  send(call: WireCall): Promise<{ reply: HookReply } & ConnectionFailure>
  close(): void
}

const BY = 'HTTPS'

/** Calls webhooks over the network and keeps connections alive, as the API server does. */
export function createHttpsClient({
  connectTo,
}: HttpsWebhookClientOptions = {}): HttpsWebhookClient {
  // A certificate is checked once per connection, so only calls with the same CA may share one.
  const agents = new Map<string, https.Agent>()
  const router = new ProxyRouter(process.env)
  const route = (url: URL, caBundle: string): https.RequestOptions => {
    const key = `${url.hostname} ${caBundle}`
    const agent = agents.get(key) ?? router.attach(createAgent(unbracket(url.hostname), caBundle))
    agents.set(key, agent)
    const address = connectTo?.(url)
    return { agent, ...(address && { hostname: unbracket(address.host), port: address.port }) }
  }
  const send: HttpsWebhookClient['send'] = async (call) => {
    const started = performance.now()
    const signal = abortAfter(Math.max(0, Math.ceil(call.timeoutMs)))
    try {
      const url = new URL(call.url)
      const response = await exchange(url, call, {
        ...route(url, call.caBundle),
        signal,
        proxySignal: signal,
      })
      return { reply: { by: BY, type: 'response', ...response, ms: performance.now() - started } }
    } catch (thrown) {
      if (signal.aborted) return { reply: { by: BY, type: 'timeout' } }
      const { message, ...failure } = describeTransportError(thrown)
      return {
        reply: { by: BY, type: 'failure', message, ms: performance.now() - started },
        ...failure,
      }
    }
  }
  return {
    send,
    answer: async (call) => (await send(call)).reply,
    close: () => {
      for (const agent of agents.values()) agent.destroy()
    },
  }
}

function createAgent(hostname: string, caBundle: string): https.Agent {
  const ca = Buffer.from(caBundle, 'base64').toString()
  if (caBundle !== '' && !ca.includes('-----BEGIN CERTIFICATE-----')) {
    throw new Error('unable to load root certificates: unable to parse bytes as PEM block')
  }
  return new https.Agent({
    keepAlive: true,
    // This overrides NODE_TLS_REJECT_UNAUTHORIZED, because the API server has no such switch.
    rejectUnauthorized: true,
    ...(caBundle !== '' && { ca }),
    servername: isIP(hostname) ? '' : hostname,
    // Unlike Node, Go never falls back on the Common Name.
    checkServerIdentity: (_, cert) =>
      checkServerIdentity(hostname, { ...cert, subject: { ...cert.subject, CN: '' } }),
  })
}

async function exchange(url: URL, { review }: WireCall, options: ProxiedRequest) {
  const headers = {
    host: url.host,
    accept: 'application/json, */*',
    'accept-encoding': 'gzip',
    'user-agent': 'kube-apiserver-admission',
    ...(review && { 'content-type': 'application/json' }),
  }
  const request = https.request(url, {
    ...options,
    method: review ? 'POST' : 'GET',
    headers,
    maxHeaderSize: MAX_WEBHOOK_HEADER_BYTES,
  })
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request.on('response', resolve).on('error', reject)
    // After an unexpected 101 response, Node closes the request without an error.
    request.on('close', () => reject(new Error('EOF')))
    request.end(review && stringifyJson(review))
  })
  const received = Object.entries(response.headersDistinct)
  return {
    status: response.statusCode ?? 0,
    headers: Object.fromEntries(received.map(([name, values]) => [name, values?.[0] ?? ''])),
    body: await boundedBody(inflated(response)),
  }
}

/** Go's client undoes gzip, and no other encoding. */
function inflated(response: IncomingMessage): AsyncIterable<Buffer> {
  if (response.headers['content-encoding']?.toLowerCase() !== 'gzip') return response
  // The pipeline passes its errors on to the reader of the result.
  return pipeline(response, createGunzip(), () => undefined)
}

async function boundedBody(response: AsyncIterable<Buffer>): Promise<string> {
  const body = new Collector()
  for await (const chunk of response) {
    body.add(chunk)
    if (body.length > MAX_WEBHOOK_REPLY_BYTES) {
      throw new Error(`the response is longer than ${MAX_WEBHOOK_REPLY_BYTES} bytes`)
    }
  }
  return Buffer.from(body.toBytes()).toString('utf8')
}

/** What Node adds to the errors of DNS, sockets and TLS. */
interface TransportError extends Error {
  code?: string
  address?: string
  port?: number
  hostname?: string
  host?: string
  cert?: { subjectaltname?: string }
}

const X509 = 'tls: failed to verify certificate: x509:'

const dial = (cause: string) => {
  return ({ address = '', port }: TransportError) =>
    `dial tcp ${isIPv6(address) ? `[${address}]` : address}:${port}: connect: ${cause}`
}

/** Node's error codes and Go's texts for them. The first match wins. */
type Texts = readonly [RegExp, (error: TransportError) => string][]

/** The errors before there is a connection. */
const DIAL_TEXTS: Texts = [
  [/^ECONNREFUSED$/, dial('connection refused')],
  [/^EHOSTUNREACH$/, dial('no route to host')],
  [/^ENETUNREACH$/, dial('network is unreachable')],
  [/^ENOTFOUND$/, ({ hostname }) => `dial tcp: lookup ${hostname}: no such host`],
  [/^EAI_AGAIN$/, ({ hostname }) => `dial tcp: lookup ${hostname}: server misbehaving`],
]

const CLOSED = /^(ECONNRESET|EPIPE)$/

const TEXTS: Texts = [
  ...DIAL_TEXTS,
  [CLOSED, ({ message }) => (message === 'aborted' ? 'unexpected EOF' : 'EOF')],
  [/^HPE_/, () => 'net/http: HTTP/1.x transport connection broken: malformed HTTP response'],
  [/^(EPROTO$|ERR_SSL_)/, handshakeText],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, (error) => `${X509} ${wrongNameText(error)}`],
  [/^CERT_(HAS_EXPIRED|NOT_YET)/, () => `${X509} certificate has expired or is not yet valid`],
  [/^UNABLE_TO_|SELF_SIGNED|SIGNATURE/, () => `${X509} certificate signed by unknown authority`],
  [/CERT|^INVALID_(CA|PURPOSE)$/, ({ message }) => `${X509} ${message}`],
]

/** A transport error as Go's `net/http` words it. */
function describeTransportError(thrown: unknown): { message: string } & ConnectionFailure {
  // Of a host with several addresses, Go reports the first.
  const cause: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown
  if (!(cause instanceof Error)) return { message: String(cause) }
  const error: TransportError = cause
  const matches = ([code]: Texts[number]) => code.test(error.code ?? '')
  const [, textOf] = TEXTS.find(matches) ?? []
  return {
    message: textOf?.(error) ?? error.message,
    isUnreached: DIAL_TEXTS.some(matches),
    isClosed: CLOSED.test(error.code ?? ''),
  }
}

function handshakeText({ message }: TransportError): string {
  if (/wrong version number|packet length too long/.test(message)) {
    return 'http: server gave HTTP response to HTTPS client'
  }
  const alert = / alert ([a-z ]+)/.exec(message)?.[1]
  return alert === undefined ? 'tls: handshake failure' : `remote error: tls: ${alert}`
}

function wrongNameText({ host = '', cert }: TransportError): string {
  const prefix = isIP(host) ? 'IP Address:' : 'DNS:'
  const names = (cert?.subjectaltname ?? '')
    .split(', ')
    .filter((name) => name.startsWith(prefix))
    .map((name) => name.slice(prefix.length))
  if (names.length > 0) return `certificate is valid for ${names.join(', ')}, not ${host}`
  return isIP(host)
    ? `cannot validate certificate for ${host} because it doesn't contain any IP SANs`
    : `certificate is not valid for any names, but wanted to match ${host}`
}
