import { isPatchable } from '../../admission/patchable.ts'
import type { AdmissionRequest } from '../../admission/types.ts'
import {
  annotationOf,
  hasAnnotations,
  OUTCOMES_ANNOTATION,
  SEAL_ANNOTATION,
} from '../../outcome/annotation.ts'
import { sealContext } from '../../outcome/context.ts'
import { FactSet } from '../../outcome/facts.ts'
import { openSeal } from '../../outcome/seal.ts'
import type { KeyRing, Opened, OutcomeRecord, Outcomes } from '../../outcome/types.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { policyKey } from '../../policy/types.ts'
import type { Finding } from '../evaluation.ts'
import type { EngineCall } from '../types.ts'

/** How the seal of a request was used, for its record: `open`, `absent`, `unused`, or why it did not count. */
export type SealUse = 'open' | 'absent' | 'unused' | `refused: ${string}` | `unavailable: ${string}`

/** What the mutate phase handed over. */
export interface HandOver {
  facts: FactSet
  use: SealUse
  /** The annotation it came in, and when (epoch milliseconds) it was made and ends; only when it opened. */
  seal?: { text: string; issuedAt: number; expiresAt: number } & Pick<Outcomes, 'record' | 'silent'>
  /** What policies were found to say, by `recordKey`; empty until `withTold` has read it. Words for people, never a verdict. */
  told: ReadonlyMap<string, OutcomeRecord>
}

const NOTHING_TOLD: HandOver['told'] = new Map()

/** A hand-over that proves nothing, and why. A new one each time: nothing of one request is ever in another's. */
export function emptyHandOver(use: SealUse): HandOver {
  return { facts: new FactSet(), use, told: NOTHING_TOLD }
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
    told: NOTHING_TOLD,
  }
}

/**
 * The hand-over as the mutate phase may use it: a seal near its end would leave the validate phase without one, so then
 * everything is found out again.
 */
export function lastingHandOver(handOver: HandOver, now: number, lifetimeMs: number): HandOver {
  const left = (handOver.seal?.expiresAt ?? now) - now
  return left >= lifetimeMs / 2 ? handOver : { ...emptyHandOver(handOver.use), told: handOver.told }
}

/**
 * True when the mutate phase can have handed something over: not on what it never patches, and what it writes on a subresource is not stored.
 * Under the strict contract anything else would deny all such requests, whatever is in them; they are verified live.
 */
export function isHandedOver(request: AdmissionRequest): boolean {
  return isPatchable(request) && (request.subResource ?? '') === ''
}

/**
 * Why the strict two-phase contract (`onMissing: deny`) refuses a request outright, with Kyverno's words (image-validating-policy.md,
 * appendix A); undefined when the annotations are there.
 */
export function strictRefusal({ object }: AdmissionRequest): string | undefined {
  if (!hasAnnotations(object)) return 'annotations not present on object, image verification failed'
  if (annotationOf(object, OUTCOMES_ANNOTATION) === undefined) {
    return `${OUTCOMES_ANNOTATION} annotation not present`
  }
  return undefined
}

/** Under the strict contract: a failure for every policy that the seal does not say was evaluated. */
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
