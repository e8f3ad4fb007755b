import type { Api } from '#test/cluster/parts/api.ts'
import type { TaggedImage } from '../images.ts'
import { type Arrival, arrive } from './arrivals.ts'
import type { Entrant } from './functions.ts'
import type { Counts, Measured } from './report.ts'
import type { Services } from './services.ts'

/** Creates the Pods of one arrival, and counts what that cost. */
export async function measureArrival(
  field: Services & { api: Api },
  entrant: Entrant,
  { arrival, images }: { arrival: Arrival; images: readonly TaggedImage[] },
): Promise<Measured> {
  const before = countsOf(field, entrant)
  const start = performance.now()
  const latenciesMs = await arrive(field.api, entrant, arrival, images)
  const elapsedMs = performance.now() - start
  const counts = countsOf(field, entrant)
  for (const key of Object.keys(counts) as (keyof Counts)[]) counts[key] -= before[key]
  const { name, role } = entrant
  return { name, role, latenciesMs, elapsedMs, ...counts }
}

function countsOf({ images, kms }: Services, { lambda }: Entrant): Counts {
  return {
    ...(lambda?.meter ?? { instances: 0, invocations: 0, billedMs: 0 }),
    registry: images.requests(),
    kms: Object.values(kms.calls).reduce((sum, count) => sum + count, 0),
  }
}
