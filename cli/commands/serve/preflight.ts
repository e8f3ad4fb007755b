import type { Io } from '#cli/common/io.ts'
import { findUnusableVariables } from '#cli/common/logins/stored-variables.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { findProxyErrors } from '#functions/adapters/http/proxy-settings.ts'
import {
  findMissingVariables,
  isStored,
  listAdmissionVariables,
  toSecret,
} from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError, type Diagnostic, toAdmissionError } from '#shared/errors.ts'
import { secretKeyRing } from '#shared/seal/keyring.ts'
import type { TlsFiles } from './tls.ts'

/**
 * Throws `CONFIG_INVALID` listing everything that would make reviews fail. Unlike a function, which
 * starts anyway so that it can deny, a server that fails to start leaves the old replicas running.
 */
export async function runPreflightChecks(
  config: Config,
  { env, signal }: Io,
  tls: TlsFiles | undefined,
): Promise<void> {
  const missing = new Set(findMissingVariables(config, env))
  const { key } = config.outcomes
  const secrets =
    key.kind === 'secrets' ? key.secrets.filter((each) => !isStored(config, each.env)) : []
  const errors: Diagnostic[] = [...missing]
    .filter((name) => !secrets.some((secret) => secret.env === name))
    .map((path) => ({ path, message: 'is not set, but the config names this variable' }))
  errors.push(...findProxyErrors(env))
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
  const platform = withSecrets(
    config,
    serverPlatform(env, () => undefined),
  )
  const unusable = await findUnusableVariables(listAdmissionVariables(config), platform, signal)
  for (const { name, error } of unusable)
    errors.push({ path: `secrets.variables.${name}`, message: error.message })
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
