import type { Io } from '#cli/common/io.ts'
import { findUnusableVariables } from '#cli/common/logins/stored-variables.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { type Diagnosis, fail, ok, warn } from '#cli/common/webhooks/diagnosis.ts'
import { getVariables, listAdmissionVariables } from '#functions/adapters/ports.ts'
import { withSecrets } from '#functions/adapters/variables.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'

/**
 * Reads the stored variables that this cluster depends on. It has the user's AWS credentials and
 * not the functions' role, so a refusal proves nothing about the functions.
 */
export async function checkSecrets(
  config: Config,
  cluster: ClusterConfig,
  { env, signal }: Io,
): Promise<Diagnosis[]> {
  const platform = withSecrets(
    config,
    serverPlatform(env, () => undefined),
  )
  const names = new Set([
    ...listAdmissionVariables({ ...config, clusters: [cluster] }),
    ...getVariables(cluster.controller ?? {}),
  ])
  const stored = [...names].filter((name) => platform.secrets?.has(name))
  if (stored.length === 0) return []
  const unusable = await findUnusableVariables(stored, platform, signal)
  if (unusable.length === 0)
    return [ok('secrets', `read ${stored.join(', ')} with your AWS credentials`)]
  return unusable.map(({ error: { failure, message } }) =>
    failure === 'invalid'
      ? fail('secrets', message, 'store the value, or correct secrets.variables and deploy')
      : warn(
          'secrets',
          message,
          "doctor uses your AWS credentials, not the functions' role: look for secret-unavailable in their log",
        ),
  )
}
