import { posix } from 'node:path'
import type { ClusterApi, ClusterConfig, Config } from '#shared/deployment/config.ts'
import { hasVerifyingController, type LoginName, listLogins } from '#shared/deployment/logins.ts'
import type { Diagnostic } from '#shared/errors.ts'
import type { LoginDocument } from './schema/login.ts'

type Defaults = Pick<ClusterConfig, 'server' | 'caFile' | 'eks' | 'context'>

/** The name that `aws eks update-kubeconfig` gives a context. */
const EKS_CONTEXT = /^arn:aws[a-z-]*:eks:([a-z0-9-]+):[0-9]{12}:cluster\/([\w-]+)$/

/** A login with what it takes from its cluster. The schema has checked that one has a server. */
export function resolveLogin<Login extends LoginDocument>(
  { eks, ...login }: Login,
  cluster: Defaults,
) {
  const server = trimSlash(login.server ?? cluster.server ?? '')
  const [own, common] = [server, trimSlash(cluster.server ?? server)].map((url) => URL.parse(url))
  // A CA that is meant for one host could vouch for any other.
  const caFile = login.caFile ?? (own?.host === common?.host ? cluster.caFile : undefined)
  // Whoever gets a token for an EKS cluster can use it there.
  const named = own?.href === common?.href ? getEksCluster(cluster) : undefined
  return {
    ...login,
    server,
    ...(caFile !== undefined && { caFile }),
    ...(eks && { eks: { cluster: '', region: '', ...named, ...(eks === true ? {} : eks) } }),
  }
}

function trimSlash(url: string): string {
  return url.replace(/\/$/, '')
}

function getEksCluster({ eks, context = '' }: Defaults): ClusterConfig['eks'] {
  const [, region, cluster] = EKS_CONTEXT.exec(context) ?? []
  return eks ?? (region && cluster ? { cluster, region } : undefined)
}

/** The key, below the cluster, that names the CA file of one of its sections. */
export function getCaKey(cluster: ClusterConfig, section: LoginName | 'webhooks'): string {
  const isInherited = section !== 'webhooks' && cluster[section]?.caFile === cluster.caFile
  return isInherited ? 'caFile' : `${section}.caFile`
}

interface PlacedLogin {
  name: LoginName
  login: ClusterApi
  cluster: ClusterConfig
  path: string
}

/** Checks the resolved logins: each knows its EKS cluster, and none has the rights of another. */
export function findLoginErrors({ clusters }: Config): Diagnostic[] {
  const logins = clusters.flatMap((cluster, index) =>
    listLogins(cluster).map((each) => ({
      ...each,
      cluster,
      path: `clusters[${index}].${each.name}`,
    })),
  )
  const named = logins.filter(({ login }) => login.tokenEnv === undefined)
  return named.flatMap((each, index) => {
    const { eks, tokenFile } = each.login
    const path = `${each.path}.${eks ? 'eks' : 'tokenFile'}`
    if (eks && !(eks.cluster && eks.region)) {
      const message = getEksCluster(each.cluster)
        ? 'this login has a different server than the cluster, so set eks.cluster and eks.region in the login'
        : "the EKS cluster of this login is not known. Set eks: {cluster, region} beside the cluster's name"
      return [{ path, message }]
    }
    const other = named.slice(0, index).find((earlier) => shareIdentity(earlier, each))
    if (other === undefined) return []
    const fix = tokenFile ? 'the token of a service account' : 'a roleArn'
    const message = `uses the same identity as ${other.path}, so each login would have the permissions of both: give this login ${fix} of its own`
    return [{ path, message }]
  })
}

function shareIdentity(one: PlacedLogin, other: PlacedLogin): boolean {
  if (one.name === other.name || getIdentity(one.login) !== getIdentity(other.login)) return false
  const controller = [one, other].find(({ name }) => name === 'controller')
  if (controller === undefined || !one.login.eks || one.login.eks.roleArn) return true
  // The controller has a role of its own, with which its audit and its refresh also use the policies' login.
  return [one, other].some(({ name, cluster }) => name === 'api' && hasVerifyingController(cluster))
}

function getIdentity({ eks, tokenFile = '' }: ClusterApi): string {
  if (eks === undefined) return posix.normalize(tokenFile.replaceAll('\\', '/'))
  // IAM tells roles apart by their account and name, whatever their path and case.
  return [eks.region, eks.cluster, eks.roleArn?.replace(/\/.*\//, '/').toLowerCase()].join(' ')
}
