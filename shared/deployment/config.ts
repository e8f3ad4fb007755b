import type { PlatformName } from '../cluster/types.ts'
import type { ReviewPhase } from '../engine/types.ts'
import type { EventStatus } from '../events/event.ts'
import type { ExceptionOptions, LabelSelector } from '../policy/types.ts'
import type { CloudPublicKey, KmsKey, KmsPublicKey } from '../ports.ts'
import type { RegistryCopy } from '../registry/copies.ts'
import type { MirrorRule } from '../registry/mirrors/rules.ts'
import type { RevocationMode } from '../signature/revocation/types.ts'

/** The validated `countersign.yaml`. It only names secrets, so function bundles can embed it. */
export interface Config {
  policies: string
  /** This is used only when policy files are loaded. */
  ignoreOtherKinds?: boolean
  exceptions?: ExceptionOptions
  /** What `deploy` does if the new version fails its check. `stop` when absent. */
  deployCheck?: 'stop' | 'warn'
  /** Whom the reader of a denial can ask. No verdict depends on it. */
  contact?: string
  /** One base URL for all functions, or one for each. See `expandEndpoint`. */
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
    /** Keys that the functions' roles may read although no built policy names them. */
    additionalKeys?: readonly string[]
    azure?: AzureLogin
    vault?: VaultConfig
    google?: GoogleKms
    /** Added by `--pin-keys`. Never present in the config file. */
    pinned?: PinnedKeys
  }
  registries: {
    allow?: readonly string[]
    plainHttp: readonly string[]
    /** `ca` has the contents of `caFile`, once read. */
    tls?: readonly { host: string; caFile: string; ca?: string }[]
    credentials: readonly CredentialSource[]
    secrets?: readonly SecretSource[]
    mirrors?: readonly MirrorRule[]
    copies?: readonly RegistryCopy[]
    /** The registries whose referrers API is not asked. */
    noReferrersApi?: readonly string[]
    /** `TAG_TTL_MS` when absent. */
    tagCacheSeconds?: number
  }
  /** If absent, every variable comes from the environment. */
  secrets?: SecretsConfig
  /** Used only when policies are loaded: compiled attestors embed their trusted root. */
  trust?: readonly TrustEntry[]
  /** If absent, the mode is `strict`. */
  revocation?: RevocationConfig
  /** If absent, no events are emitted. A parsed config file always has it. */
  events?: EventsConfig
  /** Enables CloudWatch embedded metrics on platforms that support them. */
  metrics?: boolean
  /** Policies make no requests when absent. */
  http?: HttpConfig
  /** If absent, functions use the policies they were built with. */
  policyBundle?: PolicyBundleConfig
  clusters: readonly ClusterConfig[]
}

export interface ClusterConfig {
  name: string
  /** The kubeconfig context by which commands reach the cluster. Its name when absent. */
  context?: string
  /** SHA-256 hex of the URL tokens, one or two. */
  tokens: readonly string[]
  bearer?: readonly string[]
  /** CIDR ranges, v4 and v6. */
  cidrs?: readonly string[]
  /** Keys of its policies, `name` or `namespace/name`; absent means all. */
  policies?: readonly string[]
  /** The PolicyExceptions that apply, as `namespace/name`. Absent means all. */
  exceptions?: readonly string[]
  /** Accepted client certificates. The caller's must be in every list that is given. */
  mtls?: { fingerprints?: readonly string[]; subjects?: readonly string[] }
  /** `audit`: nothing is denied. `enforce` when absent. */
  mode?: 'enforce' | 'audit'
  /** `pods` when absent. The reader of a config file sets it for every cluster. */
  pin?: 'workloads' | 'pods'
  /** `api` is that of a simulation, and the deployed functions have none. No config file has this key. */
  isApiSimulated?: true
  limits?: { bodyBytes?: number; concurrentReviews?: number }
  /** What the cluster runs on. Admission does not use it. */
  platform?: PlatformName
  /** The Kubernetes version, such as `1.31`. */
  kubernetes?: string
  timeouts: { mutateSeconds?: number; validateSeconds?: number }
  /** How the webhook configurations are generated. No verdict depends on it. */
  webhooks?: {
    /** With `static`, the API server loads them from files, and no sync writes them. */
    flavour?: 'url' | 'static'
    namespaceSelector?: LabelSelector
    objectSelector?: LabelSelector
    excludeBootstrap?: boolean
    /** Overrides the top-level `endpoint` for this cluster. */
    endpoint?: Config['endpoint']
    /** Relative to the config. */
    caFile?: string | false
    /** The contents of `caFile`, read only if the controller syncs this cluster. */
    ca?: string
    /** These stand for flags of `countersign webhooks`. `sync` tells `false` from absent. */
    baseName?: string
    service?: string | false
    forceIgnore?: boolean
    companion?: boolean
    safeSelectors?: boolean
  }
  /** If present, the webhooks skip listed Pods, and mutate pins the old tags of a changed template. */
  replacements?: {
    validHours: number
    /** A refresh writes the digest map, so that workloads that name tags come back too. */
    tags?: boolean
  }
  /** Its presence, even if empty, enables image reviews. */
  imageReview?: ImageReviewConfig
  /** When the cluster's access expires, RFC 3339. */
  notAfter?: string
  /** As the config says them once. Each login has its own copy, which is the one to use. */
  server?: string
  caFile?: string
  eks?: EksCluster
  /** If absent, policies cannot read from the cluster. */
  api?: ClusterApi
  /** The login of the `kubernetes` event sink. Without it, this cluster gets no Events. */
  events?: ClusterApi
  /** If absent, no Pod's `imagePullSecrets` are read. */
  pullSecrets?: PullSecretsConfig
  /** If absent, the controller leaves the cluster alone. */
  controller?: ControllerConfig
}

