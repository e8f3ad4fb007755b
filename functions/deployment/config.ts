import type { ReviewPhase } from '#shared/engine/types.ts'
import type { ExceptionOptions, LabelSelector } from '#shared/policy/types.ts'
import type { KmsKey, KmsPublicKey } from '#shared/ports.ts'
import type { EventStatus } from '#shared/report/event.ts'
import type { RevocationMode } from '#shared/signature/revocation/types.ts'

/** `countersign.yaml`, checked. Holds names of secrets only, so that it can be embedded in a bundle. */
export interface Config {
  policies: string
  /** Read when policies are loaded, as the one after it. */
  ignoreOtherKinds?: boolean
  exceptions?: ExceptionOptions
  /** One place for all functions, or one for each: `endpointsOf` reads it. */
  endpoint: string | { mutate: string; validate: string; imageReview?: string }
  outcomes: {
    key: { kind: 'kms'; key: KmsKey } | { kind: 'secrets'; secrets: readonly SecretName[] }
    lifetimeSeconds: number
    onMissing: 'verify' | 'deny'
  }
  kms: {
    region?: string
    preferRegion?: string
    endpoints: readonly string[]
    verifyRemotely: boolean
    vault?: { address: string; tokenEnv: string; mount: string; namespace?: string }
    /** In bundles that were built with them; no file has any. */
    pinned?: PinnedKeys
  }
  registries: {
    allow?: readonly string[]
    plainHttp: readonly string[]
    credentials: readonly CredentialSource[]
    secrets?: readonly SecretSource[]
  }
  /** Read when policies are loaded, whose attestors hold what they need of it. */
  trust?: readonly TrustEntry[]
  /** Nobody is asked when absent. */
  revocation?: RevocationConfig
  /** Without it, as no file is, nobody is told. */
  events?: EventsConfig
  /** Embedded metrics, where the platform has them. */
  metrics?: boolean
  /** Policies make no requests when absent. */
  http?: HttpConfig
  /** Functions have the policies they were built with when absent. */
  policyBundle?: PolicyBundleConfig
  clusters: readonly ClusterConfig[]
}

/** One cluster that may call. */
export interface ClusterConfig {
  name: string
  /** SHA-256 hex of the URL tokens, one or two. */
  tokens: readonly string[]
  bearer?: readonly string[]
  /** CIDR ranges, v4 and v6. */
  cidrs?: readonly string[]
  /** Keys of its policies, `name` or `namespace/name`; absent means all. */
  policies?: readonly string[]
  /** Policy exceptions that count, `namespace/name`; absent means all. */
  exceptions?: readonly string[]
  /** Client certificates: of each list that is given, the caller's has to be one. */
  mtls?: { fingerprints?: readonly string[]; subjects?: readonly string[] }
  /** `audit`: nothing is denied. `enforce` when absent. */
  mode?: 'enforce' | 'audit'
  limits?: { bodyBytes?: number; concurrentReviews?: number }
  /** `1.31`. */
  kubernetes?: string
  timeouts: { mutateSeconds?: number; validateSeconds?: number }
  /** For `countersign webhooks` alone. */
  webhooks?: {
    namespaceSelector?: LabelSelector
    objectSelector?: LabelSelector
    excludeBootstrap?: boolean
    /** Where this cluster reaches the functions, if not where the others do. */
    endpoint?: Config['endpoint']
    /** Relative to the config. */
    caFile?: string
  }
  /** ImageReviews are answered when present, whatever is in it. */
  imageReview?: ImageReviewConfig
  /** RFC 3339. */
  notAfter?: string
  /** Nothing of the cluster is read when absent. */
  api?: ClusterApi
}

/** A secret by the name of the variable or binding that holds it. */
export interface SecretName {
  id: string
  env: string
}

/** The trusted root of one mirror; files are relative to the config. */
export interface TrustEntry {
  /** Address of the TUF repository; the public-good instance when absent. */
  mirror?: string
  /** The trusted root, as `countersign trust` writes it. */
  trustedRoot: string
  /** The TUF root the mirror is trusted by. */
  root?: string
}

