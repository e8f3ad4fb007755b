import type { Faulted } from '../../cel/fault.ts'
import type { JsonObject } from '../../json.ts'
import type { ChainContext, RequestAttributes } from '../apiserver/context.ts'
import type { Reinvocation } from '../apiserver/reinvocation.ts'
import type { InputError, InputObject } from '../apiserver/source.ts'
import type { FailingField, ScanFinding, ScanNotice, ScanPolicy, SkippedPolicy } from './report.ts'

/** A finding whose fields have no location in the file yet. */
export interface UnplacedFinding
  extends Omit<ScanFinding, 'place' | 'fields' | 'via' | 'waiver'>,
    Faulted {
  fields: readonly FailingField[]
}

/** One result of a policy for a request. A policy may have several. */
export type PolicyJudgement = (
  | UnplacedFinding
  | { verdict: 'pass'; policy: string }
  | ({ verdict: 'skip' } & SkippedPolicy)
) & {
  coverage?: ImageCoverage | undefined
  /** An exception covers the whole policy, and has it reported as a pass. */
  isExempt?: true | undefined
  /** What to tell about the object beside the verdict. */
  notes?: readonly string[] | undefined
}

/** The repositories of an object's images, and whether an image policy covers each. */
export type ImageCoverage = readonly (readonly [repository: string, isCovered: boolean])[]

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
  /** The images whose digests, or their placeholders, admission has added to the object's workload. */
  addedImages?: readonly string[] | undefined
  /** Returns false for a policy that is not evaluated this time. */
  asks(policy: string): boolean
}

/** What the MutatingPolicies make of a request in one round. */
export interface ScanMutation {
  object: JsonObject | null
  judgements: PolicyJudgement[]
  /** Says which policy may change the object in a way that the scan cannot know. */
  unknownReason?: string | undefined
}

/** An object after the mutate phase. */
export interface PinnedForms {
  /** It has the digests that mutate adds, as far as they are known. It is absent if there is none. */
  pinned?: JsonObject | undefined
  /** It also has placeholders for the digests that are not known. It is absent if there is none. */
  guessed?: JsonObject | undefined
}

/** Countersign's own webhooks. */
export interface KyvernoJudge {
  policies: readonly ScanPolicy[]
  errors: readonly InputError[]
  notices: readonly ScanNotice[]
  /** Absent without MutatingPolicies. Throws `StatusError` if the API server refuses a patch. */
  mutate?: ((asked: JudgedRequest, reinvocation: Reinvocation) => Promise<ScanMutation>) | undefined
  /** Evaluates the image policies and the ValidatingPolicies. Calls may overlap. */
  judge(asked: JudgedRequest): Promise<{ judgements: PolicyJudgement[] } & PinnedForms>
  /** False if no tag is looked up. */
  hasRegistry: boolean
}

/** What the rest of the scan means for its ValidatingPolicies and MutatingPolicies. */
export interface PolicyChoice {
  /** The names of the ValidatingAdmissionPolicies. */
  takenNames: readonly string[]
  /** False for a policy that the user leaves out. It is not compiled, so it may have errors. */
  isChosen(policy: ScanPolicy): boolean
  /** True if `--skip` names it. `--only` leaves mutations on, since the chosen policies judge their result. */
  isSkipped(policy: ScanPolicy): boolean
}

/** What a scan needs from outside. */
export interface ScanPorts {
  /** Epoch milliseconds. */
  now: number
  /**
   * Called once, with the input's Kyverno policies and PolicyExceptions, if any.
   * `namespace` is for those that name none. Returns undefined if there is no policy. The default
   * calls no registry.
   */
  kyverno?:
    | ((
        documents: readonly InputObject[],
        namespace?: string,
        choice?: PolicyChoice,
      ) => Promise<KyvernoJudge | undefined>)
    | undefined
  /** Awaited between objects, so it can let other work run, or end the scan by throwing. */
  progress?: ((done: { objects: number; files: number }) => void | Promise<void>) | undefined
}
