import { refuseInterrupted } from '#cli/common/errors.ts'
import { wait } from '#shared/timeout.ts'
import type { Job } from '../job.ts'
import type { NewVersion } from '../rollout.ts'
import { type Baseline, listChanges } from './baseline.ts'
import { compareReplies } from './compare.ts'
import { type Fault, selectStopping } from './faults.ts'
import { askVersion } from './sample.ts'
import { listUntried, summarize } from './summary.ts'

/** Checks the new version with its own rights, says how much it was asked, and returns its faults. */
export async function checkNewVersion(
  job: Job,
  version: NewVersion,
  baseline: Baseline,
): Promise<Fault[]> {
  const { io } = job
  const { reply, faults } = await checkSample(job, version, baseline)
  if (reply.state !== 'answered') return faults
  for (const note of listUntried(reply.clusters)) io.err(`note: ${note}\n`)
  // A version that cannot do its work would fail for each workload, and perhaps slowly.
  if (faults.some(({ kind }) => kind === 'broken')) return faults
  const changes = listChanges(baseline, reply.description)
  let compared = await baseline.workloads.compare(changes, version)
  const isNew = ({ kind }: Fault) => kind === 'denial' && !job.isForced
  if (compared.faults.some(isNew) && (await settle(job, version)))
    compared = await baseline.workloads.compare(changes, version)
  io.out(`${summarize(reply.clusters, compared.workloads, changes.size)}\n`)
  // Where all workloads were compared, the sample's denials would only repeat theirs.
  const isRepeated = ({ kind, cluster = '' }: Fault) =>
    kind === 'denial' &&
    compared.faults.some((each) => each.kind === kind && each.cluster === cluster)
  return [...faults.filter((each) => !isRepeated(each)), ...compared.faults]
}

/** Compares the answers of both versions about their keys, their secrets and a few running Pods. */
export async function checkSample(job: Job, version: NewVersion, baseline: Baseline) {
  const ask = async () => {
    const reply = await askVersion(version, baseline.clusters)
    const description = reply.state === 'answered' ? reply.description : undefined
    const rewritten = [...listChanges(baseline, description)]
      .filter(([, changes]) => changes.hasOtherMutations)
      .map(([{ subject }]) => subject.cluster.name)
    // A running Pod has the earlier rewrite, so only its template tells what the next Pod meets.
    const faults = compareReplies(baseline.serving?.reply, reply).filter(
      ({ kind, cluster = '' }) => kind !== 'denial' || !rewritten.includes(cluster),
    )
    return { reply, faults }
  }
  const first = await ask()
  const stopping = selectStopping(first.faults, job)
  if (stopping.length === 0) return first
  // One failed call, or a right that is seconds old, is no reason to stop.
  if (stopping.some(({ kind }) => kind === 'broken')) await settle(job, version)
  return ask()
}

/** Waits until the version's new rights work. False if they need no time. */
async function settle({ io }: Job, { settleMs }: NewVersion): Promise<boolean> {
  if (settleMs) await wait(settleMs, io.signal).catch(() => undefined)
  refuseInterrupted(io.signal)
  return Boolean(settleMs)
}
