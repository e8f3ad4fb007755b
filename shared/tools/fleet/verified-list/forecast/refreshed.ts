import { wait } from '../../../../timeout.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import type { Subject } from '../../inspect/wanted.ts'
import { isLate } from '../late.ts'
import { getEntryKey } from '../role.ts'
import type { EntryResults, WorkloadCount } from '../verdicts.ts'
import { forecastOutage } from './count.ts'
import type { Refreshed } from './shared.ts'

/** After this many steps, timers get their turn, so that the end of the run's time is noticed. */
const STEPS_PER_PAUSE = 100

/**
 * Makes the audit's forecast for the entries that a refresh is about to write. It gives undefined
 * if the refresh has not seen every workload, or runs out of time: writing the entries comes first.
 */
export async function countRefreshed(
  files: Subject,
  { results, ...refreshed }: Omit<Refreshed, 'verdicts'> & { results: EntryResults },
  list: () => Promise<Listing>,
  ports: ListingPorts,
): Promise<WorkloadCount | undefined> {
  const { signal } = ports
  if (!results.isComplete || results.entries.some(isLate) || signal.aborted) return undefined
  const listing = await list()
  if (listing.contents.templateGaps.length > 0) return undefined
  let steps = 0
  const onProgress = () => (++steps % STEPS_PER_PAUSE === 0 ? wait(1, signal) : undefined)
  const verdicts = new Map(results.entries.map((each) => [getEntryKey(each), each.verdict]))
  try {
    const found = await forecastOutage(
      files,
      listing,
      { ...ports, onProgress },
      { ...refreshed, verdicts },
    )
    if (found === undefined || signal.aborted) return undefined
    const { workloads, comeBack, ignoresNativePolicies } = found
    return { workloads, comeBack, ...(ignoresNativePolicies && { ignoresNativePolicies }) }
  } catch (thrown) {
    if (signal.aborted) return undefined
    throw thrown
  }
}
