import pLimit from 'p-limit'
import type { Io } from '#cli/common/io.ts'
import { serverPlatform } from '#cli/common/server-platform.ts'
import { type Diagnosis, fail, ok, skip, warn } from '#cli/common/webhooks/diagnosis.ts'
import { PullSecretReader } from '#functions/adapters/pull-secrets/read.ts'
import { readVariable, withSecrets } from '#functions/adapters/variables.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import { withOwnListeners } from '#shared/timeout.ts'

const CHECK = 'pull secrets'

/** Namespaces that are tried at once. */
const CONCURRENT_NAMESPACES = 8

/** Tries the functions' login for pull secrets in each namespace, if its token is at hand. */
export async function checkPullSecrets(
  config: Config,
  { name, pullSecrets }: ClusterConfig,
  { env, signal }: Pick<Io, 'env' | 'signal'>,
): Promise<Diagnosis[]> {
  if (pullSecrets?.tokenEnv === undefined) return []
  const { tokenEnv, namespaces, names: [secret = 'countersign-doctor'] = [] } = pullSecrets
  const platform = withSecrets(
    config,
    serverPlatform(env, () => undefined),
  )
  if (!(await readVariable(platform, tokenEnv, signal).catch(() => undefined)))
    return [skip(CHECK, `${tokenEnv} is not available here`, 'set it to try that login')]
  const reader = new PullSecretReader(pullSecrets, platform)
  const specs = [{ imagePullSecrets: [{ name: secret }] }]
  const keyrings = await pLimit(CONCURRENT_NAMESPACES).map(namespaces, (namespace) =>
    reader.read(namespace, specs, withOwnListeners(signal)),
  )
  const failure = keyrings.find((each) => each.failure)?.failure
  if (failure === undefined)
    return [ok(CHECK, `${tokenEnv} may read them in ${namespaces.join(', ')}`)]
  const failed = namespaces.filter((_, index) => keyrings[index]?.failure)
  const found = `cannot be read in ${failed.join(', ')}: ${failure.message}`
  const rbac = `countersign rbac --cluster ${name} --for pull-secrets`
  return [
    failure.code === 'CLUSTER_REFUSED'
      ? fail(CHECK, found, `apply what \`${rbac}\` prints, and check the token`)
      : warn(
          CHECK,
          found,
          'check pullSecrets.server; the functions may reach it even if this machine cannot',
        ),
  ]
}
