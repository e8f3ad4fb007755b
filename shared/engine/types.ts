import type { Phase } from '../admission/response.ts'
import type { AdmissionRequest, AdmissionStatus, Decision } from '../admission/types.ts'
import type { AdmissionError } from '../errors.ts'
import type { SignerSetting } from '../policy/default-deny.ts'
import type { PinScope } from '../policy/pin-scope.ts'
import type {
  AutogenConfig,
  CompiledPolicy,
  PolicyScope,
  ValidationAction,
} from '../policy/types.ts'
import type { MemoryPort } from '../ports.ts'
import type { KeyVersion } from '../signature/types.ts'

/** The kind of call: a webhook phase or an image review. */
export type ReviewPhase = Phase | 'image-review'

/** The caller and its settings, taken from the authenticated route and never from the body. */
export interface EngineCall extends SignerSetting {
  cluster: string
  /** From the config. The response adds it to a denial, which has to leave room for it. */
  contact?: string | undefined
  /** The kind of policy. The namespaced kinds see the policies of the request's namespace. */
  scope: PolicyScope
  /**
   * Policy names from the URL, without namespaces; empty means all. An unknown name selects
   * nothing.
   */
  policies: readonly string[]
  /**
   * Set for a default-deny policy that does not deny: the names of signers' policies that will share
   * its webhook once all deny, and so count as if they did.
   */
  signers?: readonly string[] | undefined
  /** Further policies to select, for a default-deny policy. The calling webhook has not applied their selectors. */
  ofOtherWebhooks?: readonly string[]
  /**
   * The labels of namespaces cannot be looked up, so the selection by them is left to the webhook
   * that names the policies.
   */
  webhookSelects?: boolean
  /** Set if the webhook is stale. The policies of every scope are then evaluated, whatever it names. */
  stale?: StaleWebhook | undefined
  /** Keys (`policyKey`) of the policies of this cluster; absent means all. */
  granted?: ReadonlySet<string>
  /** The exceptions enabled for this cluster, as `namespace/name`; absent means all. */
  exceptions?: ReadonlySet<string>
  /** The cluster's pin scope, `pods` when absent. `getPinScopeOf` returns the scope for a particular object. */
  pin?: PinScope | undefined
  /** The cluster's config has `pin: workloads`. In audit mode, `pin` above is `nothing` either way. */
  hasPinWorkloads?: boolean
  /** The cluster has `replacements`, so an update that changes a Pod template also pins its old tags. */
  pinsOldTags?: boolean
  /** The API server calls mutate first, so validate checks whether a denial is due to a call that was missed. */
  followsMutate?: boolean
  /** Absent at admission. */
  forCommand?: CommandModes
  /**
   * Set while a Pod template of this custom workload is evaluated as a Pod. Only then are the autogen
   * variants for custom workloads selected, and no other policies.
   */
  workload?: AdmissionRequest
  /** Aborts at the deadline for the answer. */
  signal: AbortSignal
  /** Milliseconds from the start of the call to that deadline; unlimited when absent. */
  timeMs?: number
  /** Counts what the call reads from outside; nothing is counted when absent. */
  memory?: MemoryPort | undefined
}

/** How a command wants a request evaluated. A call of the API server has none of these. */
export interface CommandModes {
  /** No mutate phase has run, so tags are resolved as mutate resolves those that it would pin. */
  standsInForMutate?: boolean
  /** ValidatingPolicies and MutatingPolicies spare no update and no owned workload, as Kyverno's tests expect. */
  evaluatesEveryUpdate?: boolean
  /**
   * Also runs each MutatingPolicy on its own result, with and without digests. This only sets
   * `breaksPin` and `mutatesAgain`.
   */
  triesAgain?: boolean
  /** Validate also finds out which images each policy has verified as their signer's. This only sets `signed`. */
  listsSigned?: boolean
  /** Also lists the image policies that match none of the images, to tell them from those that do not apply. */
  listsUnmatched?: boolean
}

/** What a webhook that was generated from other policies still proves under `webhookSelects`. */
export interface StaleWebhook {
  /** The `selectorKey` of a namespace selector that the API server has found to match. */
  selector: string | undefined
  /** Policies that select by other labels have webhooks that send them all that they need. */
  hasOtherSelectors: boolean
  /** Set for a webhook of MutatingPolicies, which must not run those of another webhook again. */
  share?: WebhookShare
}

