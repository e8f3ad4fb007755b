import type { FunctionReport } from '../../../../admission/dry-run/report.ts'
import { getClusterPolicies } from '../../../../deployment/deployment.ts'
import { describePinnedKeys } from '../../../../deployment/key-hashes.ts'
import { hashAccess, hashSettings } from '../../../../deployment/settings-hash.ts'
import type { DeployedCluster } from '../wanted.ts'
import { type CodeVersion, isOtherBuild } from './version.ts'

// This is the only place that compares what a function runs with the files. Sync, status, the
// refresh and doctor each decide how severe a difference is.

/** What one function runs. The response to an ordinary review tells only its policy set. */
export type Deployed = Pick<FunctionReport, 'policySet'> & Partial<FunctionReport>

/** What the functions have to run for one cluster. An optional field that is absent is not compared. */
export interface Files extends Partial<CodeVersion> {
  cluster: string
  policySet: string
  mode: string
  /** The hash of the cluster's tokens and main settings. */
  config?: string
  /** The hash of all its settings. */
  settings?: string
  /** The hashes of the pinned keys, or an empty string if no key is pinned. */
  keys?: string
}

export type Difference =
  /** The function identified the caller as another cluster. */
  | 'cluster'
  | 'policy-set'
  | 'mode'
  | 'version'
  /** The version is the same, and the code is not. */
  | 'build'
  /** The tokens or the main settings differ. */
  | 'access'
  | 'settings'
  | 'pinned-keys'

export function describeFiles(subject: DeployedCluster & Partial<CodeVersion>): Files {
  const { deployment, cluster, hash, version, build } = subject
  return {
    cluster: cluster.name,
    policySet: getClusterPolicies(deployment, cluster, hash).policySet,
    mode: cluster.mode ?? 'enforce',
    config: hashAccess(deployment.config, cluster, hash),
    settings: hashSettings(deployment.config, cluster, hash),
    keys: describePinnedKeys(deployment.config, hash) ?? '',
    ...(version !== undefined && { version, build }),
  }
}

/**
 * Lists the differences between one function and the files. A value that the function does not
 * report is a difference too, except for its cluster and its build.
 */
export function compareWithFiles(deployed: Deployed, files: Files): Difference[] {
  const differs = (found: string | undefined, wanted: string | undefined) =>
    wanted !== undefined && found !== wanted
  const comparisons: [Difference, boolean][] = [
    ['cluster', differs(deployed.cluster ?? files.cluster, files.cluster)],
    ['policy-set', differs(deployed.policySet, files.policySet)],
    ['mode', differs(deployed.mode, files.mode)],
    ['version', differs(deployed.version, files.version)],
    ['build', isOtherBuild(deployed, files)],
    ['access', differs(deployed.config, files.config)],
    ['settings', differs(deployed.settings, files.settings)],
    // Only the validate function reports its pinned keys.
    ['pinned-keys', deployed.phase === 'validate' && differs(deployed.keys ?? '', files.keys)],
  ]
  return comparisons.filter(([, isDifferent]) => isDifferent).map(([difference]) => difference)
}

/** True if the function differs from the files in one of these ways. */
export function differsIn(deployed: Deployed, files: Files, ...ways: Difference[]): boolean {
  return compareWithFiles(deployed, files).some((difference) => ways.includes(difference))
}

/** Names the policies that a function runs, such as `policy set 0123456789ab of bundle 7`. */
export function describeDeployed({ policySet, sequence }: Deployed): string {
  return `policy set ${policySet}${sequence === undefined ? '' : ` of bundle ${sequence}`}`
}
