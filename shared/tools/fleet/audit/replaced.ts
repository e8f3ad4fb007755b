import { listReplacedWorkloads, type ReplacedWorkload } from '../verified-list/workloads.ts'
import type { Listing, ListingPorts } from './listing.ts'

const known = new WeakMap<Listing, { ports: ListingPorts; found: Promise<ReplacedWorkload[]> }>()

/**
 * Lets the parts of one audit share the next Pods, which run through every MutatingPolicy. Other
 * ports have another deadline, so they do not get a result that the first one has cut short.
 */
export function listWorkloadsOnce(
  listing: Listing,
  ports: ListingPorts,
): Promise<ReplacedWorkload[]> {
  const earlier = known.get(listing)
  if (earlier?.ports === ports) return earlier.found
  const found = listReplacedWorkloads(listing, ports)
  known.set(listing, { ports, found })
  return found
}
