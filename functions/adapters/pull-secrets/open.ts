import { hashJson } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { OpenPullSecrets } from '#shared/engine/host-calls/types.ts'
import type { CredentialsPort } from '#shared/ports.ts'
import type { Platform } from '../ports.ts'
import { listPodSpecs, PullSecretReader } from './read.ts'
import { withPullSecrets } from './session.ts'

/**
 * Gives a review the `imagePullSecrets` of its Pods. Everything that such a review caches, shares
 * or finds unresponsive is filed under a scope of its own cluster, namespace and logins. A review
 * without pull secrets shares the cluster's scope, which holds only what the config's logins saw.
 */
export function createPullSecrets(
  { clusters }: Config,
  platform: Platform,
  credentials: CredentialsPort,
): OpenPullSecrets {
  const readers = new Map(
    clusters.flatMap(({ name, pullSecrets }) =>
      pullSecrets ? [[name, new PullSecretReader(pullSecrets, platform)] as const] : [],
    ),
  )
  return async (cluster, request, signal) => {
    // The object may claim any namespace. The request's is the one that the user was authorised for.
    const { namespace = '' } = request
    const keyring = await readers.get(cluster)?.read(namespace, listPodSpecs(request), signal)
    if (keyring === undefined || keyring.logins.length + keyring.skipped.length === 0)
      return undefined
    // A cached verdict may quote what was skipped.
    const hash = await hashJson([keyring.logins, keyring.skipped])
    const scope = `${cluster}/${namespace}/${hash}`
    const options = { ...keyring, namespace, scope, credentials }
    return { scope, addLogins: (base) => withPullSecrets(base, options) }
  }
}
