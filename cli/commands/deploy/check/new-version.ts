import { CommandError } from '#cli/common/errors.ts'
import { findCluster, listPolicies } from '#shared/deployment/changes.ts'
import type { Description } from '#shared/deployment/description.ts'
import type { Job } from '../job.ts'
import type { NewVersion } from '../rollout.ts'
import { type Baseline, listChanges } from './baseline.ts'
import type { ReadCluster } from './clusters.ts'
import { compareReplies } from './compare.ts'
import { type Fault, selectStopping } from './faults.ts'
import { createWaitForRights } from './new-rights.ts'
import { askVersion, listResults } from './sample.ts'
import { confirmOutages, getAdmission } from './serving.ts'
import { listUntried, summarize } from './summary.ts'

/**
 * Runs the check on the new version, prints a summary of what was checked, and returns the faults.
 */
export async function checkNewVersion(
  job: Job,
  version: NewVersion,
  baseline: Baseline,
): Promise<Fault[]> {
  const { io } = job
  const waitForRights = createWaitForRights(job, version)
  const { reply, faults } = await checkSample(job, version, baseline, waitForRights)
  if (reply.state === 'down') return faults
  // Its silence must not be excused by that of the serving version.
  if (reply.descriptions === undefined)
    return [{ kind: 'broken', message: 'the functions do not support this check' }]
  refuseOtherFiles(version, baseline, reply.description)
  for (const note of listUntried(reply.clusters)) io.err(`note: ${note}\n`)
  // A version that cannot do its work would fail for each workload, and perhaps slowly.
  if (faults.some(({ kind }) => kind === 'broken')) return faults
  const changes = listChanges(baseline, reply.description)
  const { serving } = baseline
  const isLenient = [...changes.values()].every(({ couldDenyMore }) => !couldDenyMore)
  if (serving && version.promote) await confirmOutages(serving, isLenient)
  const compared = await baseline.workloads.compare(changes, { version, waitForRights })
  io.out(`${summarize(reply.clusters, compared.workloads, changes.size)}\n`)
  const isRepeated = ({ kind, cluster }: Fault) =>
    kind === 'denial' &&
    compared.faults.some((each) => each.kind === kind && each.cluster === cluster)
  return [...faults.filter((each) => !isRepeated(each)), ...compared.faults]
}

/** Compares the answers of both versions about their keys, their secrets and a few running Pods. */
export async function checkSample(
  job: Job,
  version: NewVersion,
  baseline: Baseline,
  waitForRights = createWaitForRights(job, version),
) {
  const { serving } = baseline
  const isIdle = (read: ReadCluster) =>
    serving !== undefined && getAdmission(serving, read) === 'none'
  // A sampled Pod's denial is dropped if all of the cluster's workloads were compared, because that
  // predicts new Pods better than a running Pod does. It is kept if the policies come from a
  // bundle, because the comparison uses the policies in the files.
  const isOverruled = ({ kind, cluster = '' }: Fault) =>
    kind === 'denial' &&
    baseline.deployment.config.policyBundle === undefined &&
    baseline.workloads.isCompared(cluster)
  const ask = async () => {
    const reply = await askVersion(version, baseline.clusters)
    const faults = compareReplies(serving?.reply, reply, isIdle).filter(
      (each) => !isOverruled(each),
    )
    return { reply, faults }
  }
  const first = await ask()
  if (selectStopping(first.faults, job).length === 0) return first
  // The failure may be transient, or a new permission may not have taken effect yet. So the version
  // gets a second try before the deployment is stopped.
  await waitForRights(listResults(first.reply))
  return ask()
}

/**
 * Throws if the new version has other policies or clusters than the local files, for example
 * because the files were edited during the deployment.
 */
function refuseOtherFiles(
  { name }: NewVersion,
  { files: own }: Baseline,
  found: Description | undefined,
): void {
  // Another release or build may compile the same policies to other hashes, so nothing is compared.
  if (found?.version !== own.version || found.build !== own.build) return
  const select = (description: Description, name: string) => {
    const cluster = findCluster(description, name)
    const policies = cluster ? listPolicies(description, cluster) : []
    const hashes = policies.map((each) => [each.hash, each.exemptions.map(({ hash }) => hash)])
    return JSON.stringify([cluster?.tokens, cluster?.mode, hashes])
  }
  // A build with `--cluster` has only some of the clusters.
  if (found.clusters.every((each) => select(found, each.name) === select(own, each.name))) return
  throw new CommandError(
    `the new version (${name}) has policies or clusters that differ from the files. They may have been edited meanwhile, or \`npm run build\` reads another config: deploy again`,
  )
}
