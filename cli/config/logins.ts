import type { ClusterApi, ClusterConfig } from '#functions/deployment/config.ts'
import type { LoginName } from '#functions/deployment/logins.ts'

type Address = Partial<Pick<ClusterApi, 'server' | 'caFile'>>

/** A login with what it takes from its cluster. The schema has checked that one has a server. */
export function resolveLogin<Login extends Address>(login: Login, cluster: Address) {
  const server = (login.server ?? cluster.server ?? '').replace(/\/$/, '')
  // A CA that is meant for one host could vouch for any other.
  const isSameHost = URL.parse(server)?.host === URL.parse(cluster.server ?? '')?.host
  const caFile = login.caFile ?? (isSameHost ? cluster.caFile : undefined)
  return { ...login, server, ...(caFile !== undefined && { caFile }) }
}

/** The key, below the cluster, that names the CA file of one of its sections. */
export function getCaKey(cluster: ClusterConfig, section: LoginName | 'webhooks'): string {
  const isInherited = section !== 'webhooks' && cluster[section]?.caFile === cluster.caFile
  return isInherited ? 'caFile' : `${section}.caFile`
}
