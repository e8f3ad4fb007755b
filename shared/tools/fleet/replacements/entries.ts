import { toAdmissionError } from '../../../errors.ts'
import { objectAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { grouped } from '../../grouped.ts'
import type { VerifiedList } from '../../webhook/replacements/lists.ts'
import { toEntryName } from '../../webhook/replacements/names.ts'
import type { Listing, ListingPorts } from '../audit/listing.ts'
import type { EntryResult, EntryVerifier } from './verdicts.ts'
import { createNameVerifier } from './verify-entry.ts'
import { listReplacedWorkloads, type ReplacedWorkload } from './workloads.ts'

/** The entries that a cluster's Pods and templates need. */
interface Candidates {
  gaps: string[]
  /** The top owners, by the entry's name. */
  find: (list: VerifiedList) => Map<string, string[]>
}

/**
 * Returns the verifier of a cluster's entries. `list` gives the audit's listing of that cluster.
 */
export function createEntryVerifier(
  list: () => Promise<Listing>,
  ports: ListingPorts,
): EntryVerifier {
  return async (lists, stored = []) => {
    if (lists.length === 0) return { entries: [], isComplete: true, gaps: [] }
    const { gaps, find } = await listCandidates(list, ports)
    const entries: EntryResult[][] = []
    for (const each of lists) {
      const { hash } = each
      const verify = await createNameVerifier(each.policies, ports)
      const needed = find(each)
      const unmatched = gaps.length === 0 ? [] : stored.filter((entry) => entry.hash === hash)
      const names = new Set([...needed.keys(), ...unmatched.map(({ name }) => name)])
      const results = await Promise.all(
        [...names].map(async (name) => {
          return { hash, name, workloads: needed.get(name) ?? [], verdict: await verify(name) }
        }),
      )
      entries.push(
        results.filter(({ name, verdict }) => needed.has(name) || verdict.status !== 'pass'),
      )
    }
    return { entries: entries.flat(), isComplete: gaps.length === 0, gaps }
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
    return {
      gaps: templateGaps.map(({ resource, message }) => `${resource} were not listed: ${message}`),
      // A Pod for which the webhook is not called needs no entry.
      find({ selectors: { namespaceSelector, objectSelector = {} } }) {
        const selected = pods.filter(
          ({ namespace, labels }) =>
            matchesLabels(objectSelector, labels) &&
            namespaces.maySelect(namespaceSelector, namespace),
        )
        const byName = [...grouped(selected, ({ name }) => name)]
        return new Map(
          byName.map(([name, same]) => [name, [...new Set(same.map((each) => each.workload))]]),
        )
      },
    }
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'listing the workloads')
    return { gaps: [`the Pods and workloads were not listed: ${message}`], find: () => new Map() }
  }
}

function listPods({ namespace, owner, running, next }: ReplacedWorkload) {
  const workload = `${namespace}/${owner.kind}/${owner.name}`
  return [...next.map(({ object }) => object), ...running].flatMap((pod: JsonObject) => {
    const name = toEntryName(namespace, objectAt(pod, 'spec'))
    return name === undefined ? [] : { namespace, workload, name, labels: labelsIn(pod) }
  })
}
