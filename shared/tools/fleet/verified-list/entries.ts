import { toAdmissionError } from '../../../errors.ts'
import { objectAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { grouped } from '../../grouped.ts'
import { listNames } from '../../webhook/verified-list/filter/apply.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import { type Listing, type ListingPorts, toRunPorts } from '../audit/listing.ts'
import { explainLate, NOT_REACHED } from './late.ts'
import { getValidity } from './role.ts'
import { type Turn, verifyInTurns } from './turns.ts'
import type { EntryResult, EntryVerdict, EntryVerifier } from './verdicts.ts'
import { createNameVerifier, type NameVerifier } from './verify-entry.ts'
import { listReplacedWorkloads, type ReplacedWorkload } from './workloads.ts'

/** A Pod that runs or may be created, and its top owner as `namespace/Kind/name`. */
interface Candidate {
  namespace: string
  workload: string
  pod: JsonObject
}

/** An entry that has to be verified, and the Pods that need it. */
interface Check extends Turn {
  hash: string
  pods: readonly Candidate[]
  verify: NameVerifier
}

/** The entries that a cluster's Pods and templates need. */
interface Candidates {
  gaps: string[]
  ports: ListingPorts
  /** Groups the Pods by the name of the entry that each needs in this list. */
  find: (list: ImageList) => ReadonlyMap<string, readonly Candidate[]>
}

/**
 * Returns the verifier of a cluster's entries. `list` gives the audit's listing of that cluster.
 */
export function createEntryVerifier(
  list: () => Promise<Listing>,
  given: ListingPorts,
): EntryVerifier {
  return async (lists, stored = []) => {
    if (lists.length === 0) return { entries: [], isComplete: true, gaps: [] }
    const { gaps, ports, find } = await listCandidates(list, given)
    // A list and its copies under older hashes have the same policies, so they share a verifier.
    const verifiers = new Map<ImageList['policies'], NameVerifier>()
    const checks: Check[] = []
    for (const each of lists) {
      const { hash, policies } = each
      const verify = verifiers.get(policies) ?? (await createNameVerifier(each, ports))
      verifiers.set(policies, verify)
      const needed = find(each)
      const listed = stored.filter((entry) => entry.hash === hash)
      const ends = new Map(listed.map(({ name, until = 0 }) => [name, until]))
      for (const name of new Set([...needed.keys(), ...ends.keys()])) {
        const pods = needed.get(name) ?? []
        checks.push({
          hash,
          name,
          until: ends.get(name),
          isUnused: pods.length === 0,
          pods,
          verify,
        })
      }
    }
    const verdicts = new Map<Check, EntryVerdict>()
    const run = async (check: Check) => {
      const examples = check.pods.map(({ pod }) => pod)
      const verdict = await check.verify(check.name, examples)
      if (verdict.status !== 'unavailable' || !ports.signal.aborted) verdicts.set(check, verdict)
    }
    await verifyInTurns(checks, run, ports)
    const entries = checks.map((check): EntryResult => {
      const { hash, name, pods, isUnused } = check
      const workloads = [...new Set(pods.map(({ workload }) => workload))]
      const verdict = verdicts.get(check) ?? NOT_REACHED
      return { hash, name, workloads, verdict, ...(isUnused && { isUnused }) }
    })
    return explainLate({ entries, isComplete: gaps.length === 0, gaps }, ports)
  }
}

async function listCandidates(
  list: () => Promise<Listing>,
  ports: ListingPorts,
): Promise<Candidates> {
  try {
    const listing = await list()
    const { namespaces, templateGaps } = listing.contents
    const pods = (await listReplacedWorkloads(listing, ports)).flatMap(listPods)
    const [now, validHours] = [ports.now(), listing.cluster.replacements?.validHours ?? 0]
    const span = { from: now, until: getValidity({ now, validHours }).until }
    return {
      gaps: templateGaps.map(({ resource, message }) => `${resource} were not listed: ${message}`),
      ports: toRunPorts(listing, ports),
      find(each) {
        const { namespaceSelector, objectSelector = {} } = each.selectors
        // A Pod for which the webhook is not called needs no entry.
        const named = pods
          .filter(({ pod }) => matchesLabels(objectSelector, labelsIn(pod)))
          .filter(({ namespace }) => namespaces.maySelect(namespaceSelector, namespace))
          .flatMap((candidate) =>
            listNames(each, candidate.namespace, objectAt(candidate.pod, 'spec'), span).map(
              (name) => ({ ...candidate, name }),
            ),
          )
        return grouped(named, ({ name }) => name)
      },
    }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'listing the workloads')
    const gaps = [`the Pods and workloads were not listed: ${message}`]
    return { gaps, ports, find: () => new Map() }
  }
}

function listPods({ namespace, owner, running, next }: ReplacedWorkload): Candidate[] {
  const workload = `${namespace}/${owner.kind}/${owner.name}`
  const pods = [...next.map(({ object }) => object), ...running]
  return pods.map((pod) => ({ namespace, workload, pod }))
}
