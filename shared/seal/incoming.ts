import type { AdmissionRequest } from '../admission/types.ts'
import { getAnnotation, SEAL_ANNOTATION } from './annotation.ts'
import { sealContext } from './context.ts'
import { FactSet } from './facts.ts'
import { openSeal } from './seal.ts'
import type { KeyRing, Opened, OutcomeRecord, Outcomes } from './types.ts'

/** How the request's seal was used, for the log line. */
export type SealUse = { status: 'open' | 'unused' } | Exclude<Opened, { status: 'open' }>

/** The facts that the seal on a request's object proves. */
export interface IncomingSeal {
  facts: FactSet
  use: SealUse
  /** The annotation's text and validity in epoch milliseconds; present only if it opened. */
  opened?: { text: string; issuedAt: number; expiresAt: number } & Pick<
    Outcomes,
    'record' | 'silent' | 'added'
  >
  /**
   * The outcomes annotation by `recordKey`; empty until `withRecords` reads it. Used for messages
   * only, never for a verdict.
   */
  records: ReadonlyMap<string, OutcomeRecord>
}

const NO_RECORDS: IncomingSeal['records'] = new Map()

/** Makes one that proves nothing. It is always a new object, so that requests share no facts. */
export function emptySeal(use: SealUse): IncomingSeal {
  return { facts: new FactSet(), use, records: NO_RECORDS }
}

/** Opens the seal of a request's object. A seal that does not open proves nothing; that is not an error. */
export async function openIncomingSeal(
  request: AdmissionRequest,
  { cluster, signal }: { cluster: string; signal: AbortSignal },
  { keyRing, now }: { keyRing?: KeyRing; now: () => number },
): Promise<IncomingSeal> {
  const text = getAnnotation(request.object, SEAL_ANNOTATION)
  if (keyRing === undefined || text === undefined) {
    return emptySeal({ status: text === undefined ? 'absent' : 'unused' })
  }
  const opened = await openSeal(text, sealContext(request, cluster), keyRing, now(), signal)
  if (opened.status !== 'open') return emptySeal(opened)
  const { outcomes, issuedAt, expiresAt } = opened
  return {
    facts: FactSet.of(outcomes),
    use: { status: 'open' },
    opened: {
      text,
      issuedAt,
      expiresAt,
      ...(outcomes.record !== undefined && { record: outcomes.record }),
      ...(outcomes.silent && { silent: outcomes.silent }),
      ...(outcomes.added && { added: outcomes.added }),
    },
    records: NO_RECORDS,
  }
}

/**
 * Drops a seal that is past half its lifetime. Mutate then verifies everything again, because the
 * seal might expire before validate sees it.
 */
export function dropIfAging(seal: IncomingSeal, now: number, lifetimeMs: number): IncomingSeal {
  const left = (seal.opened?.expiresAt ?? now) - now
  return left >= lifetimeMs / 2 ? seal : { ...emptySeal(seal.use), records: seal.records }
}
