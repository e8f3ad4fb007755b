import { nodeHash } from '#functions/adapters/hash-node.ts'
import { type EnvVars, missingVariables, toSecret } from '#functions/adapters/ports.ts'
import type { Config } from '#functions/deployment/config.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import type { TlsFiles } from './tls.ts'

/**
 * Throws `CONFIG_INVALID` listing everything that would make reviews fail. Unlike a function, which
 * starts anyway so that it can deny, a server that fails to start leaves the old replicas running.
 */
export function refuseUnfit(config: Config, env: EnvVars, tls: TlsFiles | undefined): void {
  const missing = new Set(missingVariables(config, env))
  const { key } = config.outcomes
  const secrets = key.kind === 'secrets' ? key.secrets : []
  const errors: Diagnostic[] = [...missing]
    .filter((name) => !secrets.some((secret) => secret.env === name))
    .map((path) => ({ path, message: 'is not set, but the config names this variable' }))
  for (const { id, env: name } of secrets) {
    try {
      secretKeyRing([toSecret(id, name, env)], nodeHash)
    } catch (thrown) {
      const [error] = toAdmissionError(thrown, 'reading the sealing key').errors
      const reason = missing.has(name) ? 'is not set' : (error?.message ?? 'is not base64')
      const message = `${reason}; generate the sealing secret with \`openssl rand -base64 32\`, and use the same value on every replica`
      errors.push({ path: name, message })
    }
  }
  for (const [at, { name, mtls }] of config.clusters.entries()) {
    if (mtls === undefined || tls?.clientCa !== undefined) continue
    const message = `${name} would always be refused: client certificates need TLS and --client-ca`
    errors.push({ path: `clusters[${at}].mtls`, message })
  }
  if (config.policyBundle?.source.kind === 'r2') {
    errors.push({ path: 'policyBundle.r2', message: 'only a Worker can read it; use url or s3' })
  }
  if (errors.length > 0) throw new AdmissionError('CONFIG_INVALID', 'not started', { errors })
}