/** A secret by the name of the variable or binding that holds it. */
export interface SecretName {
  id: string
  env: string
}

/** The variables that are read from AWS at run time. */
export interface SecretsConfig {
  variables: readonly StoredVariable[]
  refreshSeconds: number
  maxAgeSeconds: number
}

/** A variable whose value is in Secrets Manager or SSM Parameter Store. */
export interface StoredVariable {
  name: string
  service: 'secretsmanager' | 'ssm'
  /** The name or ARN of the secret or parameter. */
  id: string
  /** The function's own region when absent. */
  region?: string
  /** If present, the stored text is a JSON object, and the value is at this key. */
  key?: string
}

/** The trusted root of one mirror; files are relative to the config. */
export interface TrustEntry {
  /** Address of the TUF repository; the public-good instance when absent. */
  mirror?: string
  /** The trusted root, as `countersign trust` writes it. */
  trustedRoot: string
  /** The initial TUF root of the mirror. */
  root?: string
}

/** The default revocation checking for notary attestors. */
export interface RevocationConfig {
  mode: RevocationMode
  /** OCSP and CRL hosts that may be contacted although they are not public. */
  allow?: readonly string[]
}

/** A login at the API server of one cluster. It has one of `tokenEnv`, `tokenFile` and `eks`. */
export interface ClusterApi {
  /** `https://host[:port][/path]`, without a slash at its end. */
  server: string
  tokenEnv?: string
  /** An absolute path. */
  tokenFile?: string
  eks?: EksLogin
  /** The API server's CA certificates, relative to the config. Public CAs are trusted if absent. */
  caFile?: string
  /** The contents of `caFile`, once read. */
  ca?: string
}

/** The login that reads pull secrets, and which ones it reads. */
export interface PullSecretsConfig extends ClusterApi {
  namespaces: readonly string[]
  /** Any Secret that a Pod names when absent. */
  names?: readonly string[]
}

/** What the controller does in one cluster. */
export interface ControllerConfig extends ClusterApi {
  sync?: boolean
  /** Without it, the webhook token comes from the applied webhooks. */
  webhookTokenEnv?: string
  audit?: boolean
  reports?: boolean | 'policyreport' | 'openreports'
  /** Log what the audit finds running. */
  inventory?: boolean
  /** Refresh the verified list. */
  replacements?: boolean
  intervalMinutes: number
}

export interface EksCluster {
  cluster: string
  region: string
}

export interface EksLogin extends EksCluster {
  /** The function's own role when absent. */
  roleArn?: string
}

/** The hosts that policies may call with `http.get` and `http.post`. */
export interface HttpConfig {
  /** Hosts allowed over HTTPS. */
  allow: readonly string[]
  /** Hosts allowed over plain HTTP. */
  plainHttp: readonly string[]
  /** Also allows calls from namespaced policies. */
  namespacedPolicies: boolean
}

/** How the ImageReviews of a cluster are handled. */
export interface ImageReviewConfig {
  /** Keys of the cluster's policies that apply to image reviews. Absent means all. */
  policies?: readonly string[]
  /** The API server's cache TTLs, or its defaults if absent. Only for `countersign webhooks`. */
  allowTTLSeconds?: number
  denyTTLSeconds?: number
}

/** Where registry credentials come from. */
export type CredentialSource =
  | { kind: 'basic'; host: string; usernameEnv: string; passwordEnv: string; tokenHost?: string }
  | { kind: 'docker-config'; dockerConfigEnv: string }
  | ({ kind: 'amazon'; pullThroughCaches?: readonly string[] } & OwnHosts)
  | ({ kind: 'google' } & GoogleLogin & OwnHosts)
  | ({ kind: 'azure' } & AzureLogin & OwnHosts)
  | ({ kind: 'github'; tokenEnv: string } & OwnHosts)

export type AzureCloudName = 'AzurePublicCloud' | 'AzureUSGovernmentCloud' | 'AzureChinaCloud'

