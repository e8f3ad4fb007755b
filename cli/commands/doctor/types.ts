import type { EnvVars } from '#functions/adapters/variables.ts'
import type { ClusterConfig } from '#functions/deployment/config.ts'
import type { ClusterPolicies } from '#functions/deployment/deployment.ts'
import type { Endpoints } from '#functions/deployment/endpoints.ts'
import type { NamedPolicies } from '#functions/fleet/deployment-check.ts'
import type { CompiledPolicy } from '#shared/policy/types.ts'
import type { NeededWebhook } from '#shared/tools/webhook/generate.ts'
import type { WebhookReach } from '#shared/tools/webhook/reach.ts'
import type { WebhookPhase } from '#shared/tools/webhook/types.ts'

/** `skip`: the check could not run, for the reason given in `found`. */
export type DiagnosisStatus = 'ok' | 'warn' | 'fail' | 'skip'

/** The result of one check, with a suggested fix. Never contains a token. */
export interface Diagnosis {
  check: string
  status: DiagnosisStatus
  found: string
  fix?: string
}

/** A client certificate for an endpoint with mutual TLS, PEM. */
export interface ClientIdentity {
  cert: string
  key: string
}

export interface AppliedWebhook extends NamedPolicies {
  phase: WebhookPhase
  /** Absent if the webhook is in the wrong kind of configuration, where it has no effect. */
  reach?: WebhookReach
}

/** What a cluster has, and what the local files need of it. */
export interface AppliedWebhooks {
  webhooks: readonly AppliedWebhook[]
  /** False for a file that says nothing about the mutate phase. */
  hasMutating: boolean
  needed: readonly NeededWebhook[]
}

/** The endpoint to probe, the credentials to present, and the values to expect. */
export interface ProbeTarget {
  cluster: ClusterConfig
  /** The base URL of each function. */
  endpoints: Endpoints
  token: string
  /** Has the variables that name a proxy. Calls are direct without it. */
  env?: EnvVars
  bearer?: string
  client?: ClientIdentity
  /** PEM certificates to trust in place of public CAs. */
  ca?: string
  /** What the audit annotation `image-policy-set` has to be. */
  policySet: string
  /** True if the local files have `staleWebhooks: evaluate`. */
  hasUrlHashes: boolean
  /** The policy set of image reviews, which may use fewer policies. */
  reviewedPolicySet: string
  /** The policies that the local files grant to the cluster. */
  names: ClusterPolicies['names']
  policies: readonly CompiledPolicy[]
  /** Policies that must be called separately. Empty if a URL without names covers them all. */
  groups: readonly NamedPolicies[]
  applied?: AppliedWebhooks
  /** True if `--image` named the image, which is then expected to exist and to pass. */
  isImageNamed: boolean
  /** How many reviews the latency is taken from. */
  calls: number
  /** Epoch milliseconds. */
  now: () => number
  signal: AbortSignal
}

export function ok(check: string, found: string): Diagnosis {
  return { check, status: 'ok', found }
}

/** A problem that will break admission, and its fix. */
export function fail(check: string, found: string, fix: string): Diagnosis {
  return { check, status: 'fail', found, fix }
}

/** A possible problem, and its fix. */
export function warn(check: string, found: string, fix: string): Diagnosis {
  return { check, status: 'warn', found, fix }
}

/** A check that could not run, optionally with advice. */
export function skip(check: string, found: string, fix?: string): Diagnosis {
  return { check, status: 'skip', found, ...(fix !== undefined && { fix }) }
}
