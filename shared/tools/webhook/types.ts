import type { PlatformName } from '../../cluster/types.ts'
import type { SignerSetting } from '../../policy/default-deny.ts'
import type { LabelSelector } from '../../policy/types.ts'

export type WebhookPhase = 'mutate' | 'validate'

/** `RuleWithOperations` of admissionregistration, with its scope. */
export interface WebhookRule {
  apiGroups: string[]
  apiVersions: string[]
  operations: string[]
  resources: string[]
  scope: 'Cluster' | 'Namespaced' | '*'
}

/** A match condition: CEL that the API server evaluates before it calls. */
export interface WebhookCondition {
  name: string
  expression: string
}

/** Where the API server calls: a URL or a Service, never both. */
export interface ClientConfig {
  url?: string
  service?: { namespace: string; name: string; path: string; port: number }
  /** Base64 of PEM. */
  caBundle?: string
}

/** A webhook with every field set, so that the API server adds no defaults to what is applied. */
export interface Webhook {
  name: string
  clientConfig: ClientConfig
  rules: WebhookRule[]
  failurePolicy: 'Fail' | 'Ignore'
  matchPolicy: 'Exact' | 'Equivalent'
  namespaceSelector: LabelSelector
  objectSelector: LabelSelector
  sideEffects: 'NoneOnDryRun'
  /** 1 to 30. */
  timeoutSeconds: number
  admissionReviewVersions: ['v1']
  /** Mutating webhooks only. */
  reinvocationPolicy?: 'IfNeeded' | 'Never'
  matchConditions?: WebhookCondition[]
}

/** A MutatingWebhookConfiguration or a ValidatingWebhookConfiguration. */
export interface WebhookConfiguration {
  apiVersion: 'admissionregistration.k8s.io/v1'
  kind: 'MutatingWebhookConfiguration' | 'ValidatingWebhookConfiguration'
  metadata: { name: string; labels: Record<string, string>; annotations?: Record<string, string> }
  webhooks: Webhook[]
}

/** One string for both phases, or one for each. */
export type ByPhase = string | Readonly<Record<WebhookPhase, string>>

/** What API servers call: a base URL, or a Service in the cluster with the path that leads to the functions. */
export type WebhookTarget =
  | { kind: 'url'; base: ByPhase }
  | { kind: 'service'; namespace: string; name: string; port?: number; path?: ByPhase }

export interface WebhookOptions extends SignerSetting {
  target: WebhookTarget
  /**
   * The hash of the cluster's policies and exceptions, by which the functions recognize a stale
   * webhook. It is absent only where there is no deployment, so that no function gets the URLs.
   */
  policySet?: string | undefined
  /** The suffix of generated names. `kyverno.svc` selects Kyverno's naming scheme. */
  baseName?: string
  /** Base64 of PEM. If absent, the system roots are trusted. */
  caBundle?: string
  /** Merged into the selectors of every policy. */
  namespaceSelector?: LabelSelector
  objectSelector?: LabelSelector
  /** Sets `failurePolicy: Ignore` on every webhook, regardless of its policies. */
  forceIgnore?: boolean
  /** Exempts Nodes and CSRs, which a cluster needs to start, from fail-closed webhooks. */
  excludeBootstrap?: boolean
  /** Defaults for policies that set no timeout. */
  timeouts?: { mutateSeconds?: number; validateSeconds?: number }
  /**
   * Must match the functions' setting. With `deny`, every policy gets a mutating webhook, because
   * validate accepts only sealed results.
   */
  onMissing?: 'verify' | 'deny'
  /** The cluster's `pin`, or else `pods`. No webhook depends on it, but a companion policy does. */
  pin?: 'workloads' | 'pods' | undefined
  /**
   * The cluster's Kubernetes minor version. If absent, only conditions that compile in every
   * supported version are offloaded.
   */
  minor?: number
  /** If present, webhooks skip listed Pods, and owned objects that pass their ValidatingPolicies. */
  replacements?: {
    /** A hash of the settings that a verdict depends on. */
    settings: string
    /** The names of the cluster's exceptions. Absent means all. */
    exceptions?: ReadonlySet<string> | undefined
    /**
     * In audit mode the functions deny nothing. So no policy is copied into a match condition,
     * where its error would deny the request.
     */
    isAuditMode?: boolean
    /** The cluster has a digest map, so marked Pods go to twins that fail open. */
    hasDigestMap?: true
    /** Omits the match condition by which image webhooks skip Pods on the verified list. */
    skipsNoPod?: true
  }
  /** What this platform would refuse to store is an error. */
  platform?: PlatformName | undefined
  /** Labels and annotations of both objects. */
  labels?: Readonly<Record<string, string>>
  annotations?: Readonly<Record<string, string>>
  /** Appends `.static.k8s.io` to both objects' names, as manifest-based admission requires. */
  isStatic?: boolean
}

export interface WebhookNote {
  /** `policy <key> (<file:line>)`, or the path in a configuration. */
  path: string
  message: string
}

/** The configurations of a cluster. With errors, they are not to be applied. */
export interface GeneratedWebhooks {
  mutating: WebhookConfiguration
  /** With `replacements`, the webhooks that pin are in this one, and not in `mutating`. */
  pinning?: WebhookConfiguration
  validating: WebhookConfiguration
  /** The configurations to apply. A cluster with only ValidatingPolicies gets no mutating one. */
  configurations: readonly WebhookConfiguration[]
  notes: readonly WebhookNote[]
  /** Policies that can stop the cluster, or that name what their webhooks are not sent. */
  risks: readonly WebhookNote[]
  errors: readonly WebhookNote[]
}
