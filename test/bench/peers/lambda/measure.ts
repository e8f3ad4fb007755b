import type { Api } from '#test/cluster/parts/api.ts'
import type { TaggedImage } from '../images.ts'
import { type Arrival, arrive } from './arrivals.ts'
import type { Entrant } from './functions.ts'
import { type Counts, type Measured, NO_COUNTS } from './report.ts'
import type { Services } from './services.ts'

/** Creates the Pods of one arrival, and counts what that cost. */
export async function measureArrival(
  field: Services & { api: Api },
  entrant: Entrant,
  { arrival, images }: { arrival: Arrival; images: readonly TaggedImage[] },
): Promise<Measured> {
  const readCounts = startCounting(field, entrant)
  const start = performance.now()
  const latenciesMs = await arrive(field.api, entrant, arrival, images)
  const elapsedMs = performance.now() - start
  const { name, role } = entrant
  return { name, role, latenciesMs, elapsedMs, ...readCounts() }
}

/** Returns a function that gives the counts since this call. */
export function startCounting({ aws }: Services, { lambda }: Entrant): () => Counts {
  const read = (): Counts => ({ ...NO_COUNTS, ...lambda?.meter, ...aws.countRequests() })
  const before = read()
  return () => {
    const counts = read()
    for (const key of Object.keys(counts) as (keyof Counts)[]) counts[key] -= before[key]
    return counts
  }
}
