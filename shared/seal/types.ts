import type { Bytes } from '../bytes.ts'
import type { UnresponsiveTarget } from '../registry/circuit-breaker.ts'

/**
 * A host call that succeeded, for exactly this policy, attestor, image string and digest. Failures
 * are verified again, apart from the rejections that `onMissing: deny` needs to choose a payload.
 */
export interface Fact {
  /** Policy key: `name`, or `namespace/name`. */
  policy: string
  /** Hash of the policy's spec and everything its verdict depends on. */
  policyHash: string
  /**
   * Host function: `verifyImageSignatures`, `verifyAttestationSignatures`, `listPlatforms`, or
   * `resolveTag` of an image that is exempt by its tag. `rejected` says that the attestor has not
   * signed, and `leaveTag` that no exception or block names the tag's digest.
   */
  function: string
  /** The image string exactly as the object has it after our patch, or with the digest of one of its platforms. */
  image: string
  /** `sha256:<64 hex>`. */
  digest: string
  /** For `listPlatforms`, its result as JSON. For `rejected`, the attestor, attestation and hash of inputs as JSON. */
  attestor: string
  /**
   * For an attestor with expressions, SHA-256 hex of their results: other results mean another
   * signer.
   */
  inputsHash?: string
  /**
   * The attestation's name and the blob of its payload; both set for `verifyAttestationSignatures`
   * only.
   */
  attestation?: string
  payload?: { digest: string; size: number }
  /** The key or identity that has signed. It goes into the log, and decides nothing. */
  signer?: string
}

/** The result of one mutate call: the policies that it fully evaluated, and the facts. */
export interface Outcomes {
  policies: readonly { policy: string; policyHash: string }[]
  facts: readonly Fact[]
  /** SHA-256 hex of the outcomes annotation written with the seal, which authenticates it. */
  record?: string
  /** Repositories and registries that did not answer. */
  silent?: readonly UnresponsiveTarget[]
  /** The images to which mutate has added their digests. A seal of 0.10.0 does not say. */
  added?: readonly string[]
}

/** The values that a seal is bound to besides its body; recomputed from the request to open it. */
export interface SealContext {
  /** From the authenticated caller, never from the body. */
  cluster: string
  /** `group/version/resource[/subresource]` of `requestResource`. */
  resource: string
  namespace: string
  operation: string
  /** `["n", name]`, or `["g", generateName]` where the API server makes the name up. */
  name: readonly ['n' | 'g', string]
}

/**
 * Opened outcomes, or why the seal proves nothing. `reason` is for the log and the audit
 * annotation.
 */
export type Opened =
  | { status: 'open'; outcomes: Outcomes; issuedAt: number; expiresAt: number }
  | { status: 'absent' }
  | { status: 'refused'; reason: string }
  | { status: 'unavailable'; reason: string }

/** Status words of the readable record, as Kyverno spells them. */
export type OutcomeStatus = 'pass' | 'fail' | 'skip' | 'error'

/** One entry of `kyverno.io/image-verification-outcomes`. For people and tools; it decides nothing. */
export interface OutcomeRecord {
  name: string
  ruleType: 'ImageVerify' | 'Validation'
  message: string
  status: OutcomeStatus
  emitWarning?: boolean
  properties?: Record<string, string>
}

/** A MAC key whose bytes cannot be read. */
export interface MacKey {
  /** HMAC-SHA-256 of the message, 32 bytes. */
  mac(message: Uint8Array): Bytes
  /** Other keys that its ID may stand for while secrets are rotated. They only open seals. */
  alternatives?: readonly MacKey[]
}

/** MAC keys by id. Throws `SEAL_KEY_UNAVAILABLE` when the key service does not answer. */
export interface KeyRing {
  /** The key new seals are made with. `now` is epoch milliseconds. */
  current(now: number, signal: AbortSignal): Promise<{ kid: string; key: MacKey }>
  /** The key of a kid that is acceptable now (epoch −1, 0, +1, or a live ring entry), or undefined. */
  find(kid: string, now: number, signal: AbortSignal): Promise<MacKey | undefined>
}
