import { lookup } from 'node:dns/promises'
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
import { MAX_WEBHOOK_URL_CHARS } from '#shared/limits/webhook.ts'
import { findUrlErrors } from '#shared/tools/webhook/validate.ts'
import { buildRouteUrl, type Endpoint } from './endpoints.ts'
import { type Diagnosis, fail, ok, type ProbeTarget, skip, warn } from './types.ts'

const DAY_MS = 86_400_000
/** Automatic renewal would have replaced a certificate with fewer days left than this. */
const ENDS_SOON_DAYS = 14
const CONNECT_TIMEOUT_MS = 10_000

/** Checks the URLs against the API server's validation rules and the length limit. */
export function checkUrl(target: ProbeTarget, endpoint: Endpoint): Diagnosis {
  const urls = endpoint.routes.map((route) => buildRouteUrl(target, endpoint, route))
  const unusable = urls.every((url) => URL.canParse(url)) ? [] : ['not a valid URL']
  const errors = [...new Set([...urls.flatMap(findUrlErrors), ...unusable])]
  if (errors.length > 0) {
    const fix = 'set endpoint in the config to https://host[:port][/path]'
    return fail('url', errors.join('; ').replaceAll(target.token, '<token>'), fix)
  }
  const longest = Math.max(...urls.map(({ length }) => length))
  if (longest > MAX_WEBHOOK_URL_CHARS) {
    const found = `the URL has ${longest} characters; the limit is ${MAX_WEBHOOK_URL_CHARS}`
    return fail('url', found, 'shorten the path of endpoint')
  }
  const isForWebhooks = endpoint.routes.some((route) => route !== 'image-review')
  const below = isForWebhooks ? 'ivpol/…' : 'image-review'
  return ok('url', `${endpoint.url}/v1/${target.cluster.name}/<token>/${below}`)
}

/** Checks that the host resolves, and warns about loopback and private addresses. */
export async function checkDns(
  { url }: Endpoint,
  { env = {} }: Pick<ProbeTarget, 'env'> = {},
): Promise<Diagnosis> {
  const host = getHost(url)
  try {
    const proxy = createProxyFinder(env)(toDestination(new URL(url)))
    if (proxy !== undefined) {
      const fix = 'if the API server calls without this proxy, list the host in NO_PROXY here'
      return skip('dns', `${host} is resolved by the proxy ${formatAddress(proxy)}`, fix)
    }
    const addresses = (await lookup(host, { all: true })).map(({ address }) => address)
    const found = `${host} resolves to ${addresses.join(', ')}`
    if (addresses.some(isLoopback)) {
      const fix =
        'a loopback address is reachable only from this machine: set endpoint to a public host name'
      return warn('dns', found, fix)
    }
    return addresses.every(isPrivate)
      ? warn('dns', found, 'a private address: make sure that the control plane has a route to it')
      : ok('dns', found)
  } catch (thrown) {
    if (thrown instanceof ProxyError) return fail('dns', thrown.message, 'correct or unset it')
    const { code = 'unknown' } = thrown as { code?: string }
    return fail(
      'dns',
      `${host} does not resolve (${code})`,
      'create the DNS record of endpoint, or correct the name; API servers use the DNS resolver of their node, not cluster DNS; see also the egress check',
    )
  }
}

/** Checks a TLS handshake like the API server's: HTTP/1.1 only, SNI, public CAs or the caBundle. */
export async function checkTls(target: ProbeTarget, { url }: Endpoint): Promise<Diagnosis[]> {
  const socket = await openTunnel(target, url).then(
    (tunnel) => handshake(target, url, tunnel),
    (thrown: Error) => thrown,
  )
  if (socket instanceof Error) return [diagnoseHandshake(socket)]
  try {
    const certificate = socket.getPeerCertificate()
    const protocol = socket.getProtocol() ?? 'unknown'
    // Set when verification failed but `rejectUnauthorized: false` let the handshake finish.
    const reason: unknown = socket.authorized ? undefined : socket.authorizationError
    return [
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
  } finally {
    socket.destroy()
  }
}

/** Undefined if no proxy applies. */
async function openTunnel({ env = {}, signal }: ProbeTarget, url: string) {
  const destination = toDestination(new URL(url))
  const proxy = createProxyFinder(env)(destination)
  if (proxy === undefined) return undefined
  const timeout = AbortSignal.timeout(CONNECT_TIMEOUT_MS)
  return openConnection(proxy, destination, AbortSignal.any([signal, timeout])).catch((thrown) => {
    throw timeout.aborted ? new ProxyError(`proxy ${formatAddress(proxy)} timed out`) : thrown
  })
}

function handshake(
  { ca, client, signal }: ProbeTarget,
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
          ? 'serve the full chain of a public CA, or pass your own CA with --ca-bundle, here and to `countersign webhooks`'
          : 'the caBundle holds a different CA: use the one that issued the certificate',
      )
  }
}

function getHost(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '')
}

function isLoopback(address: string): boolean {
  return address === '::1' || address.startsWith('127.')
}

function isPrivate(address: string): boolean {
  return /^(10\.|192\.168\.|172\.(1[6-9]|2\d|3[01])\.|169\.254\.|f[cd][0-9a-f]{2}:|fe80:)/i.test(
    address,
  )
}

/** How managed control planes restrict outbound webhook calls. */
const MANAGED = [
  'GKE: control plane egress NONE drops every call to a URL and refuses webhook configurations that name one; VIA_CONTROL_PLANE (the default) allows them',
  'EKS: AWS_MANAGED (the default) calls from AWS addresses that cidrs cannot list; CUSTOMER_ROUTED uses the routes, firewalls and NAT gateways of your VPC, whose addresses cidrs can list; CUSTOMER_ISOLATED blocks outbound calls',
  'AKS calls URLs, and its admissions enforcer rewrites selectors of webhooks without the annotation that `countersign webhooks` writes',
]

/** Advice on control plane egress. Always `skip`: it cannot be tested from outside the cluster. */
export function checkEgress({ cluster }: ProbeTarget, endpoints: readonly Endpoint[]): Diagnosis {
  const hosts = [...new Set(endpoints.map(({ url }) => new URL(url).host))].join(' and ')
  const from = cluster.cidrs === undefined ? '' : ' from an address in cidrs'
  const found = `cannot test from here whether the control plane can reach ${hosts}${from}`
  const credentials = cluster.mtls ?? cluster.bearer ?? cluster.imageReview
  const own =
    credentials === undefined
      ? ''
      : '. None of the three lets you set an AdmissionConfiguration, which mtls, bearer and imageReview require'
  return skip('egress', found, `${MANAGED.join('. ')}${own}`)
}
