import type { PolicyOutline, PolicyScope } from '../policy/types.ts'
import type { UrlNames } from '../policy/url-segments.ts'
import { findShortName, resolveShortName, sortForShortNames } from '../policy/url-short-name.ts'
import type { HashPort } from '../ports.ts'
import type { ClusterConfig } from './config.ts'
import { type Deployment, listClusterOutlines } from './deployment.ts'

/**
 * Replaces a short name by the names that it stands for. One that was generated from other policies
 * stays, and is then like any name of a policy that the cluster does not have.
 */
export type ExpandNames = (scope: PolicyScope, names: UrlNames) => UrlNames

export function createNameExpander(
  deployment: Pick<Deployment, 'policies' | 'index'>,
  cluster: Pick<ClusterConfig, 'policies'>,
  hash: HashPort,
): ExpandNames {
  const byScope = new Map<PolicyScope, PolicyOutline[]>()
  return (scope, names) => {
    const name = findShortName(names)
    if (name === undefined) return names
    const sorted =
      byScope.get(scope) ?? sortForShortNames(listClusterOutlines(deployment, cluster), scope)
    byScope.set(scope, sorted)
    return resolveShortName(name, sorted, hash) ?? names
  }
}
