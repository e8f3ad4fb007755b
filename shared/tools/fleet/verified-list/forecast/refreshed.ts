import pLimit from 'p-limit'
import { wait } from '../../../../timeout.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import { CONCURRENT_PODS } from '../../audit/evaluate-pod.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { isLate } from '../late.ts'
import type { EntryResults, RefreshedCount, WorkloadCount } from '../verdicts.ts'
import { listReplacedWorkloads } from '../workloads.ts'
import type { Written } from './applied.ts'
import { createPredictor, type Prediction, type Predictor } from './predict.ts'
import { isNotYetPinned } from './unpinned.ts'

/** After this many steps, timers get their turn, so that the end of the run's time is noticed. */
const STEPS_PER_PAUSE = 100

interface Refreshed extends Written {
  results: EntryResults
  /** The most workloads times policies that may be counted. */
  maxChecks?: number | undefined
}

/**
 * Counts the workloads that come back with what a refresh is about to write. It gives undefined if
 * the refresh has not seen every workload, or runs out of time: writing the entries comes first.
 */
export async function countRefreshed(
  files: DeployedCluster,
  { results, maxChecks = Number.POSITIVE_INFINITY, ...written }: Refreshed,
  list: () => Promise<Listing>,
  given: ListingPorts,
): Promise<RefreshedCount | undefined> {
  const { signal } = given
  if (!results.isComplete || results.entries.some(isLate) || signal.aborted) return undefined
  const listing = await list()
  if (listing.contents.templateGaps.length > 0) return undefined
  let steps = 0
  const onProgress = () => (++steps % STEPS_PER_PAUSE === 0 ? wait(1, signal) : undefined)
  const ports = { ...given, onProgress }
  try {
    const workloads = await listReplacedWorkloads(listing, ports)
    const policies = selectPolicies(files.deployment, files.cluster, files.hash)
    if (workloads.length * policies.filter(({ autogen }) => !autogen).length > maxChecks)
      return undefined
    // A sync writes the webhooks next, and `status` shows the count only once they match the files.
    const options = { workloads, now: ports.now(), ports, written, assumesSync: true }
    const predictor = await createPredictor(files, listing, options)
    const hasMap = Boolean(files.cluster.replacements?.tags)
    const found = await pLimit(CONCURRENT_PODS).map(workloads, async (workload) => {
      await onProgress()
      const prediction = await predictor.predict(workload)
      const { comesBack, isPartial } = prediction
      const isUnpinned = !hasMap && isNotYetPinned(prediction, predictor.lists, options.now)
      return { comesBack, isPartial, isUnpinned }
    })
    const lacksWebhooks =
      'webhooksUnread' in predictor.applied.unread && !found.some(({ isPartial }) => isPartial)
    const unpinned = found.filter(({ isUnpinned }) => isUnpinned).length
    const count = { ...toCount(found, predictor, listing), ...(unpinned > 0 && { unpinned }) }
    return signal.aborted ? undefined : { ...count, lacksWebhooks }
  } catch (thrown) {
    if (signal.aborted) return undefined
    throw thrown
  }
}

export function toCount(
  found: readonly Pick<Prediction, 'comesBack' | 'isPartial'>[],
  { isAssumed }: Predictor,
  { native }: Listing,
): WorkloadCount {
  return {
    workloads: found.length,
    comeBack: found.filter(({ comesBack }) => comesBack).length,
    ...((isAssumed || found.some(({ isPartial }) => isPartial)) && { isUpperBound: true }),
    ...(native.unread.length > 0 && { ignoresNativePolicies: true }),
  }
}
