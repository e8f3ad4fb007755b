import { X509Certificate } from 'node:crypto'
import { resolveFrom } from '#cli/files/resolve.ts'
import type { ClusterConfig, Config } from '#functions/deployment/config.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { MAX_CLUSTER_CA_CHARS } from '#shared/limits/cluster.ts'

const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g

/**
 * Inlines each cluster's `api.caFile` into the config, for embedding in function bundles. Throws
 * `CONFIG_INVALID` listing every file that is missing or has no certificate.
 */
export async function withAuthorities(
  config: Config,
  folder: string,
  read: (file: string) => Promise<string>,
): Promise<Config> {
  const errors: Diagnostic[] = []
  const clusters: ClusterConfig[] = []
  // Sequential, so that errors are reported in config order.
  for (const [index, cluster] of config.clusters.entries()) {
    if (cluster.api?.caFile === undefined) {
      clusters.push(cluster)
      continue
    }
    try {
      const ca = certificatesIn(await read(resolveFrom(folder, cluster.api.caFile)))
      clusters.push({ ...cluster, api: { ...cluster.api, ca } })
    } catch (thrown) {
      const { message } = toAdmissionError(thrown, 'reading the certificates')
      errors.push({ path: `clusters[${index}].api.caFile`, message })
    }
  }
  if (errors.length === 0) return { ...config, clusters }
  const lines = errors.map(({ path: where, message }) => `${where}: ${message}`)
  throw new AdmissionError('CONFIG_INVALID', lines.join('\n'), { errors })
}

/** Extracts only the certificates from PEM. Some tools store private keys alongside them. */
function certificatesIn(text: string): string {
  if (text.length > MAX_CLUSTER_CA_CHARS) {
    throw invalid(`has more than ${MAX_CLUSTER_CA_CHARS} characters`)
  }
  const found = text.match(CERTIFICATE) ?? []
  if (found.length === 0) throw invalid('holds no PEM certificate')
  for (const pem of found) {
    try {
      new X509Certificate(pem)
    } catch (cause) {
      throw invalid('holds a certificate that cannot be read', cause)
    }
  }
  return `${found.join('\n')}\n`
}

function invalid(message: string, cause?: unknown): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', message, { cause })
}
