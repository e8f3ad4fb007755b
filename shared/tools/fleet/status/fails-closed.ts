import type { ClusterConfig } from '../../../deployment/config.ts'
import { type CompiledPolicy, policyKey } from '../../../policy/types.ts'
import { PROBLEM_TYPES, type ProblemType } from '../inspect/problem-types.ts'
import type { Problem } from '../inspect/problems.ts'
import type { ClusterStatus } from './report.ts'

/** These failures only send more Pods to the functions. */
const LIST_FAILURES: readonly ProblemType[] = [
  'replacements-missing',
  'replacements-end',
  'replacements-not-granted',
  'replacements-unpinned',
  'digest-map-unsupported',
  'digest-map-blocked',
  'digest-map-missing',
  'digest-map-no-twin',
  'digest-map-full',
]

interface Found extends Pick<ClusterStatus, 'enforcement' | 'files' | 'problems'> {
  /** The API server has denied the dry-run Pod, because the functions gave it no verdict. */
  isDryRunDenied: boolean
}

/** True if the cluster has an outage, and denies what cannot be verified meanwhile. */
export function isFailingClosed(
  { enforcement, files, problems, isDryRunDenied }: Found,
  policies: readonly CompiledPolicy[],
  cluster: ClusterConfig,
): boolean {
  const failures = problems.filter(({ level }) => level === 'fail')
  const isOutage = ({ type }: Problem) => PROBLEM_TYPES[type].role === 'outage'
  // A difference in the webhooks that makes one fail open, or that leaves one out, has its own type.
  const opensNothing = (problem: Problem) =>
    isOutage(problem) ||
    LIST_FAILURES.includes(problem.type) ||
    (PROBLEM_TYPES[problem.type].role === 'difference' &&
      PROBLEM_TYPES[problem.type].group === 'webhooks')
  const denying = policies.filter((policy) => files.deny.includes(policyKey(policy)))
  return (
    failures.some(isOutage) &&
    failures.every(opensNothing) &&
    (isDryRunDenied || enforcement === 'denies') &&
    denying.length > 0 &&
    denying.every(({ failurePolicy }) => failurePolicy !== 'Ignore') &&
    !cluster.webhooks?.forceIgnore
  )
}
