import type { Operation, UserInfo } from '../../admission/types.ts'
import { getName, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import type { Catalog, ServedResource } from './catalog.ts'
import { forbidden, type GroupResource, type StatusError } from './status.ts'
import type { StepReport } from './trace.ts'

/** What the cluster holds before the request. Objects are decoded and have their defaults. */
export interface ClusterState {
  /** The Kubernetes minor version. */
  minor: number
  /** True if nobody stated the version, so that the cluster may have a later one than `minor`. */
  isVersionAssumed?: boolean
  catalog: Catalog
  /** False if the cluster may hold more than was given, so that absence proves nothing. */
  isComplete: boolean
  /** `namespace` is empty for cluster-scoped objects. Objects are in the version they were given in. */
  get(resource: GroupResource, namespace: string, name: string): JsonObject | undefined
  /** Sorted by name; of all namespaces if none is named. */
  list(resource: GroupResource, namespace?: string): readonly JsonObject[]
  /** How much of a quota is used, including the earlier requests of the same apply. */
  getQuotaUse?(quota: JsonObject): ReadonlyMap<string, string>
}

/** A request as admission plugins see it. Objects are never modified in place. */
export interface RequestAttributes {
  operation: Operation
  resource: ServedResource
  /** Empty for cluster-scoped objects; a Namespace has its own name here. */
  namespace: string
  /** Empty until `generateName` is resolved, and for a collection. */
  name: string
  user: UserInfo
  dryRun: boolean
  object: JsonObject | null
  oldObject: JsonObject | null
  options: JsonObject | null
}

/** What every stage may read and report during one request. */
export interface ChainContext {
  readonly cluster: ClusterState
  /** False if the values of expressions are not needed. */
  readonly isTraced?: boolean
  /** Simulated time, in epoch milliseconds. */
  now(): number
  /** In [0, 1). */
  random(): number
  /** A Namespace. In an incomplete cluster, one that was not given is assumed to have no labels. */
  namespace(name: string): JsonObject | undefined
  /** Adds a step to the trace. A stage that refuses reports why before it throws. */
  report(step: StepReport): void
  warn(text: string): void
  /** Adds an audit annotation, unless the key is invalid or taken. */
  annotate(key: string, value: string): void
  /** Records a guess that the verdict rests on, and what input would replace it. */
  assume(text: string): void
  /**
   * Records that the API server has a check here which is not modelled. `text` follows "assumes
   * that". No input can settle it, so a scan with `--complete` calls the object unknown.
   */
  assumeValid(text: string): void
  /** Makes the request undecided unless it is refused, since a later version may answer otherwise. */
  dependsOnVersion(reason: string, path?: string): void
  /** Lets an observer replace the request that a mutating policy's expressions read. */
  shown?(request: RequestAttributes): RequestAttributes
  /** Tells a caller that has not read the cluster's roles that an expression asks the authorizer. */
  noteAuthorizer?(): void
  /** Adds the cost of an expression. Throws 504 once a real API server would have timed out. */
  charge?(cost: number): void
}

/** An in-tree admission plugin. Its methods refuse by throwing `StatusError`; the chain traces them. */
export interface AdmissionPlugin {
  name: string
  /** The object to go on with, or undefined if the request is not this plugin's concern. */
  mutate?(request: RequestAttributes, context: ChainContext): JsonObject | undefined
  validate?(request: RequestAttributes, context: ChainContext): void | Promise<void>
}

/** The 403 of a plugin, which names an object by its `generateName` while it has no name. */
export function forbiddenRequest(request: RequestAttributes, cause: string): StatusError {
  const { name, object, resource } = request
  const known = name || getName(object) || stringAt(object, 'metadata', 'generateName')
  const unknown =
    object !== null && object.metadata === undefined ? 'Unknown/errorGettingName' : 'Unknown'
  return forbidden(resource.gvr, known || unknown, cause)
}
