import type { TlsTarget } from '#cli/common/webhooks/tls-check.ts'
import type { ClusterConfig, Config } from '#shared/deployment/config.ts'
import type { ClusterPolicies } from '#shared/deployment/deployment.ts'
import type { Endpoints } from '#shared/deployment/endpoints.ts'
import type { JsonObject } from '#shared/json.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { Applied } from '#shared/tools/fleet/inspect/cluster/applied.ts'
import type { GitOpsTool } from '#shared/tools/fleet/inspect/cluster/gitops-tool.ts'
import type { NamedPolicies } from '#shared/tools/fleet/inspect/functions/routes.ts'
import type { NeededWebhook } from '#shared/tools/webhook/generate.ts'
import type { WebhookReach } from '#shared/tools/webhook/reach.ts'
import type { WebhookPhase } from '#shared/tools/webhook/types.ts'

export interface AppliedWebhook extends NamedPolicies {
  phase: WebhookPhase
  /** The names as the URL has them. In `names`, a short name of the local policies is expanded. */
  written: readonly string[]
  /** Absent if the webhook is in the wrong kind of configuration, where it has no effect. */
  reach?: WebhookReach
}

/** What a cluster has, and what the local files need of it. */
export interface AppliedWebhooks {
  webhooks: readonly AppliedWebhook[]
  /** False for a file that says nothing about the mutate phase. */
  hasMutating: boolean
  /** All in the file, whoever made them. */
  configurations: readonly JsonObject[]
  /** Those that call the functions as this cluster. */
  own: readonly JsonObject[]
  /** The GitOps tool that applies them, if one does. */
  tool: GitOpsTool | undefined
  needed: readonly NeededWebhook[]
}

/** The endpoint to probe, the credentials to present, and the values to expect. */
export interface ProbeTarget extends TlsTarget {
  config: Config
  cluster: ClusterConfig
  /** The base URL of each function. */
  endpoints: Endpoints
  token: string
  bearer?: string
  /** What the audit annotation `image-policy-set` has to be. */
  policySet: string
  /** The policy set of image reviews, which may use fewer policies. */
  reviewedPolicySet: string
  /** The policies that the local files grant to the cluster. */
  names: ClusterPolicies['names']
  policies: readonly CompiledPolicy[]
  /** Policies that must be called separately. Empty if a URL without names covers them all. */
  groups: readonly NamedPolicies[]
  /** The webhooks from the file of `--applied`, or else from `stored`. */
  applied?: AppliedWebhooks | undefined
  /** The cluster's admission objects, if the token was read from them. */
  stored?: Applied | undefined
  /** True if `--image` named the image, which is then expected to exist and to pass. */
  isImageNamed: boolean
  /** How many reviews the latency is taken from. */
  calls: number
}
