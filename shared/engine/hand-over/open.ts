import { isPatchable } from '../../admission/patchable.ts'
import type { AdmissionRequest } from '../../admission/types.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { policyKey } from '../../policy/types.ts'
import {
  annotationOf,
  hasAnnotations,
  OUTCOMES_ANNOTATION,
  SEAL_ANNOTATION,
} from '../../seal/annotation.ts'
import { sealContext } from '../../seal/context.ts'
import { FactSet } from '../../seal/facts.ts'
import { openSeal } from '../../seal/seal.ts'
import type { KeyRing, Opened, OutcomeRecord, Outcomes } from '../../seal/types.ts'
import type { Finding } from '../evaluation.ts'
import type { EngineCall } from '../types.ts'

/** What became of the request's seal, for the log line. */
export type SealUse = 'open' | 'absent' | 'unused' | `refused: ${string}` | `unavailable: ${string}`

/** What the mutate phase handed over. */
export interface HandOver {
  facts: FactSet
  use: SealUse
  /** The annotation's text and validity in epoch milliseconds; present only if it opened. */
  seal?: { text: string; issuedAt: number; expiresAt: number } & Pick<Outcomes, 'record' | 'silent'>
  /**
   * The outcomes annotation by `recordKey`; empty until `withRecords` reads it. Used for messages
   * only, never for a verdict.
   */
  records: ReadonlyMap<string, OutcomeRecord>
}

const NO_RECORDS: HandOver['records'] = new Map()

/** A hand-over that proves nothing. Always a new object, so that requests share no facts. */
export function emptyHandOver(use: SealUse): HandOver {
  return { facts: new FactSet(), use, records: NO_RECORDS }
}

/** Opens the seal of a request's object. A seal that does not open proves nothing; that is not an error. */
export async function openHandOver(
  request: AdmissionRequest,
  { cluster, signal }: EngineCall,
  { keyRing, now }: { keyRing?: KeyRing; now: () => number },
): Promise<HandOver> {
  const text = annotationOf(request.object, SEAL_ANNOTATION)
  if (keyRing === undefined || text === undefined) {
    return emptyHandOver(text === undefined ? 'absent' : 'unused')
  }
  const opened = await openSeal(text, sealContext(request, cluster), keyRing, now(), signal)
  if (opened.status !== 'open') return emptyHandOver(useOf(opened))
  const { outcomes, issuedAt, expiresAt } = opened
  return {
    facts: FactSet.of(outcomes),
    use: 'open',
    seal: {
      text,
      issuedAt,
      expiresAt,
      ...(outcomes.record !== undefined && { record: outcomes.record }),
      ...(outcomes.silent && { silent: outcomes.silent }),
    },
    records: NO_RECORDS,
  }
}

/**
 * The hand-over as mutate may reuse it. A seal past half its lifetime is dropped and everything is
 * verified again, or it might expire before validate sees it.
 */
export function lastingHandOver(handOver: HandOver, now: number, lifetimeMs: number): HandOver {
  const left = (handOver.seal?.expiresAt ?? now) - now
  return left >= lifetimeMs / 2
    ? handOver
    : { ...emptyHandOver(handOver.use), records: handOver.records }
}

/**
 * True when mutate can have left a seal: not on objects it never patches, nor on subresources,
 * whose annotations are not stored. Those are verified live even under `onMissing: deny`, which
 * would otherwise deny them all.
 */
export function isHandedOver(request: AdmissionRequest): boolean {
  return isPatchable(request) && (request.subResource ?? '') === ''
}

/**
 * Kyverno's message for a request without the outcomes annotation, which `onMissing: deny` refuses
 * outright; undefined when it is there.
 */
export function strictRefusal({ object }: AdmissionRequest): string | undefined {
  if (!hasAnnotations(object)) return 'annotations not present on object, image verification failed'
  if (annotationOf(object, OUTCOMES_ANNOTATION) === undefined) {
    return `${OUTCOMES_ANNOTATION} annotation not present`
  }
  return undefined
}

/** Under `onMissing: deny`: a failure for every policy that the seal does not list as evaluated. */
export function unevaluated(policies: readonly PreparedPolicy[], { facts }: HandOver): Finding[] {
  return policies
    .filter(({ policy }) => !facts.covers(policyKey(policy), policy.hash))
    .map((prepared) => ({
      prepared,
      status: 'fail',
      message: 'policy not evaluated',
      isMissing: true,
      auditAnnotations: {},
      images: [],
      reasons: [],
    }))
}

function useOf(opened: Exclude<Opened, { status: 'open' }>): SealUse {
  return opened.status === 'absent' ? 'absent' : `${opened.status}: ${opened.reason}`
}
