import type { EvaluationPorts } from '../audit/evaluate-pod.ts'
import { listEntryHosts } from './entry-pod.ts'
import type { EntryResult, EntryResults, EntryVerdict } from './verdicts.ts'

// These functions tell a run that was too short from a service that is down.

/** The reason of a signal that ends a run because the platform allows no more requests. */
export class OutOfRequests {
  readonly count: number

  constructor(count: number) {
    this.count = count
  }
}

export const NOT_REACHED: EntryVerdict = {
  status: 'unavailable',
  message: 'the refresh ended before it got to this entry',
  isLate: true,
}

const KEPT = 'What was verified counts, and the next refresh starts with what expires first'

export function isLate({ verdict }: EntryResult): boolean {
  return verdict.status !== 'pass' && verdict.isLate === true
}

/** Says what an aborted run has used up, and what to do. The text follows a subject. */
export function describeShortage({ reason }: AbortSignal, command: string): string {
  const elsewhere = `schedule \`countersign ${command}\``
  return reason instanceof OutOfRequests
    ? `has used the ${reason.count} registry requests that fit one run of a Worker. If that keeps happening, run the controller on a server, or ${elsewhere}`
    : `ran out of time. If that keeps happening, ${elsewhere}, which has no time limit, or on Lambda raise the controller's timeout`
}

/** Marks the entries whose registry has asked for too long a wait, and says why any entry is late. */
export function explainLate(
  results: EntryResults,
  { signal, pauses }: Pick<EvaluationPorts, 'signal' | 'pauses'>,
): EntryResults {
  const hosts = pauses?.listTooLong() ?? []
  if (hosts.length === 0 && !signal.aborted) return results
  const entries = results.entries.map((entry): EntryResult => {
    const { verdict } = entry
    const isHeld =
      verdict.status === 'unavailable' && listEntryHosts(entry).some((host) => hosts.includes(host))
    return isHeld ? { ...entry, verdict: { ...verdict, isLate: true } } : entry
  })
  const why = signal.aborted
    ? `the refresh ${describeShortage(signal, 'sync --refresh-only')}`
    : `the refresh ran out of time: ${hosts.join(', ')} asked for a longer wait than was left. If that keeps happening, raise that quota, add a mirror, or refresh less often`
  return { ...results, entries, whyLate: `${why}. ${KEPT}` }
}
