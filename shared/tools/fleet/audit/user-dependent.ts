import type { PlannedPolicy } from './policies.ts'
import { listEvaluatedImages, selectContainers, toRunningImages } from './replay.ts'
import type { PodFinding } from './report.ts'
import type { RunningResult } from './same-content.ts'

/** A cluster does not record who created a Pod, so a result that depends on that is unknown. */
export function markUserDependent(
  findings: PodFinding[],
  { readsUser }: PlannedPolicy,
  running: RunningResult | undefined,
): PodFinding[] {
  if (readsUser === undefined) return findings
  const why = 'the policy reads request.userInfo, and a Pod does not record who created it'
  if (readsUser === 'match') {
    return findings.map((each) => ({
      ...each,
      type: 'unknown',
      message: `${why}. Unless the policy exempts that user, the result is: ${each.message}`,
    }))
  }
  if (running === undefined) return findings
  const { result, containers } = running
  const evaluated = listEvaluatedImages(result)
  const isExempt = result.exceptions.length > 0 && evaluated.length === 0
  if (result.status === 'skip' || (result.status === 'pass' && isExempt)) return findings
  const images = toRunningImages(selectContainers(containers, evaluated))
  return [{ type: 'unknown', policy: result.policy, message: why, images, reasons: [] }]
}
