import { availableParallelism } from 'node:os'
import { badInput } from '#cli/common/errors.ts'
import { parseHost, parsePort, parseWholeNumber } from '#cli/common/listen.ts'
import type { TlsFiles } from './tls.ts'

/** The limit on workers: above any core count, and below a port number given by mistake. */
const MAX_WORKERS = 256

/**
 * The limit on both shutdown options, seconds. A larger value was probably meant as milliseconds.
 */
const MAX_SHUTDOWN_SECONDS = 600

/** The options of `serve`, as they were typed. */
export interface ServeOptions {
  config: string
  tlsCert?: string
  tlsKey?: string
  clientCa?: string
  behindProxy?: true
  listen?: string
  port: string
  workers: string
  metricsPort?: string
  metricsHost?: string
  shutdownDelay: string
  shutdownTimeout: string
  answerChecks?: true
}

/** The validated options of `serve`. */
export interface ServeSettings {
  /** Undefined for plain HTTP. */
  tlsFiles: TlsFiles | undefined
  host: string | undefined
  port: number
  workers: number
  metrics: { host: string | undefined; port: number } | undefined
  shutdownDelayMs: number
  shutdownTimeoutMs: number
}

/** The flags that set the address of the webhooks. */
export const ADDRESS_FLAGS = { host: '--listen', port: '--port' }

/** Throws `CONFIG_INVALID`. */
export function parseSettings(options: ServeOptions): ServeSettings {
  const { workers, metricsPort, metricsHost } = options
  // URLs contain tokens, so plain HTTP listens on loopback unless `--listen` says otherwise.
  const host = parseHost('--listen', options.listen) ?? (options.behindProxy && '127.0.0.1')
  if (metricsHost !== undefined && metricsPort === undefined) {
    throw badInput('--metrics-host needs --metrics-port')
  }
  const ms = (flag: string, text: string, least: number) =>
    parseWholeNumber(flag, text, least, MAX_SHUTDOWN_SECONDS) * 1000
  return {
    tlsFiles: getTlsFiles(options),
    host,
    port: parsePort('--port', options.port),
    workers:
      workers === 'auto'
        ? Math.min(availableParallelism(), MAX_WORKERS)
        : parseWholeNumber('--workers', workers, 1, MAX_WORKERS),
    metrics:
      metricsPort === undefined
        ? undefined
        : {
            host: parseHost('--metrics-host', metricsHost) ?? host,
            port: parsePort('--metrics-port', metricsPort),
          },
    shutdownDelayMs: ms('--shutdown-delay', options.shutdownDelay, 0),
    shutdownTimeoutMs: ms('--shutdown-timeout', options.shutdownTimeout, 1),
  }
}

function getTlsFiles(options: ServeOptions): TlsFiles | undefined {
  const { tlsCert: cert, tlsKey: key, clientCa, behindProxy } = options
  if (behindProxy) {
    if ((cert ?? key ?? clientCa) === undefined) return undefined
    throw badInput('--behind-proxy cannot be used with --tls-cert, --tls-key or --client-ca')
  }
  if (cert !== undefined && key !== undefined) return { cert, key, clientCa }
  throw badInput(
    'API servers call webhooks over TLS only: give --tls-cert and --tls-key, or --behind-proxy behind a proxy that terminates TLS',
  )
}
