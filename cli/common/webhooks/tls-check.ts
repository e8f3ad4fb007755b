import { isIP } from 'node:net'
import type { Duplex } from 'node:stream'
import { connect, type PeerCertificate, type TLSSocket } from 'node:tls'
import { openConnection } from '#functions/adapters/http/proxy.ts'
import {
  createProxyFinder,
  formatAddress,
  ProxyError,
  toDestination,
} from '#functions/adapters/http/proxy-settings.ts'
import type { EnvVars } from '#functions/adapters/variables.ts'
import { unbracket } from '#shared/ip.ts'
import { DAY_MS } from '#shared/limits/units.ts'
import { abortAfter } from '#shared/timeout.ts'
import { type Diagnosis, fail, ok, warn } from './diagnosis.ts'

/** Automatic renewal would have replaced a certificate with fewer days left than this. */
const ENDS_SOON_DAYS = 14
const CONNECT_TIMEOUT_MS = 10_000

export interface TlsTarget {
  /** Has the variables that name a proxy. Calls are direct without it. */
  env?: EnvVars
  /** A client certificate for an endpoint with mutual TLS, PEM. */
  client?: { cert: string; key: string }
  /** PEM certificates to trust in place of public CAs. */
  ca?: string
  /** Epoch milliseconds. */
  now: () => number
  signal: AbortSignal
}

export interface TlsCheck {
  diagnoses: Diagnosis[]
  /** When the certificate ends, epoch milliseconds. Absent without a handshake. */
  expiresAt?: number
}

/** Checks a TLS handshake like the API server's: HTTP/1.1 only, SNI, public CAs or the caBundle. */
export async function checkTls(target: TlsTarget, url: string): Promise<TlsCheck> {
  const socket = await openTunnel(target, url).then(
    (tunnel) => handshake(target, url, tunnel),
    (thrown: Error) => thrown,
  )
  if (socket instanceof Error) return { diagnoses: [diagnoseHandshake(socket)] }
  try {
    const certificate = socket.getPeerCertificate()
    const protocol = socket.getProtocol() ?? 'unknown'
    // Set when verification failed but `rejectUnauthorized: false` let the handshake finish.
    const reason: unknown = socket.authorized ? undefined : socket.authorizationError
    const diagnoses = [
      reason === undefined
        ? diagnoseTrusted(certificate, protocol, target.now())
        : diagnoseUntrusted(reason, certificate, { url, ca: target.ca }),
      socket.alpnProtocol === 'http/1.1' || socket.alpnProtocol === false
        ? ok('http', 'HTTP/1.1')
        : fail(
            'http',
            `negotiated ${socket.alpnProtocol}`,
            'enable HTTP/1.1, which API servers use for webhooks',
          ),
    ]
    return { diagnoses, expiresAt: Date.parse(certificate.valid_to) }
  } finally {
    socket.destroy()
  }
}

/** Undefined if no proxy applies. */
async function openTunnel({ env = {}, signal }: TlsTarget, url: string) {
  const destination = toDestination(new URL(url))
  const proxy = createProxyFinder(env)(destination)
  if (proxy === undefined) return undefined
  const timeout = abortAfter(CONNECT_TIMEOUT_MS)
  return openConnection(proxy, destination, AbortSignal.any([signal, timeout])).catch((thrown) => {
    throw timeout.aborted ? new ProxyError(`proxy ${formatAddress(proxy)} timed out`) : thrown
  })
}

function handshake(
  { ca, client, signal }: TlsTarget,
  url: string,
  tunnel: Duplex | undefined,
): Promise<TLSSocket | Error> {
  const host = getHost(url)
  return new Promise((resolve) => {
    const socket = connect({
      host,
      ...(tunnel && { socket: tunnel }),
      port: Number(new URL(url).port || 443),
      ...(isIP(host) === 0 && { servername: host }),
      // Lets a bad certificate be diagnosed. Nothing but the handshake is sent on this socket.
      rejectUnauthorized: false,
      ALPNProtocols: ['http/1.1'],
      minVersion: 'TLSv1.2',
      ...(ca !== undefined && { ca }),
      ...client,
    })
    const end = (result: TLSSocket | Error) => {
      signal.removeEventListener('abort', stop)
      resolve(result)
    }
    const stop = () => socket.destroy(new Error('stopped'))
    signal.addEventListener('abort', stop, { once: true })
    socket.setTimeout(CONNECT_TIMEOUT_MS, () => socket.destroy(new Error('timed out')))
    socket.once('secureConnect', () => end(socket))
    socket.once('error', end)
  })
}

function diagnoseHandshake(error: Error & { code?: string }): Diagnosis {
  const what = error.code ?? error.message
  const fixes: Record<string, string> = {
    ECONNREFUSED:
      'nothing is listening on that port: deploy the functions, or correct the port of endpoint',
    ECONNRESET: 'the server does not use TLS, or requires a client certificate (--client-cert)',
    ERR_SSL_TLSV1_ALERT_NO_APPLICATION_PROTOCOL:
      'enable HTTP/1.1, which API servers use for webhooks',
  }
  const fix =
    fixes[what] ??
    'check that firewalls allow the control plane and that TLS 1.2 is enabled; see also the egress check'
  return fail('tls', `connection failed (${what})`, fix)
}

function diagnoseTrusted(certificate: PeerCertificate, protocol: string, now: number): Diagnosis {
  const until = Date.parse(certificate.valid_to)
  const days = Math.floor((until - now) / DAY_MS)
  const found = `${protocol}, trusted, expires ${new Date(until).toISOString()} (${days} days)`
  return days < ENDS_SOON_DAYS
    ? warn('tls', found, 'renew the certificate now, or find out why automatic renewal failed')
    : ok('tls', found)
}

function diagnoseUntrusted(
  reason: unknown,
  certificate: PeerCertificate,
  { url, ca }: { url: string; ca: string | undefined },
): Diagnosis {
  const code = reason instanceof Error ? (reason as { code?: string }).code : String(reason)
  switch (code) {
    case 'CERT_HAS_EXPIRED':
      return fail(
        'tls',
        `the certificate expired on ${certificate.valid_to}`,
        'renew it: every webhook call fails until then',
      )
    case 'CERT_NOT_YET_VALID':
      return fail(
        'tls',
        `the certificate is not valid before ${certificate.valid_from}`,
        'wait, or correct the clock of this machine or of the issuer',
      )
    case 'ERR_TLS_CERT_ALTNAME_INVALID':
      return fail(
        'tls',
        `the certificate is valid for ${certificate.subjectaltname ?? 'no names'}, not ${getHost(url)}`,
        'issue one with the host of endpoint among its subject alternative names; the common name is ignored',
      )
    default:
      return fail(
        'tls',
        `the chain is not trusted (${code})`,
        ca === undefined
          ? 'serve the full chain of a public CA, or name your own CA in webhooks.caFile; `doctor` and `webhooks` also take it with --ca-bundle'
          : 'the caBundle holds a different CA: use the one that issued the certificate',
      )
  }
}

export function getHost(url: string): string {
  return unbracket(new URL(url).hostname)
}
