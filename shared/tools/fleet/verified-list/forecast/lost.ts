import pLimit from 'p-limit'
import { groupsOf } from '../../../grouped.ts'
import { CONCURRENT_PODS } from '../../audit/evaluate-pod.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import { listWorkloadsOnce } from '../../audit/replaced.ts'
import type { OwnedWarning } from '../../audit/warnings.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { foreseeRefresh } from './count.ts'
import { createExplainer } from './explain.ts'
import { createPredictor } from './predict.ts'
import type { Block } from './reasons.ts'

interface Change {
  proposed: DeployedCluster
  /** The deployed files. Without them, only the cluster can tell what comes back today. */
  current?: DeployedCluster | undefined
}

/**
 * Warns of each workload that comes back in an outage today, and would not once the proposed files
 * are deployed and synced. If today's state is unknown, it warns of all that would not come back.
 */
export async function warnOfLostProtection(
  { proposed, current }: Change,
  listing: Listing,
  ports: ListingPorts,
): Promise<OwnedWarning[]> {
  const { replacements } = proposed.cluster
  if (replacements === undefined) return []
  const workloads = await listWorkloadsOnce(listing, ports)
  const now = ports.now()
  const run = { listing, ports, clock: { ...replacements, now } }
  const before = await createPredictor(current ?? proposed, listing, {
    workloads,
    now,
    ports: current && ports,
    foresee: current && ((entries) => foreseeRefresh({ ...run, files: current }, entries)),
  })
  const isKnown = current !== undefined || Object.keys(before.applied.unread).length === 0
  const written = await foreseeRefresh({ ...run, files: proposed }, undefined)
  const options = { workloads, now, ports, written, assumesSync: true }
  const after = await createPredictor(proposed, listing, options)
  const explain = await createExplainer(after, { ...proposed, ...run })
  const found = await pLimit(CONCURRENT_PODS).map(workloads, async (workload) => {
    await ports.onProgress?.('evaluated', 0)
    const prediction = await after.predict(workload)
    if (prediction.comesBack || (isKnown && !(await before.predict(workload)).comesBack)) return []
    const { namespace, owner } = workload
    const { blocks } = await explain(prediction)
    return groupsOf(blocks, ({ message }) => message).map(([block]) => ({
      namespace,
      owner,
      warning: toWarning(block, isKnown),
    }))
  })
  return found.flat()
}

function toWarning(
  { reason, policy, message, fix }: Block,
  isKnown: boolean,
): OwnedWarning['warning'] {
  const verb = `${reason === 'unavailable' ? 'may' : 'would'} ${isKnown ? 'no longer' : 'not'}`
  return {
    type: 'lost-in-outage',
    policy,
    message: `${verb} come back in an outage: ${message}`,
    images: [],
    fix,
  }
}
