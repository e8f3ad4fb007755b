import type { ChainContext, RequestAttributes } from '../apiserver/context.ts'
import type { InputError, InputObject } from '../apiserver/source.ts'
import type { JsonObject } from '../json.ts'
import type { FailingField, ScanFinding, ScanPolicy } from './report.ts'

/** A finding whose fields have no location in the file yet. */
export interface UnplacedFinding extends Omit<ScanFinding, 'place' | 'fields' | 'via' | 'waiver'> {
  fields: readonly FailingField[]
}

/** One result of a policy for a request. A policy may have several. */
export type PolicyJudgement =
  | UnplacedFinding
  | { verdict: 'pass'; policy: string }
  | { verdict: 'skip'; policy: string; reason: string }

/** A request for the policies to evaluate. */
export interface JudgedRequest {
  /** As validating admission sees it. */
  request: RequestAttributes
  context: ChainContext
  /** False if `request.user` is a placeholder. */
  isUserKnown: boolean
  /** False if `request.oldObject` is a placeholder. */
  isOldKnown?: boolean
  /** Wraps the request so that reading a placeholder or a guessed field calls `markUnknown`. */
  watch?(request: RequestAttributes, markUnknown: (text: string) => void): RequestAttributes
  /** Returns false for a policy that is not evaluated this time. */
  asks(policy: string): boolean
}

/** Countersign's own webhooks. */
export interface ImageJudge {
  policies: readonly ScanPolicy[]
  errors: readonly InputError[]
  /** `pinned` is the object with the digests that mutate adds, if it adds any. Calls may overlap. */
  judge(asked: JudgedRequest): Promise<{ judgements: PolicyJudgement[]; pinned?: JsonObject }>
}

/** What a scan needs from outside. */
export interface ScanPorts {
  /** Epoch milliseconds. */
  now: number
  /**
   * Called once, with the input's image policies and PolicyExceptions, if any. `namespace` is for
   * those that name none. Returns undefined if there is no image policy. The default calls no
   * registry.
   */
  images?:
    | ((documents: readonly InputObject[], namespace?: string) => Promise<ImageJudge | undefined>)
    | undefined
  /** Awaited between objects, so it can let other work run, or end the scan by throwing. */
  progress?: ((done: { objects: number; files: number }) => void | Promise<void>) | undefined
}
