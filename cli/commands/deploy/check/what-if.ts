import pLimit from 'p-limit'
import { refuseInterrupted } from '#cli/common/errors.ts'
import { createAuditPorts } from '#cli/common/local/audit-ports.ts'
import { openWhatIf } from '#functions/fleet/audit.ts'
import type { KubeClient } from '#shared/cluster/kube-client.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { AdmissionError } from '#shared/errors.ts'
import { once } from '#shared/lazy.ts'
import { matchesPodCreation } from '#shared/policy/match.ts'
import {
  type CompiledPolicy,
  isImagePolicy,
  isMutatingKind,
  policyId,
} from '#shared/policy/types.ts'
import { type AuditTarget, CONCURRENT_CLUSTERS } from '#shared/tools/fleet/audit/fleet.ts'
import type { NewPods } from '#shared/tools/fleet/audit/new-pods.ts'
import { needsJobs } from '#shared/tools/fleet/audit/templates/pods.ts'
import { listAddedTerms } from '#shared/tools/fleet/inspect/cluster/platform-terms.ts'
import type { PinningCheck } from '#shared/tools/fleet/native/pinning-check.ts'
import { listNeeds } from '#shared/tools/fleet/needs.ts'
import type { Job } from '../job.ts'
import type { ReadCluster } from './clusters.ts'
import { describeLostProtection } from './lost-protection.ts'
import type { ServingPinning } from './pinning.ts'

export type WhatIf = ReturnType<typeof createWhatIf>

/** Returns the functions that try the new files on a cluster's workloads. */
export function createWhatIf(
  { io }: Job,
  deployment: Deployment,
  findPinning: (read: ReadCluster) => ServingPinning,
) {
  const needed = new Set(deployment.policies.filter(canStopPods).map(policyId))
  const policies = deployment.policies.filter((each) => needed.has(policyId(each)))
  const open = once(async () => {
    const [cluster] = deployment.config.clusters
    if (cluster === undefined) throw new TypeError('a config has a cluster')
    const { platform, live } = await createAuditPorts(io, deployment, cluster)
    return openWhatIf(
      { config: deployment.config, policies },
      { platform, live, signal: io.signal },
    )
  })
  const limit = pLimit(CONCURRENT_CLUSTERS)
  const results = new Map<ReadCluster, Promise<NewPods>>()
  const run = async (read: ReadCluster) => {
    const { subject, client, unreadPods = '' } = read
    if (client === undefined) return { pods: [], gaps: [unreadPods] }
    if (policies.length === 0 || subject.cluster.mode === 'audit') return { pods: [], gaps: [] }
    try {
      return await (await open()).listNewPods(
        toTarget(read, client),
        (...listed) => describeLostProtection({ proposed: subject }, ...listed),
        findPinning(read),
      )
    } catch (thrown) {
      return { pods: [], gaps: [explainUnread(thrown)] }
    }
  }
  return {
    /** Runs the what-if in a cluster, once. */
    async listNewPods(read: ReadCluster): Promise<NewPods> {
      const result = await results.getOrInsertComputed(read, () => limit(run, read))
      refuseInterrupted(io.signal)
      return result
    },

    /** With a bundle, the files do not say which policies pin. */
    async checkPinning(read: ReadCluster): Promise<PinningCheck> {
      const { client } = read
      const pinning = findPinning(read)
      if (client === undefined || pinning.isSame || deployment.config.policyBundle)
        return { found: [] }
      const check = async () => (await open()).checkPinning(toTarget(read, client), pinning)
      const result = await limit(check).catch((thrown) => ({
        found: [],
        gap: explainUnread(thrown),
      }))
      refuseInterrupted(io.signal)
      return result
    },
  }
}

function toTarget(
  { subject: { cluster }, applied = [] }: ReadCluster,
  client: KubeClient,
): AuditTarget {
  const addedTerms = applied
    .filter(({ kind }) => kind === 'ValidatingWebhookConfiguration')
    .flatMap((each) => listAddedTerms(each, { platform: cluster.platform }))
  return { cluster, connect: async () => client, getWebhooks: () => ({ addedTerms }) }
}

/** Rethrows a bug, which must not be reported as an unread cluster, because `--force` would accept that. */
function explainUnread(thrown: unknown): string {
  if (thrown instanceof AdmissionError) return thrown.message
  throw thrown
}

/**
 * Whether the policy can keep a Pod from being created. A policy for Jobs can too, because a
 * CronJob creates its Pods through a Job.
 */
function canStopPods(policy: CompiledPolicy): boolean {
  if (policy.autogen !== undefined) return false
  if (matchesPodCreation(policy.matchConstraints) || isMutatingKind(policy.kind)) return true
  return !isImagePolicy(policy) && listNeeds([policy]).some(needsJobs)
}
