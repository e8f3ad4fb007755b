import type { LoginResult } from '../../../admission/dry-run/logins.ts'
import type { FunctionReport } from '../../../admission/dry-run/report.ts'
import type { ObstacleReason } from '../../webhook/verified-list/obstacles.ts'
import type { CheckFinding } from '../inspect/check/findings.ts'
import type { GitOpsTool } from '../inspect/cluster/gitops-tool.ts'
import type { Problem } from '../inspect/problems.ts'
import type { RecordedForecast } from '../verified-list/recorded-forecast.ts'

/** What `countersign status -o json` prints. */
export interface StatusReport {
  /**
   * It is 1 if a problem has the level `fail`, else 2 if one is `unknown`, else 0. A cluster that
   * denies nothing can give 0, which its `enforcement` shows.
   */
  exitCode: 0 | 1 | 2
  /** When the clusters were asked, RFC 3339. */
  time: string
  clusters: readonly ClusterStatus[]
}

export interface ClusterStatus {
  name: string
  status: 'protected' | 'not-protected' | 'unknown'
  /** Whether the cluster denies unverified images, even if it differs from the files. */
  enforcement: Enforcement
  /**
   * It is set during an outage of the functions, a registry or a key service, if the cluster denies
   * what cannot be verified and nothing else was found to be open.
   */
  failsClosed?: true
  /** It is absent if no Pods could be read, or if the functions run other policies than the files. */
  coverage?: Coverage
  webhooks: WebhooksState
  /** The GitOps tool that applies the webhooks, with the kind and the name of its own object. */
  appliedBy?: { tool: GitOpsTool['name']; kind: GitOpsTool['kind']; name: string | undefined }
  /** The result of the dry-run Pod. */
  dryRun: 'answered' | 'failed' | 'unknown'
  /** What each function that answered says it runs. Instances that differ have one entry each. */
  functions: FunctionReport[]
  /** What the files say. The functions run the same if their `policySet` and `mode` are equal. */
  files: { policySet: string; mode: string; deny: string[]; audit: string[] }
  /** The namespaces that the break-glass label takes out of the webhooks. */
  breakGlass: string[]
  /** The exceptions that end soon. */
  exceptions: { name: string; expiresAt: string }[]
  /** The certificates that the endpoint's hosts show to this machine. */
  certificates: { host: string; expiresAt: string }[]
  /** The logins that were tried. */
  logins: LoginResult[]
  /**
   * The result for each key, stored secret, registry and policy that the functions were asked to
   * try.
   */
  checks: Omit<CheckFinding, 'id' | 'evidence'>[]
  /** It is set only for a cluster that has `replacements`. */
  replacements?: ListStatus
  problems: Problem[]
}

/**
 * - `denies`: an image policy denies, and it covers a running image unless none is known to run.
 * - `audits`: the policies only audit or warn.
 * - `covers-nothing`: policies deny, but no image policy among them covers a running image.
 * - `unknown`: none of these could be shown.
 */
export type Enforcement = 'denies' | 'audits' | 'covers-nothing' | 'unknown'

/** Counts distinct images, without those of the system namespaces that the webhooks leave out. */
export interface Coverage {
  /** The running images that status has looked at. */
  images: number
  /** The images that a denying policy would not pass without a signature, in every Pod that runs them. */
  denying: number
  /** The images that such a policy covers in only some of their Pods. */
  partly: number
  /** The images that are on trial: a policy wants their signatures in every Pod, but none denies. */
  auditing: number
  /** The cluster has more Pods than were read. */
  isSample: boolean
}

/** The state of the verified list. The figures are absent if its ClusterRole was not read. */
export interface ListStatus {
  /**
   * `missing` means that the role is missing, and `unbound` that its binding is. `unused` means
   * that no webhook looks Pods up in the list, or that the API server does not honour it.
   */
  state: 'in-force' | 'empty' | 'expired' | 'missing' | 'unbound' | 'unused' | 'unknown'
  /**
   * The number of entries that have not expired and were made for the policies and settings of the
   * files.
   */
  entries?: number
  /** The number of entries that were made for other policies or settings. */
  outdated?: number
  /** The number of tags in the digest map, each counted once for each owner. It needs `replacements.tags`. */
  mappedTags?: number
  /** When the first of `entries` expires, RFC 3339. */
  until?: string
  /**
   * How many workloads would come back, as the last refresh has counted. It is absent unless that
   * count was made for the present entries, webhooks and files.
   */
  forecast?: RecordedForecast
  /** The policies that stop listed Pods during an outage. */
  obstacles: { kind: string; policy: string; reason: ObstacleReason }[]
}

/** `static` means that the cluster stores no webhooks of ours, and yet calls the functions. */
export type WebhooksState =
  'current' | 'static' | 'missing' | 'drifted' | 'failing-open' | 'paused' | 'unknown'

/** One failure makes the cluster `not-protected`, even if other results are unknown. */
export function getStatus(problems: readonly Problem[]): ClusterStatus['status'] {
  const has = (level: Problem['level']) => problems.some((each) => each.level === level)
  if (has('fail')) return 'not-protected'
  return has('unknown') ? 'unknown' : 'protected'
}

export function getStatusExitCode(clusters: readonly ClusterStatus[]): StatusReport['exitCode'] {
  const status = getStatus(clusters.flatMap(({ problems }) => problems))
  return ({ protected: 0, 'not-protected': 1, unknown: 2 } as const)[status]
}
