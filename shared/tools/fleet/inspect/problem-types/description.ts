/**
 * `fail` means that the cluster is unprotected or out of date, and `unknown` that this could not be
 * determined.
 */
export type ProblemLevel = 'fail' | 'unknown' | 'note'

export type ProblemGroup = 'webhooks' | 'functions' | 'checks' | 'coverage' | 'expiry' | 'list'

/**
 * - `difference`: a failure means only that the cluster or its functions differ from the files.
 * - `gap`: a note says why something goes unchecked, so the audit's page shows it beside failures.
 * - `outage`: a failure means that the functions, or a service that they need, cannot be used.
 * - `plain`: the level says all.
 */
type ProblemRole = 'difference' | 'gap' | 'outage' | 'plain'

export interface ProblemDescription {
  group: ProblemGroup
  levels: readonly ProblemLevel[]
  role: ProblemRole
  /** The state that a failure of this type gives the stored webhooks. */
  webhooks?: 'missing' | 'drifted' | 'failing-open' | 'paused'
  meaning: string
}

export function about(group: ProblemGroup, levels: readonly ProblemLevel[], role: ProblemRole) {
  return { group, levels, role }
}
