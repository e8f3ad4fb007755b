import type { Operation, UserInfo } from '../../../admission/types.ts'
import type { JsonObject } from '../../../json.ts'
import type { ClusterState } from '../context.ts'
import type { InputObject } from '../source.ts'
import type { RequestPatch } from '../types.ts'

export interface SimulationInput {
  /** Submitted in this order. Later requests see the objects that were admitted before. */
  manifests: readonly InputObject[]
  cluster: readonly InputObject[]
  /** True if the cluster holds nothing else. */
  isComplete?: boolean | undefined
  minor?: number | undefined
  /** By default what the subresource takes, or else UPDATE for a stored object and CREATE for a new one. */
  operation?: Operation | undefined
  user?: UserInfo | undefined
  /** For objects that name none. */
  namespace?: string | undefined
  /** The manifest is then the parent: the Deployment for `scale`, the Pod for `exec`. */
  subresource?: string | undefined
  /** Stored versions of the manifests. They replace those in `cluster`. */
  old?: readonly InputObject[] | undefined
  /** Sent in place of the manifest, which then names the object. */
  patch?: RequestPatch | undefined
  /** Sends each manifest as `kubectl apply --server-side` does. */
  isServerSide?: boolean | undefined
  /** Deletes all objects of each manifest's resource and namespace. */
  isCollection?: boolean | undefined
  /** Fields of the DeleteOptions, of the options of a CONNECT, or of an Eviction and the like. */
  body?: JsonObject | undefined
  /** `Strict` by default, as with kubectl. */
  fieldValidation?: 'Strict' | 'Warn' | 'Ignore' | undefined
  dryRun?: boolean | undefined
  timeoutMs?: number | undefined
  /** False leaves out the requests of a workload's controllers. */
  hasControllers?: boolean | undefined
  /** Called before each request with the cluster's state, for webhooks that look up objects. */
  onRequest?: ((cluster: ClusterState) => void | Promise<void>) | undefined
}