/** A Vault or OpenBao server. It has one of `tokenEnv`, `kubernetes` and `aws`. */
export interface VaultConfig {
  address: string
  mount: string
  namespace?: string
  tokenEnv?: string
  kubernetes?: VaultRole & { tokenFile: string }
  aws?: VaultRole & { region?: string; serverId?: string }
}

/** A role of one of Vault's auth methods. */
export interface VaultRole {
  role: string
  mount: string
  namespace?: string
}

/** An application in Entra ID. It has one of `clientSecretEnv`, `tokenFileEnv` and `awsRole`. */
export interface AzureLogin {
  tenantEnv: string
  clientIdEnv: string
  clientSecretEnv?: string
  tokenFileEnv?: string
  awsRole?: true
  /** The public cloud when absent. */
  cloud?: AzureCloudName
}

/** Restricts a provider to these registries. Absent means all that it operates. */
interface OwnHosts {
  hosts?: readonly string[]
}

/** It has at most one of the first three. With none, application default credentials are used. */
export interface GoogleLogin {
  serviceAccountKeyEnv?: string
  /** `projects/…/providers/…`, which trusts the AWS role. */
  workloadIdentityProvider?: string
  metadataServer?: boolean
  /** The address of a service account. */
  impersonate?: string
}

export interface GoogleKms extends GoogleLogin {
  /** An origin. The global endpoint when absent. */
  endpoint?: string
}

/** A pull secret that policies may name. */
export interface SecretSource {
  /** `namespace/name` or `name`. */
  name: string
  dockerConfigEnv: string
}

/** The keys that `countersign build --pin-keys` adds to a config. */
export interface PinnedKeys {
  /** ISO 8601. A key disabled after this time is still trusted until the next build. */
  fetchedAt: string
  keys: readonly PinnedKey[]
  cloud?: readonly PinnedCloudKey[]
}

/** One version of a key in Azure or Google Cloud, as it was at build time. */
export interface PinnedCloudKey extends Omit<CloudPublicKey, 'spki'> {
  /** `getPinnedKeyId` of the key. */
  key: string
  /** SubjectPublicKeyInfo, DER in base64. */
  spki: string
  /** A reference without a version means this one. */
  isLatest?: true
  /** Its place in the list of enabled versions, if that list was pinned. */
  rank?: number
}

/** A `GetPublicKey` response captured at build time, as JSON. */
export interface PinnedKey extends KmsKey, Omit<KmsPublicKey, 'spki'> {
  /** SubjectPublicKeyInfo, DER in base64. */
  spki: string
}

/** Which policy events are emitted, and where to. */
export interface EventsConfig {
  /** Whether each event is also logged. */
  log: boolean
  /** The statuses to emit. Absent means all. */
  include?: readonly EventStatus[]
  /** The phases to emit. Absent means all. */
  phases?: readonly ReviewPhase[]
  /** The maximum number of events per delivery. */
  batch: number
  sinks: readonly SinkConfig[]
}

export type SinkConfig = HttpSinkConfig | EventBridgeSinkConfig | KubernetesSinkConfig

/** Events and reports in the cluster that asked, through `clusters[].events`. */
export interface KubernetesSinkConfig {
  kind: 'kubernetes'
  reports: 'auto' | 'openreports' | 'policyreport' | 'none'
  /** The most Events, and the most reports, that one instance writes to one cluster in a minute. */
  perMinute: number
}

export interface HttpSinkConfig {
  kind: 'http'
  url: string
  format: 'ndjson' | 'json' | 'cloudevents'
  headers: readonly SinkHeader[]
}

interface SinkHeader {
  name: string
  valueEnv: string
}

/** An event bus of Amazon EventBridge. */
export interface EventBridgeSinkConfig {
  kind: 'eventbridge'
  /** Name or ARN. */
  bus: string
  /** Defaults to the ARN's region, then `kms.region`, then the function's region. */
  region?: string
  source: string
}

export interface PolicyBundleConfig {
  source: BundleSource
  /** The trusted key: a KMS reference, or a file relative to the config with its contents. */
  key: { kms: string } | { file: string; pem?: string }
  refreshSeconds: number
  maxAgeSeconds: number
  minSequence?: number
  onUnavailable: 'embedded' | 'deny'
  /** The roots of `trust` and the packaged one, once read. They replace those in a bundle. */
  roots?: readonly MirrorRoot[]
}

/** The trusted root of a mirror as JSON, and the SHA-256 hex of the TUF roots that it descends from. */
export interface MirrorRoot {
  mirror: string
  text: string
  rootHashes: readonly string[]
}

export type BundleSource =
  | { kind: 'url'; url: string }
  | { kind: 's3'; bucket: string; key: string; region?: string; endpoint?: string }
  | { kind: 'r2'; binding: string; key: string }
