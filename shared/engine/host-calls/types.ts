import type { AdmissionRequest } from '../../admission/types.ts'
import type { Cache } from '../../cache.ts'
import type { HostError } from '../../cel/fault.ts'
import type { HostAnswer, HostCall } from '../../cel/types.ts'
import type { ContextPorts } from '../../cluster/types.ts'
import type { JsonValue } from '../../json.ts'
import type { PlatformList } from '../../policy/platforms.ts'
import type { CompiledPolicy } from '../../policy/types.ts'
import type { CredentialsPort, MemoryPort } from '../../ports.ts'
import type { RegistryClient, RegistrySession, SessionSettings } from '../../registry/types.ts'
import type { KmsKeys } from '../../signature/keys/kms.ts'
import type { AttestedBlob, Attestor, Verifier } from '../../signature/types.ts'
import type { Learned, VerificationQuery } from './settled.ts'

/** The parts that talk to the outside. Loaded when the first question needs them: a covering seal needs neither. */
export interface Live {
  registry: RegistryClient
  verifier: Verifier
  /** The verifier's keys and the registry client's logins, which a ping reads ahead. */
  keys?: KmsKeys
  credentials?: CredentialsPort
  /** A policy test's own answers to `image.GetMetadata`, in place of all registries. */
  imageData?: (image: string) => JsonValue
  /** Parsed payloads that are still in memory. Only on a server, whose reviews overlap. */
  payloads?: Cache<WeakRef<object>>
  /** Only where a cluster of the config has `pullSecrets`. */
  openPullSecrets?: OpenPullSecrets
}

/** Reads the pull secrets of a request's Pods. Undefined if there are none that may be used. */
export type OpenPullSecrets = (
  cluster: string,
  request: AdmissionRequest,
  signal: AbortSignal,
) => Promise<PullSecrets | undefined>

export interface PullSecrets extends Pick<SessionSettings, 'addLogins'> {
  /** Takes the cluster's place in every key of a cache, a shared call or a circuit breaker. */
  scope: string
}

/** A request's access to registries, with the logins of a policy. */
export interface RegistryAccess {
  live(): Promise<Live>
  open(policy: CompiledPolicy): Promise<RegistrySession>
  /** A session for calls that no verdict needs: none is tried again, or opens the circuit breaker. */
  openOptional(policy: CompiledPolicy, signal: AbortSignal): Promise<RegistrySession>
  getScope(policy: CompiledPolicy): string
}

/** By the scope of the verdicts and the image, as `toIndexKey` joins them. */
export interface KnownIndexes {
  platforms: Cache<PlatformList>
  /** The rejected images that are indexes, so that the denial of any other costs no further call. */
  rejected: Cache<true>
}

export interface ResolverOptions {
  cluster: string
  /** The request, for its pull secrets and its rollout. An ImageReview has neither. */
  request: AdmissionRequest | undefined
  signal: AbortSignal
  timeMs: number | undefined
  skipsAttestors: boolean
  memory: MemoryPort | undefined
  live: () => Promise<Live>
  /** Attestors built from expressions, cached across requests. */
  resolved: Cache<Attestor>
  /** What earlier requests have learned about image indexes. */
  indexes: KnownIndexes
  context: () => Promise<ContextPorts>
  /** Epoch milliseconds. */
  now: () => number
}

/**
 * Something a host call waits for: a signature or attestation to verify, the payload of a large
 * or sealed blob, image data or platforms, a tag's digest, context (cluster, HTTP, time), or the hash of an attestor's
 * inputs.
 */
export type Question =
  | ({ kind: 'signature' } & VerificationQuery)
  | ({ kind: 'attestation'; attestation: string } & VerificationQuery)
  | ({
      kind: 'payload'
      attestation: string
      blob: AttestedBlob
      bytes?: Uint8Array | undefined
    } & VerificationQuery)
  | ({ kind: 'data'; node?: HostCall['node'] } & Pick<
      VerificationQuery,
      'policy' | 'image' | 'platform'
    >)
  | { kind: 'platforms'; policy: CompiledPolicy; image: string }
  | { kind: 'tag'; policy: CompiledPolicy; image: string }
  | { kind: 'context'; policy: CompiledPolicy; call: HostCall }
  | { kind: 'inputs'; texts: readonly string[] }

/** A question whose answer is a JSON value or an error. */
export type ValueQuestion = Extract<
  Question,
  { kind: 'payload' | 'data' | 'platforms' | 'tag' | 'context' }
>

/** The attestor of a call, with its inputs if expressions compute them. */
export type CallAttestor = Pick<VerificationQuery, 'attestor' | 'inputs'>

/** One evaluation of a policy from its beginning. */
export interface Pass {
  /**
   * Says whether a verification that could not be finished counts, by its key. Without it, the count
   * is an error.
   */
  assume: ((key: string) => boolean) | undefined
  /**
   * Which unknown answers the other passes try with other values: counts, or counts and payloads.
   * Such an answer does not set `doubt`, because one of the passes has its real value.
   */
  follows: 'counts' | 'payloads' | undefined
  /** An answer was unknown, and trying each of its values may still give a verdict. */
  needsCases: boolean
  /** A call gave an error in place of an unknown answer, so a condition that fails later may be true or false. */
  lacksValue: boolean
  /** Attestors are not asked about an image that another one has verified. */
  maySkip: boolean
  /** One was not asked, so a count may be too low. */
  hasSkipped: boolean
  /** The verification whose payload `extractPayload` reads, by image, platform and attestation. */
  sources: Map<string, Learned | HostAnswer>
  /**
   * If set, it gets the images with a count above zero, and `assume` also answers for the attestors
   * that have not been asked.
   */
  signed: Set<string> | undefined
  /**
   * The first answer that could not be had. The real one might have led to other verifications, so
   * it is also the answer to each later `extractPayload`.
   */
  doubt: HostError | undefined
  /** A call was pending. */
  hasWaited: boolean
  /** A payload was read after that, so the result may change even if no expression is pending. */
  isProvisional: boolean
}
