import type { ChainContext, RequestAttributes } from '../apiserver/context.ts'
import type { InputError, InputObject } from '../apiserver/source.ts'
import type { JsonObject } from '../json.ts'
import type { FailingField, ScanFinding, ScanPolicy } from './report.ts'

/** A finding whose fields are not placed in the file yet. */
export interface UnplacedFinding extends Omit<ScanFinding, 'place' | 'fields' | 'via' | 'waiver'> {
  fields: readonly FailingField[]
}

/** One thing that a policy says about a request. It may say several. */
export type PolicyJudgement =
  | UnplacedFinding
  | { verdict: 'pass'; policy: string }
  | { verdict: 'skip'; policy: string; reason: string }

/** What is asked of the policies. */
export interface JudgedRequest {
  /** As validating admission sees it. */
  request: RequestAttributes
  context: ChainContext
  /** False if `request.user` is only a stand-in. */
  isUserKnown: boolean
  /** False if `request.oldObject` is only a stand-in. */
  isOldKnown?: boolean
  /** The same request, but `doubt` is told whenever a stand-in or a guessed field is read. */
  watch?(request: RequestAttributes, markUnknown: (text: string) => void): RequestAttributes
  /** False for a policy that is not asked this time. */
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
   * Called once, with the image policies and PolicyExceptions of the input, which may be none.
   * `namespace` is for those that name none.
   * Undefined if there is no image policy. The default asks no registry.
   */
  images?:
    | ((documents: readonly InputObject[], namespace?: string) => Promise<ImageJudge | undefined>)
    | undefined
  /** Awaited between objects, so it can let other work run, or end the scan by throwing. */
  progress?: ((done: { objects: number; files: number }) => void | Promise<void>) | undefined
}
