import { classifyError } from '../../errors.ts'
import type { Finding } from '../finding.ts'
import type { FailureCause } from '../messages/failure.ts'

/** Lists each cause of a finding once. The list is empty unless it is a failure or an error. */
export function listFailureCauses(finding: Finding): readonly FailureCause[] {
  const { status, failureCauses, causes = [] } = finding
  if (status !== 'fail' && status !== 'error') return []
  if (failureCauses !== undefined) return failureCauses
  if (status === 'fail') return ['rejected']
  return causes.length === 0 ? ['other'] : [...new Set(causes.map(classifyError))]
}

/** True if the same request may pass once a service answers again. */
export function isOnlyOutage(finding: Finding): boolean {
  const causes = listFailureCauses(finding)
  return causes.length > 0 && causes.every((cause) => cause === 'outage')
}
