import { objectAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { listNames, toListedName } from '../../webhook/verified-list/filter/apply.ts'
import type { ImageList } from '../../webhook/verified-list/lists.ts'
import type { Namespaces } from '../audit/coverage.ts'
import { NOT_REACHED } from './late.ts'
import type { Task } from './turns.ts'
import type { EntryResult, EntryVerdict, StoredEntry } from './verdicts.ts'
import type { NameVerifier } from './verify-entry.ts'

/** A Pod that runs or may be created, and its top owner as `namespace/Kind/name`. */
export interface Candidate {
  namespace: string
  workload: string
  pod: JsonObject
}

/** An entry that has to be verified. */
interface Check {
  hash: string
  name: string
  until: number | undefined
  isTrial: boolean
  /** The Pods that need it. */
  pods: Candidate[]
  /** The Pods that get its digests from the stored digest map, and may need it no longer. */
  former: Candidate[]
  verify: NameVerifier
  verdict?: EntryVerdict
}

interface CheckOptions {
  /** Undefined if the cluster could not be listed. */
  namespaces: Namespaces | undefined
  /** From now until an entry that is renewed now expires, epoch milliseconds. */
  span: { from: number; until: number }
  signal: AbortSignal
}

/** False if the list's webhook is not called for this Pod, which then needs no entry. */
export function isSelected(
  { selectors: { namespaceSelector, objectSelector = {} } }: ImageList,
  { namespace, pod }: Omit<Candidate, 'workload'>,
  namespaces: Namespaces,
): boolean {
  return (
    matchesLabels(objectSelector, labelsIn(pod)) &&
    namespaces.maySelect(namespaceSelector, namespace)
  )
}

/** The entries that one refresh verifies. More can be added while it does, as tags are resolved. */
export class Checks {
  readonly #lists: { list: ImageList; verify: NameVerifier; byName: Map<string, Check> }[]
  readonly #options: CheckOptions

  constructor(verifiers: ReadonlyMap<ImageList, NameVerifier>, options: CheckOptions) {
    this.#lists = [...verifiers].map(([list, verify]) => ({ list, verify, byName: new Map() }))
    this.#options = options
  }

  /** The entry that each webhook would look up for this Pod now. */
  findEntries(candidate: Candidate): { list: ImageList; name: string }[] {
    const { namespace, pod } = candidate
    return this.#select(candidate).flatMap(({ list }) => {
      const name = toListedName(list, namespace, objectAt(pod, 'spec'), this.#options.span.from)
      return name === undefined ? [] : { list, name }
    })
  }

  add(candidate: Candidate): void {
    for (const { pods } of this.#find(candidate)) pods.push(candidate)
  }

  addFormer(candidate: Candidate): void {
    for (const { former } of this.#find(candidate)) former.push(candidate)
  }

  addStored(stored: readonly StoredEntry[]): void {
    for (const each of this.#lists) {
      for (const { hash, name, until = 0 } of stored)
        if (hash === each.list.hash) getCheck(each, name).until = until
    }
  }

  /** A task for each entry that has been added so far. */
  listTasks(): Task[] {
    return this.#listChecks().map((check) => {
      const examples = [...check.pods, ...check.former]
      const { name, until } = check
      return { name, until, isUnused: examples.length === 0, run: () => this.#run(check, examples) }
    })
  }

  /** Adds a Pod and verifies its entries. Images that were verified already cost no call. */
  async verifyNow(candidate: Candidate): Promise<void> {
    this.add(candidate)
    await Promise.all(this.#find(candidate).map((check) => this.#run(check, [candidate])))
  }

  /** The results for this Pod's entries, or else for all. */
  listResults(candidate?: Candidate): EntryResult[] {
    return (candidate ? this.#find(candidate) : this.#listChecks())
      .filter(({ pods, until }) => pods.length > 0 || until !== undefined)
      .map(({ hash, name, pods, isTrial, verdict = NOT_REACHED }) => {
        const workloads = candidate ? [] : [...new Set(pods.map(({ workload }) => workload))]
        const marks = { ...(pods.length === 0 && { isUnused: true }), ...(isTrial && { isTrial }) }
        return { hash, name, workloads, verdict, ...marks }
      })
  }

  async #run(check: Check, examples: readonly Candidate[]): Promise<void> {
    const pods = examples.map(({ pod }) => pod)
    const verdict = await check.verify(check.name, pods)
    const isCutShort = verdict.status === 'unavailable' && this.#options.signal.aborted
    // A MutatingPolicy may rewrite only one of the Pods, and that rejects the entry for all.
    const known = check.verdict
    // A rejection for the time may leave a stored entry in place, so any other one outranks it.
    const isOpen =
      known?.status !== 'rejected' ||
      (known.passesUntil !== undefined && verdict.status === 'rejected')
    if (!isCutShort && isOpen) check.verdict = verdict
  }

  #listChecks(): Check[] {
    return this.#lists.flatMap(({ byName }) => [...byName.values()])
  }

  #select(candidate: Candidate) {
    const { namespaces } = this.#options
    return this.#lists.filter(({ list }) => namespaces && isSelected(list, candidate, namespaces))
  }

  #find(candidate: Candidate): Check[] {
    const spec = objectAt(candidate.pod, 'spec')
    return this.#select(candidate).flatMap((each) =>
      listNames(each.list, candidate.namespace, spec, this.#options.span).map((name) =>
        getCheck(each, name),
      ),
    )
  }
}

function getCheck(
  { list, verify, byName }: { list: ImageList; verify: NameVerifier; byName: Map<string, Check> },
  name: string,
): Check {
  const { hash, isTrial } = list
  const fresh = { hash, name, isTrial, until: undefined, pods: [], former: [], verify }
  const check = byName.get(name) ?? fresh
  byName.set(name, check)
  return check
}
