import { sha256 } from '@noble/hashes/sha2.js'
import { toHex, utf8 } from '../../../../bytes.ts'
import { groupsOf } from '../../../grouped.ts'
import {
  type ScanFinding,
  type ScannedObject,
  type VerdictCounts,
  WORST_FIRST,
} from '../../report.ts'
import { formatSuppression } from './format.ts'
import { getStatus } from './summary.ts'

/** Creates identifiers that stay the same when lines move. Duplicates are numbered in order. */
export class Fingerprints {
  readonly #seen = new Map<string, number>()

  of(
    { place, kind, namespace, name, renderedFrom: from }: ScannedObject,
    ...more: unknown[]
  ): string {
    // Two releases of one chart may render objects of the same name.
    if (from?.type === 'chart' && from.release) more.push(from.name)
    const identity = JSON.stringify([place.file, kind, namespace, name, ...more])
    const hash = toHex(sha256(utf8(identity)).subarray(0, 16))
    const count = (this.#seen.get(hash) ?? 0) + 1
    this.#seen.set(hash, count)
    return count === 1 ? hash : `${hash}-${count}`
  }
}

/** One policy's verdict on one object: the unit of a report's `counts`. */
export interface PolicyVerdict {
  policy: string
  status: keyof VerdictCounts
  /** Empty for a pass. */
  message: string
  /** The most severe comes first. */
  findings: readonly ScanFinding[]
}

export function listVerdicts({ findings, passed, skipped }: ScannedObject): PolicyVerdict[] {
  const rank = (finding: ScanFinding) => WORST_FIRST.indexOf(getStatus(finding))
  const sorted = findings.toSorted((a, b) => rank(a) - rank(b))
  const verdicts = groupsOf(sorted, ({ policy }) => policy).map(
    (own): PolicyVerdict => ({
      policy: own[0].policy,
      status: getStatus(own[0]),
      message: [...new Set(own.map(getMessage))].join('; '),
      findings: own,
    }),
  )
  for (const policy of passed) verdicts.push({ policy, status: 'pass', message: '', findings: [] })
  for (const { policy, reason } of skipped)
    verdicts.push({ policy, status: 'skip', message: reason, findings: [] })
  return verdicts
}

function getMessage({ message, waiver }: ScanFinding): string {
  return waiver ? `${message} (${formatSuppression(waiver)})` : message
}
