import type { Io } from '#cli/common/io.ts'
import { findPlaceholders } from '#cli/common/placeholder.ts'
import { checkTls, type TlsCheck } from '#cli/common/webhooks/tls-check.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { abortAfter } from '#shared/timeout.ts'
import { note } from '#shared/tools/fleet/inspect/problems.ts'
import type { ClusterStatus } from '#shared/tools/fleet/status/report.ts'

/**
 * Returns a function that looks at the certificates of a cluster's endpoint, with one handshake for
 * all clusters that share a host. It gives only notes: this machine may rightly be kept out, and
 * whether the API server accepts a certificate shows in the dry-run Pod.
 */
export function createCertificateReader(io: Io, config: Config, timeoutMs: number) {
  const known = new Map<string, Promise<TlsCheck>>()

  function check(origin: string, caBundle: string | undefined): Promise<TlsCheck> {
    const key = `${origin} ${caBundle}`
    const signal = abortAfter(timeoutMs, io.signal)
    const target = { env: io.env, now: Date.now, signal, ...(caBundle && { ca: atob(caBundle) }) }
    return known.getOrInsertComputed(key, () => checkTls(target, origin))
  }

  return async (cluster: ClusterConfig, caBundle: string | undefined) => {
    const found: Pick<ClusterStatus, 'certificates' | 'problems'> = {
      certificates: [],
      problems: [],
    }
    const [placeholder] = findPlaceholders(config, [cluster])
    if (placeholder) return { ...found, problems: [note('certificate', placeholder.message)] }
    const { mutate, validate } = expandEndpoint(getClusterEndpoint(config, cluster))
    const origins = [...new Set([mutate, validate].map((url) => new URL(url).origin))]
    const checks = origins.map(async (origin) => ({ origin, ...(await check(origin, caBundle)) }))
    for (const {
      origin,
      diagnoses: [tls],
      expiresAt,
    } of await Promise.all(checks)) {
      const { host } = new URL(origin)
      const isSeen = expiresAt !== undefined && !Number.isNaN(expiresAt)
      if (isSeen) found.certificates.push({ host, expiresAt: new Date(expiresAt).toISOString() })
      if (tls === undefined || tls.status === 'ok') continue
      found.problems.push(
        isSeen
          ? note('certificate', `the certificate of ${host}: ${tls.found}`, tls.fix)
          : note(
              'certificate',
              `the certificate of ${host} cannot be seen from this machine: ${tls.found}`,
            ),
      )
    }
    return found
  }
}
