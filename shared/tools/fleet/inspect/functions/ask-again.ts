import type { DeployedCluster } from '../wanted.ts'
import { describeFiles, differsIn } from './compare.ts'
import type { FunctionsComparison } from './through-cluster.ts'

// Cloudflare's data centres follow a deployment one by one. `deploy` has waited for the one that it
// reaches, but another machine or an API server may still get the earlier version's answer.

/**
 * How long a data centre may be behind the one that `deploy` has reached, milliseconds. It is about
 * twice the longest lag that has been seen.
 */
export const LAG_MS = 45_000

/** Pauses and returns true, or returns false at once if the time for asking again is over. */
export type WaitForLag = () => Promise<boolean>

export interface Lagging {
  /** Present only if the functions' platform may still run an earlier version after `deploy`. */
  waitForLag?: WaitForLag | undefined
}

/** Asks until the answer cannot be that of an earlier version or the time is over, and returns the last. */
export async function askAgain<Answer>(
  { waitForLag }: Lagging,
  ask: () => Promise<Answer>,
  mayBeEarlier: (answer: Answer) => boolean,
): Promise<Answer> {
  for (;;) {
    const answer = await ask()
    if (!(waitForLag && mayBeEarlier(answer) && (await waitForLag()))) return answer
  }
}

/** Whether the functions differ from the files in a way that a deployment changes. */
export function runsOtherFiles(
  { reports }: FunctionsComparison,
  subject: DeployedCluster & { version?: string },
): boolean {
  const files = describeFiles(subject)
  return reports.some(
    (each) =>
      differsIn(each, files, 'mode') ||
      (each.source !== 'bundle' && differsIn(each, files, 'policy-set')) ||
      differsIn(each, files, 'access') ||
      // Hashes of settings can be compared only within one version.
      (each.version === files.version && differsIn(each, files, 'settings')),
  )
}

/** Whether a direct call was refused for its token, perhaps only after the first ones were answered. */
export function isRefusedDirectly({ obstacle, reports }: FunctionsComparison): boolean {
  return obstacle?.type === 'token' || (obstacle !== undefined && reports.length > 0)
}
