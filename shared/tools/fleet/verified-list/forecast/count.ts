import pLimit from 'p-limit'
import { compareTexts } from '../../../../policy/types.ts'
import { groupsOf } from '../../../grouped.ts'
import { findVerifiedLists } from '../../../webhook/verified-list/cluster.ts'
import { CONCURRENT_PODS } from '../../audit/evaluate-pod.ts'
import type { Listing, ListingPorts } from '../../audit/listing.ts'
import type { OutageForecast, WorkloadGroup } from '../../audit/outage-report.ts'
import { listWorkloadsOnce } from '../../audit/replaced.ts'
import { updateMap } from '../../digest-map/update.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { createEntryVerifier } from '../entries.ts'
import { listHashes } from '../hashes.ts'
import { type Entry, getValidity, type ListClock } from '../role.ts'
import { addValidatingPolicyEntries } from '../round.ts'
import { updateEntries } from '../update.ts'
import type { ReplacedWorkload } from '../workloads.ts'
import type { Written } from './applied.ts'
import { createExplainer } from './explain.ts'
import { createPredictor } from './predict.ts'
import type { Reason } from './reasons.ts'
import { toCount } from './refreshed.ts'

/**
 * Counts the workloads that would come back in an outage, and says why the others would not.
 * Undefined without `replacements`.
 */
export async function forecastOutage(
  files: DeployedCluster,
  listing: Listing,
  ports: ListingPorts,
): Promise<OutageForecast | undefined> {
  const { replacements } = files.cluster
  if (replacements === undefined) return undefined
  const workloads = await listWorkloadsOnce(listing, ports)
  const clock = { ...replacements, now: ports.now() }
  const predictor = await createPredictor(files, listing, {
    workloads,
    now: clock.now,
    ports,
    foresee: (entries) => foreseeRefresh({ files, listing, ports, clock }, entries),
  })
  const explain = await createExplainer(predictor, { ...files, listing, ports, clock })
  const found = await pLimit(CONCURRENT_PODS).map(workloads, async (workload) => {
    await ports.onProgress?.('evaluated', 0)
    const prediction = await predictor.predict(workload)
    const { comesBack, isPartial } = prediction
    return { workload, comesBack, isPartial, ...(await explain(prediction)) }
  })
  const atRisk = groupByReason(found.map(({ workload, risks }) => [workload, risks]))
  return {
    ...toCount(found, predictor, listing),
    ...predictor.applied.unread,
    blocked: groupByReason(found.map(({ workload, blocks }) => [workload, blocks])),
    ...(atRisk.length > 0 && { atRisk }),
  }
}

/** Computes what a first refresh would write. `known` are the entries, if only the map is unread. */
export async function foreseeRefresh(
  run: { files: DeployedCluster; listing: Listing; ports: ListingPorts; clock: ListClock },
  known: readonly Entry[] | undefined,
): Promise<Written> {
  const planned = await findVerifiedLists(run.files)
  const verify = createEntryVerifier(async () => run.listing, run.ports)
  const results = addValidatingPolicyEntries(await verify(planned.lists), planned)
  const hashes = listHashes(planned)
  const validity = getValidity(run.clock)
  const entries = known ?? updateEntries([], { results, hashes, validity }).entries
  const update = { results, entries, hashes }
  return { entries, mapped: updateMap({ tags: [], leftOut: 0 }, update).tags }
}

/** Groups the workloads by reason and advice, the largest group first. */
function groupByReason<Name extends string>(
  found: readonly (readonly [ReplacedWorkload, readonly Reason<Name>[]])[],
): WorkloadGroup<Name>[] {
  const getKey = ({ reason, message, fix }: Reason<Name>) => `${reason} ${message} ${fix}`
  const rows = found.flatMap(([{ namespace, owner }, reasons]) =>
    groupsOf(reasons, getKey).map((same) => {
      const [{ detail: _, ...group }] = same
      const detail = [...new Set(same.flatMap((each) => each.detail || []))].join(', ')
      const { kind, name } = owner
      return { group, workload: { namespace, kind, name, ...(detail && { detail }) } }
    }),
  )
  return groupsOf(rows, ({ group }) => getKey(group))
    .map((same) => ({ ...same[0].group, workloads: same.map(({ workload }) => workload) }))
    .sort((a, b) => b.workloads.length - a.workloads.length || compareTexts(a.message, b.message))
}
