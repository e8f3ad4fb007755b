import type { Phase } from '../admission/response.ts'
import type { AdmissionRequest, AdmissionStatus, Decision } from '../admission/types.ts'
import type { AutogenConfig, CompiledPolicy, ValidationAction } from '../policy/types.ts'

/** What was asked of the functions: one of the phases of a webhook, or to review images. */
export type ReviewPhase = Phase | 'image-review'

/** Who asks and what for: from the authenticated route, never from the body. */
export interface EngineCall {
  cluster: string
  /** `ivpol` sees cluster policies, `nivpol` those of the request's namespace. */
  scope: 'ivpol' | 'nivpol'
  /** Policy names of the path, without namespaces; empty means every policy of this cluster. One that no policy has selects nothing. */
  policies: readonly string[]
  /** Keys (`policyKey`) of the policies of this cluster; absent means all. */
  granted?: ReadonlySet<string>
  /** Exceptions that count in this cluster, `namespace/name`; absent means all. */
  exceptions?: ReadonlySet<string>
  /** Ends when the answer must be on its way. */
  signal: AbortSignal
  /** From the beginning of the call until then, milliseconds; plenty when absent. */
  timeMs?: number
}

/** A Decision and, for events, what each applied policy found; worked out when it is called, because most requests need none. */
export interface EngineDecision extends Decision {
  applied?: () => readonly AppliedPolicy[]
  /** The denial that a cluster in audit mode let in. */
  audited?: AdmissionStatus
}

/** The two flows over one engine. Neither throws for anything a request or the outside world can cause. */
export interface Engine {
  mutate(request: AdmissionRequest, call: EngineCall): Promise<EngineDecision>
  validate(request: AdmissionRequest, call: EngineCall): Promise<EngineDecision>
}

/** What is known of an image through one attestor, and from where: the seal, an earlier verdict of this isolate, or found out for this request. */
export interface AppliedCheck {
  image: string
  attestor: string
  attestation: string | undefined
  status: 'verified' | 'rejected' | 'inconclusive'
  from: 'sealed' | 'cached' | 'live'
}

/** One policy that was applied to a request, and what it found. Plain data: nothing of it changes after the decision. */
export interface AppliedPolicy {
  /** `name`, or `namespace/name` of a namespaced policy. */
  policy: string
  kind: CompiledPolicy['kind']
  autogen: AutogenConfig | undefined
  policyHash: string
  validationActions: readonly ValidationAction[]
  /** `warn`: not applied, because its match conditions failed and its failurePolicy is Ignore. */
  status: 'pass' | 'fail' | 'error' | 'skip' | 'warn'
  message: string
  auditAnnotations: Readonly<Record<string, string>>
  /** The matched images, empty where they could not be found out. */
  images: readonly string[]
  checks: readonly AppliedCheck[]
  /** Exceptions that were used, `namespace/name`. */
  exceptions: readonly string[]
}