/** Whether certificates of notary attestors are looked up as revoked where a policy does not say. */
export interface RevocationConfig {
  mode: RevocationMode
  /** Hosts that are asked although they are no public names. */
  allow?: readonly string[]
}

/** The read-only connection to the API server of one cluster. */
export interface ClusterApi {
  /** `https://host[:port]`. */
  server: string
  tokenEnv: string
  /** File with the certificates of its authority, relative to the config; public ones count when absent. */
  caFile?: string
  /** What is in that file, once it is read. */
  ca?: string
}

/** Whom policies may ask with `http.get` and `http.post`. */
export interface HttpConfig {
  /** Hosts that are asked over HTTPS. */
  allow: readonly string[]
  /** Hosts that are asked over plain HTTP. */
  plainHttp: readonly string[]
  /** Namespaced policies may ask, too. */
  namespacedPolicies: boolean
}

/** How the ImageReviews of a cluster are answered. */
export interface ImageReviewConfig {
  /** Keys of the policies that count, of those of the cluster; absent means all of them. */
  policies?: readonly string[]
  /** How long its API server keeps answers. For `countersign webhooks` alone; its own defaults when absent. */
  allowTTLSeconds?: number
  denyTTLSeconds?: number
}

/** Where registry logins come from. */
export type CredentialSource =
  | { kind: 'basic'; host: string; usernameEnv: string; passwordEnv: string; tokenHost?: string }
  | { kind: 'docker-config'; dockerConfigEnv: string }
  | ({ kind: 'amazon' } & OwnHosts)
  | ({ kind: 'google'; serviceAccountKeyEnv: string } & OwnHosts)
  | ({ kind: 'azure'; tenantEnv: string; clientIdEnv: string; clientSecretEnv: string } & OwnHosts)
  | ({ kind: 'github'; tokenEnv: string } & OwnHosts)

/** The registries a provider is asked for; all of its own when absent. */
interface OwnHosts {
  hosts?: readonly string[]
}

/** A pull secret that policies may name. */
export interface SecretSource {
  /** `namespace/name` or `name`. */
  name: string
  dockerConfigEnv: string
}

/** What `countersign build --pin-keys` puts into a config; nobody writes it by hand. */
export interface PinnedKeys {
  /** ISO 8601. A key that was disabled since counts until the next build. */
  fetchedAt: string
  keys: readonly PinnedKey[]
}

/** The answer of `GetPublicKey` when bundles were built, as JSON. */
export interface PinnedKey extends KmsKey, Omit<KmsPublicKey, 'spki'> {
  /** SubjectPublicKeyInfo, DER in base64. */
  spki: string
}

/** What becomes of events. */
export interface EventsConfig {
  /** Whether each is a line of the log. */
  log: boolean
  /** Statuses that are told; all when absent. */
  include?: readonly EventStatus[]
  /** Phases that are told; all when absent. */
  phases?: readonly ReviewPhase[]
  /** Events of one delivery at most. */
  batch: number
  sinks: readonly SinkConfig[]
}

export type SinkConfig = HttpSinkConfig | EventBridgeSinkConfig

/** An endpoint of the operator that takes events by POST. */
export interface HttpSinkConfig {
  kind: 'http'
  url: string
  format: 'ndjson' | 'json' | 'cloudevents'
  headers: readonly SinkHeader[]
}

/** A header whose value is in a variable. */
interface SinkHeader {
  name: string
  valueEnv: string
}

/** An event bus of Amazon EventBridge. */
export interface EventBridgeSinkConfig {
  kind: 'eventbridge'
  /** Name or ARN. */
  bus: string
  /** That of the function when absent. */
  region?: string
  source: string
}

/** Policies that functions fetch, and what they take for them. */
export interface PolicyBundleConfig {
  source: BundleSource
  /** Whose signature counts: a reference, or a file relative to the config and, once it is read, what is in it. */
  key: { kms: string } | { file: string; pem?: string }
  refreshSeconds: number
  maxAgeSeconds: number
  minSequence?: number
  onUnavailable: 'embedded' | 'deny'
}

/** Where the signed file is. */
export type BundleSource =
  | { kind: 'url'; url: string }
  | { kind: 's3'; bucket: string; key: string; region?: string; endpoint?: string }
  | { kind: 'r2'; binding: string; key: string }
