import type { GroupVersionResource, Operation, UserInfo } from '../../admission/types.ts'
import type { JsonObject, JsonValue } from '../../json.ts'
import type { LabelSelector } from '../../policy/types.ts'
import type { AdmissionPlugin, ClusterState, RequestAttributes } from './context.ts'
import type { Reinvocation } from './reinvocation.ts'
import type { InputError, InputObject } from './source.ts'
import type { FieldError, ServerStatus } from './status.ts'
import type { TraceStage, TraceStep } from './trace.ts'
import type { WebhookClient } from './webhook-client.ts'

/** The body of an HTTP PATCH. `apply` is server-side apply. */
export interface RequestPatch {
  type: 'json' | 'merge' | 'strategic' | 'apply'
  body: JsonValue
}

/** What a client sends. It is taken to be authorized. */
export interface ChainRequest {
  /** A GET passes no admission. */
  operation: Operation | 'GET'
  resource: GroupVersionResource
  subresource?: string | undefined
  /** Defaults to the object's, then to `default`. */
  namespace?: string | undefined
  /** Defaults to the object's. A DELETE without any name is about the whole collection. */
  name?: string | undefined
  /** Limits the DELETE of a collection. */
  selector?: LabelSelector | undefined
  user: UserInfo
  dryRun?: boolean | undefined
  /** As written. On CONNECT, the options, such as a PodExecOptions. */
  object?: JsonObject | undefined
  /** Where the fields of `object` are in their file. */
  locate?: InputObject['locate']
  /** Makes an UPDATE a PATCH. */
  patch?: RequestPatch | undefined
  /**
   * The stored object, if it is not among the cluster's; for a subresource, its parent. One without
   * a `uid` is taken as a manifest, and gets what the API server would have added on creation.
   */
  stored?: JsonObject | undefined
  /** Members of CreateOptions, UpdateOptions, PatchOptions or DeleteOptions, such as `fieldValidation`. */
  options?: JsonObject | undefined
  /** The client's limit for the whole request. */
  timeoutMs?: number | undefined
}

/**
 * For a caller that evaluates ValidatingAdmissionPolicies itself and has no use for a full trace.
 * The chain then leaves out those policies, and the steps that only describe a change.
 */
export interface ChainObserver {
  /** The request that the expressions of a mutating policy are to read in place of this one. */
  mutating(request: RequestAttributes): RequestAttributes
  /** Stands in for one round of mutating webhooks, and returns the object that they leave. */
  mutate?:
    | ((request: RequestAttributes, reinvocation: Reinvocation) => Promise<JsonObject | null>)
    | undefined
  /** The object is valid, and this is the request that validating admission gets. */
  validating(request: RequestAttributes): void
  /** True for an error of validation that the request is to go on with. */
  excuses?(error: FieldError): boolean
  /** A field that the API server refuses. */
  invalid(path: string, message: string): void
  assumed(text: string, stage: TraceStage): void
  /** Follows `assumed`, if the assumption stands in for a check of the API server. */
  notModelled?(text: string): void
  /** Takes the place of the verdict `undecided`. `path` is empty if no one field is the cause. */
  dependsOnVersion(reason: string, path: string): void
}

/** What the chain needs from outside. */
export interface ChainPorts {
  answer: WebhookClient
  /** When the request arrives, in epoch milliseconds. */
  startedAt: number
  /** In [0, 1), for uids and generated names. */
  random(): number
  observer?: ChainObserver
}

export interface ChainResult {
  /**
   * `undecided` means that nothing refused the request, but a webhook could not be called or
   * `notModelled` is set.
   */
  verdict: 'admitted' | 'refused' | 'undecided'
  /** Why the request was not followed to its end: the version has a field or rule that the model lacks. */
  notModelled?: string
  /** The HTTP status. Reason and message are empty unless the request was refused. */
  status: ServerStatus
  /** The object as it is stored, or as it was when it was refused. Null if there is none. */
  object: JsonObject | null
  /** The stored object before an UPDATE or DELETE. */
  oldObject: JsonObject | null
  warnings: readonly string[]
  auditAnnotations: Readonly<Record<string, string>>
  /** Guesses about what the cluster holds beyond what was given. */
  assumptions: readonly string[]
  steps: readonly TraceStep[]
  /** The index of the step that refused the request. */
  refusedAt?: number
  /** Simulated time. */
  ms: number
}

export interface ChainOptions {
  /** Webhook configurations, policies, bindings, params, Namespaces, CRDs and any other objects. */
  objects: readonly InputObject[]
  /** The Kubernetes minor version; without one, see `ASSUMED_MINOR`. */
  minor?: number | undefined
  /** True if the cluster holds nothing but `objects`. */
  isComplete?: boolean | undefined
  /** A cluster that `objects` add to. They replace its objects and CRDs of the same name. */
  base?: ClusterState | undefined
  /** In-tree plugins beyond the default ones, such as ImagePolicyWebhook. */
  plugins?: readonly AdmissionPlugin[] | undefined
}

/**
 * The admission chain of one cluster. It stores nothing, so every request sees the same cluster.
 */
export interface AdmissionChain {
  cluster: ClusterState
  /** `state` stands in for `cluster`. It may hold other objects, but not other CRDs, webhooks or policies. */
  admit(request: ChainRequest, ports: ChainPorts, state?: ClusterState): Promise<ChainResult>
}

/** A chain, or why an API server would not have stored the objects. */
export type LoadedChain =
  { ok: true; chain: AdmissionChain } | { ok: false; errors: readonly InputError[] }

/** One request and what became of it. A workload is followed by those of its controllers. */
export interface Simulation {
  /** `CREATE Pod shop/web`. */
  title: string
  /** For a controller's request, the title of the request that made its workload. */
  owner?: string
  request: ChainRequest
  result: ChainResult
}
