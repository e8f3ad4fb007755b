import type { CallContext } from '../http/context.ts'
import type { JsonValue } from '../json.ts'

export interface JsonRecord {
  [key: string]: JsonValue
}

/** The objects of one resource type. An empty namespace means all namespaces, or cluster scope. */
export interface Collection {
  /** `v1`, or `group/version`. */
  apiVersion: string
  /** As in a URL: `configmaps`. */
  resource: string
  namespace: string
}

/**
 * Read-only access to one API server for one review. Throws `CLUSTER_REFUSED` (forbidden or invalid
 * request), `CLUSTER_UNAVAILABLE`, `CLUSTER_RESPONSE_INVALID` and `DEADLINE_EXCEEDED`.
 */
export interface ClusterSession {
  /** The namespace of that name, at most `NAMESPACE_TTL_MS` old; null when there is none. */
  namespace(name: string): Promise<JsonRecord | null>
  /** An object; null when there is none. */
  get(collection: Collection, name: string): Promise<JsonRecord | null>
  /** A list object, its `items` those with all of the labels, as `toListItem` gives them. */
  list(collection: Collection, labels: JsonValue): Promise<JsonRecord>
  /** The resource name of a kind, from API discovery. */
  resourceOf(apiVersion: string, kind: string): Promise<string>
}

/** The client of one cluster. There is one per instance, with caches that outlive a review. */
export interface ClusterClient {
  session(context: CallContext): ClusterSession
}

/** A request that a policy makes. */
export interface HttpCall {
  method: 'GET' | 'POST'
  url: string
  headers: JsonValue
  /** POST only. */
  body?: JsonValue
  /** PEM certificates that replace the platform's trust store; empty to use that store. */
  ca: string
}

/**
 * Sends the HTTP requests of policies. Throws `HTTP_REFUSED`, `HTTP_UNAVAILABLE` and
 * `DEADLINE_EXCEEDED`.
 */
export interface HttpClient {
  /** True when namespaced policies may make requests, too. */
  readonly inNamespaces: boolean
  send(call: HttpCall, context: CallContext): Promise<JsonValue>
}

/** The clients through which policies reach clusters and HTTP services. */
export interface ContextPorts {
  /** The connection to a cluster; undefined where the operator configured none. */
  cluster?: (name: string) => ClusterClient | undefined
  /** Undefined when the operator allows no hosts. */
  http?: HttpClient
}

/** The platforms that a cluster's config can name. */
export type PlatformName =
  'aks' | 'aks-automatic' | 'eks' | 'gke' | 'gke-autopilot' | 'openshift' | 'rancher'