/** The MutatingPolicies of its scope that a stale webhook runs. */
export interface WebhookShare {
  includes(name: string): boolean
  /** The API server may call the webhook twice. */
  isReinvoked: boolean
  /** One of its policies may have been renamed into the share of a webhook that is not called. */
  mayHaveLost: boolean
}

/** Derives `EngineCall.pin` from a cluster's config. */
export function getPinScope({ mode, pin }: { mode?: string; pin?: string }): PinScope {
  if (mode === 'audit') return 'nothing'
  return pin === 'workloads' ? pin : 'pods'
}

/**
 * A Decision with each policy's result for events, computed lazily because most requests emit none.
 */
export interface EngineDecision extends Decision {
  applied?: () => readonly AppliedPolicy[]
  /** The denial that audit mode or a trial let in. */
  audited?: AdmissionStatus
}

/** The two phases. Neither throws for anything a request or the outside world can cause. */
export interface Engine {
  mutate(request: AdmissionRequest, call: EngineCall): Promise<EngineDecision>
  validate(request: AdmissionRequest, call: EngineCall): Promise<EngineDecision>
}

/** One verification of an image by an attestor, and where its result came from. */
export interface AppliedCheck {
  image: string
  /** The digest of the platform that was verified in place of the image. */
  platformDigest?: string
  attestor: string
  attestation: string | undefined
  status: 'verified' | 'rejected' | 'inconclusive'
  from: 'sealed' | 'cached' | 'live'
  signer?: string | undefined
  /** A seal does not record it. */
  keyVersion?: KeyVersion | undefined
  /** What made it inconclusive. */
  error?: AdmissionError | undefined
}

/** Why an attestor's signature or attestation of an image did not count. */
export interface AppliedReason {
  image: string
  attestor: string
  attestation?: string | undefined
  reason: string
}

/** One policy that was applied to a request, and what it found. Plain data: nothing of it changes after the decision. */
export interface AppliedPolicy {
  /** `name`, or `namespace/name` of a namespaced policy. */
  policy: string
  kind: CompiledPolicy['kind']
  autogen: AutogenConfig | undefined
  policyHash: string
  category?: string | undefined
  severity?: string | undefined
  validationActions: readonly ValidationAction[]
  /** `warn`: not applied, because its match conditions failed and its failurePolicy is Ignore. */
  status: 'pass' | 'fail' | 'error' | 'skip' | 'warn'
  message: string
  auditAnnotations: Readonly<Record<string, string>>
  /** The position of the validation that ended a ValidatingPolicy: `cel.validationIndex` in reports. */
  validationIndex?: number | undefined
  /** A MutatingPolicy has changed the object, or would have outside audit mode. */
  mutated?: true | undefined
  /** It would change its own result too. Only a call with `triesAgain` finds that out. */
  mutatesAgain?: true | undefined
  /** How the MutatingPolicy would break a pinned image. Set only in a call with `triesAgain`. */
  breaksPin?: string | undefined
  /**
   * A warning that the MutatingPolicy has rewritten an image so that non-denying image policies no
   * longer verify it.
   */
  unverified?: string | undefined
  /** An exception covers the whole policy, so it was not evaluated. */
  isExempt?: true | undefined
  /** The failure denies nothing, as in an update of an object that failed before. */
  isExcused?: true | undefined
  /** The matched images; empty if they could not be extracted. */
  images: readonly string[]
  /**
   * Those whose signer the policy has verified and requires, even if it fails for another reason. A
   * block list has none. Set only in a call with `listsSigned`.
   */
  signed?: readonly string[] | undefined
  checks: readonly AppliedCheck[]
  reasons: readonly AppliedReason[]
  /** The errors of outside calls that the message of an error reports. */
  causes?: readonly AdmissionError[] | undefined
  /** Exceptions that were used, `namespace/name`. */
  exceptions: readonly string[]
  /** The exception of each image that is exempt by itself. */
  exempted?: ReadonlyMap<string, string> | undefined
  /** The images that the policy matches, if an exception covers all of it. */
  skippedImages?: readonly string[] | undefined
  /** A default-deny policy only repeats the failures or errors of these signers' policies. */
  sameCauseAs?: readonly string[] | undefined
  /** The exceptions that would have applied to a failure, had they not ended. */
  endedExceptions?: readonly string[] | undefined
}
