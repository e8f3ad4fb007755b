import { packageVersion } from '#cli/common/package.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { expandEndpoint, getClusterEndpoint } from '#shared/deployment/endpoints.ts'
import { toImageReviewCluster } from '#shared/deployment/image-review-policies.ts'
import { hasVerifyingController, listLogins } from '#shared/deployment/logins.ts'
import { DEFAULT_TIMEOUT_SECONDS } from '#shared/limits/review.ts'
import { type CompiledPolicy, policyKey } from '#shared/policy/types.ts'
import { getAlarmSeconds } from '#shared/tools/fleet/verified-list/remaining.ts'
import { sortDistinct } from './arns.ts'
import { allowAzureLogins } from './azure.ts'
import { findBundleLogins } from './keys.ts'
import {
  allowClusterLogins,
  allowEvents,
  allowPolicyBundle,
  allowSealing,
  allowVerifying,
} from './permissions.ts'
import { allowSecrets } from './secrets.ts'
import type { FunctionName, FunctionRequirements, Requirements, Schedule } from './types.ts'
import { listAllVariables, listVariables } from './variables.ts'

type PolicyList = Pick<ClusterConfig, 'policies'>

/** The Lambda functions that a deployment has. */
export function listFunctions({ config: { clusters } }: Deployment): FunctionName[] {
  return [
    'mutate',
    'validate',
    ...(clusters.some(({ imageReview }) => imageReview) ? (['image-review'] as const) : []),
    ...(clusters.some(({ controller }) => controller) ? (['controller'] as const) : []),
  ]
}

/** What these functions of a deployment need from their platform. */
export function describeRequirements(
  deployment: Deployment,
  names: readonly FunctionName[] = listFunctions(deployment),
): Requirements {
  const { config } = deployment
  const { kms, endpoint, clusters, policyBundle } = config
  const mtlsUrls = clusters
    .filter(({ mtls }) => mtls !== undefined)
    .flatMap((cluster) => Object.values(expandEndpoint(getClusterEndpoint(config, cluster))))
  return {
    version: 1,
    countersign: packageVersion(),
    region: kms.region ?? null,
    endpoint: typeof endpoint === 'string' ? expandEndpoint(endpoint).mutate : null,
    mtlsHosts: sortDistinct(mtlsUrls.map((url) => new URL(url).hostname)),
    metrics: config.metrics !== false,
    policyBundle: policyBundle
      ? { source: policyBundle.source.kind, maxAgeSeconds: policyBundle.maxAgeSeconds }
      : null,
    functions: Object.fromEntries(names.map((name) => [name, describeFunction(deployment, name)])),
    schedules: names.includes('controller') ? clusters.flatMap(toSchedules) : [],
  }
}

function describeFunction(deployment: Deployment, name: FunctionName): FunctionRequirements {
  const { config } = deployment
  const clusters = selectVerifiedClusters(config.clusters, name)
  // A policy bundle can move a key to another policy, and so to another cluster.
  const atAdmission = config.policyBundle
    ? deployment.policies
    : clusters.flatMap((cluster) => selectPolicies(deployment, cluster))
  const policies = [...atAdmission, ...((name === 'controller' && deployment.background) || [])]
  return {
    callerTimeoutSeconds: getCallerTimeout(deployment, name),
    variables: listVariables(config, name),
    permissions: [
      ...(name === 'mutate' || name === 'validate' ? allowSealing(config) : []),
      // Validate verifies too: whatever no seal covers.
      ...(clusters.length === 0 ? [] : allowVerifying(config, policies, name)),
      ...allowPolicyBundle(config),
      ...allowAzureLogins(config, clusters.length > 0),
      ...allowClusterLogins(config, name),
      ...(name === 'controller' ? [] : allowEvents(config, name)),
      ...allowSecrets(config, listAllVariables(config, name)),
    ],
    ...(usesAwsIdentity(config, name, clusters.length > 0) && { usesAwsIdentity: true }),
  }
}

function usesAwsIdentity(config: Config, name: FunctionName, verifies: boolean): boolean {
  const { kms, registries, clusters } = config
  const google = verifies
    ? [kms.google, ...registries.credentials]
    : [findBundleLogins(config).google]
  return (
    (verifies && kms.vault?.aws !== undefined) ||
    google.some((login) => login !== undefined && 'workloadIdentityProvider' in login) ||
    clusters.some((cluster) => listLogins(cluster, name).some(({ login }) => login.eks))
  )
}

/** The clusters whose images a function verifies, each with the policies that it applies there. */
function selectVerifiedClusters(
  clusters: readonly ClusterConfig[],
  name: FunctionName,
): readonly PolicyList[] {
  if (name === 'controller') return clusters.filter(hasVerifyingController)
  if (name !== 'image-review') return clusters
  return clusters.filter(({ imageReview }) => imageReview).map(toImageReviewCluster)
}

function selectPolicies({ policies }: Deployment, cluster: PolicyList): CompiledPolicy[] {
  return policies.filter((policy) => cluster.policies?.includes(policyKey(policy)) ?? true)
}

function getCallerTimeout(deployment: Deployment, name: FunctionName): number | null {
  if (name === 'controller') return null
  if (name === 'image-review') return DEFAULT_TIMEOUT_SECONDS
  const seconds = deployment.config.clusters.flatMap((cluster) => [
    cluster.timeouts[`${name}Seconds`] ?? DEFAULT_TIMEOUT_SECONDS,
    ...selectPolicies(deployment, cluster).map(({ timeoutSeconds = 0 }) => timeoutSeconds),
  ])
  return seconds.reduce((longest, each) => Math.max(longest, each), 0)
}

function toSchedules({ name, controller, replacements }: ClusterConfig): Schedule[] {
  if (controller === undefined) return []
  const { intervalMinutes, sync = false, audit = false } = controller
  const list = controller.replacements && replacements
  return [
    {
      cluster: name,
      intervalMinutes,
      sync,
      audit,
      ...(list && { replacements: { alarmSeconds: getAlarmSeconds(list) } }),
    },
  ]
}
