import { isMirrorPod } from '../admission/patchable.ts'
import type { RequestView } from '../policy/request-view.ts'
import type { Finding } from './finding.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun } from './instance.ts'

/**
 * Marks the failures that do not deny. An update without a new image is excused for failures that
 * the old object had too. A node's mirror Pod is always excused, so that its static Pod stays
 * visible in `kubectl get pods` and in an audit.
 */
export async function excuseFailures(
  findings: readonly Finding[],
  { view, callCache, isNew }: { view: RequestView; callCache: CallCache; isNew: boolean },
  { call, instance, resolver }: EngineRun,
): Promise<readonly Finding[]> {
  if (findings.every(isPass)) return findings
  // A custom workload's template is evaluated as a Pod, but is never a real mirror Pod.
  if (isMirrorPod(view.request) && call.workload === undefined)
    return findings.map((each) => (isPass(each) ? each : { ...each, excuse: 'mirror-pod' }))
  if (isNew) return findings
  const { markPreexisting } = await import('./existing/preexisting.ts')
  return markPreexisting(findings, view, { call, instance, resolver, callCache })
}

export function isPass({ status }: Finding): boolean {
  return status === 'pass'
}
