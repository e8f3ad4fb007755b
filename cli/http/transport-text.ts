import { isIP, isIPv6 } from 'node:net'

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

/** Maps Node's error codes to Go's texts. The first match wins. */
const TEXTS: readonly [RegExp, (error: TransportError) => string][] = [
  [/^ECONNREFUSED$/, dial('connection refused')],
  [/^EHOSTUNREACH$/, dial('no route to host')],
  [/^ENETUNREACH$/, dial('network is unreachable')],
  [/^ENOTFOUND$/, ({ hostname }) => `dial tcp: lookup ${hostname}: no such host`],
  [/^EAI_AGAIN$/, ({ hostname }) => `dial tcp: lookup ${hostname}: server misbehaving`],
  [/^(ECONNRESET|EPIPE)$/, ({ message }) => (message === 'aborted' ? 'unexpected EOF' : 'EOF')],
  [/^HPE_/, () => 'net/http: HTTP/1.x transport connection broken: malformed HTTP response'],
  [/^(EPROTO$|ERR_SSL_)/, handshakeText],
  [/^ERR_TLS_CERT_ALTNAME_INVALID$/, (error) => `${X509} ${wrongNameText(error)}`],
  [/^CERT_(HAS_EXPIRED|NOT_YET)/, () => `${X509} certificate has expired or is not yet valid`],
  [/^UNABLE_TO_|SELF_SIGNED|SIGNATURE/, () => `${X509} certificate signed by unknown authority`],
  [/CERT|^INVALID_(CA|PURPOSE)$/, ({ message }) => `${X509} ${message}`],
]

/** A transport error as Go's `net/http` words it. */
export function transportText(thrown: unknown): string {
  // Of a host with several addresses, Go reports the first.
  const cause: unknown = thrown instanceof AggregateError ? thrown.errors[0] : thrown
  if (!(cause instanceof Error)) return String(cause)
  const error: TransportError = cause
  const [, textOf] = TEXTS.find(([code]) => code.test(error.code ?? '')) ?? []
  return textOf?.(error) ?? error.message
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
