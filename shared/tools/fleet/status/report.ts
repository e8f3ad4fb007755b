import type { LoginResult } from '../../../admission/probe-logins.ts'
import type { ProbeReport } from '../../../admission/probe-report.ts'

/** What `countersign status -o json` prints. */
export interface StatusReport {
  /** 0: every cluster is protected. 1: one is not. 2: of one, it could not be told. */
  exitCode: 0 | 1 | 2
  /** When the clusters were asked, RFC 3339. */
  time: string
  clusters: readonly ClusterStatus[]
}

export interface ClusterStatus {
  name: string
  status: 'protected' | 'not-protected' | 'unknown'
  webhooks: WebhooksState
  /** What came of the dry-run Pod. */
  dryRun: 'answered' | 'failed' | 'unknown'
  /** What each function that answered says it runs. Instances that differ have one entry each. */
  functions: ProbeReport[]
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
  problems: Problem[]
}

/** `static`: the cluster stores no webhooks of ours, and yet calls the functions. */
export type WebhooksState =
  | 'current'
  | 'static'
  | 'missing'
  | 'drifted'
  | 'failing-open'
  | 'paused'
  | 'unknown'

export type ProblemType =
  | 'cluster-unread'
  | 'other-cluster'
  | 'webhooks-missing'
  | 'webhooks-drifted'
  | 'failing-open'
  | 'paused'
  | 'token'
  | 'functions-down'
  | 'functions-too-old'
  | 'not-tested'
  | 'other-policies'
  | 'other-mode'
  | 'other-config'
  | 'bundle-not-loaded'
  | 'bundle-ends'
  | 'later-webhook'
  | 'rewrite-not-verified'
  | 'platform'
  | 'platform-excludes'
  | 'ca-file'
  | 'break-glass'
  | 'audit-only'
  | 'exception-ends'
  | 'access-ends'
  | 'certificate'
  | 'trusted-root'
  | 'login-fails'
  | 'login-ends'
  | 'login-not-tried'

export interface Problem {
  /** `fail`: the cluster is not protected as the files say. `unknown`: that could not be told. */
  level: 'fail' | 'unknown' | 'note'
  type: ProblemType
  message: string
  /** What fixes it, with the command. */
  fix?: string | undefined
}

/** Returns a function that makes the problems of one level. */
function atLevel(level: Problem['level']) {
  return (type: ProblemType, message: string, fix?: string): Problem => ({
    level,
    type,
    message,
    fix,
  })
}

export const fail = atLevel('fail')
export const unknown = atLevel('unknown')
export const note = atLevel('note')

/** A problem and its fix as one line. */
export function formatProblem({ message, fix }: Problem): string {
  return fix ? `${message}: ${fix}` : message
}

/** One known failure decides, whatever else could not be told. */
export function getStatus(problems: readonly Problem[]): ClusterStatus['status'] {
  const has = (level: Problem['level']) => problems.some((each) => each.level === level)
  if (has('fail')) return 'not-protected'
  return has('unknown') ? 'unknown' : 'protected'
}

export function getStatusExitCode(clusters: readonly ClusterStatus[]): StatusReport['exitCode'] {
  const status = getStatus(clusters.flatMap(({ problems }) => problems))
  return ({ protected: 0, 'not-protected': 1, unknown: 2 } as const)[status]
}
