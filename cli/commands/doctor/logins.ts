import { type Diagnosis, ok } from '#cli/common/webhooks/diagnosis.ts'
import { listLoginResults } from '#shared/admission/dry-run/logins.ts'
import type { Phase } from '#shared/admission/response.ts'
import { createDryRunPod } from '#shared/tools/fleet/inspect/dry-run/pod.ts'
import { askForLogins } from '#shared/tools/fleet/inspect/dry-run/send.ts'
import {
  type ExaminedLogin,
  examineFunctionLogins,
  listFunctionLogins,
} from '#shared/tools/fleet/inspect/functions/logins.ts'
import type { Probe } from './probe.ts'
import { review } from './reviews.ts'

/** Has the functions of these phases try their logins, with their own credentials and network. */
export async function checkLogins(probe: Probe, phases: readonly Phase[]): Promise<Diagnosis[]> {
  const { config, cluster, now } = probe.target
  if (listFunctionLogins(config, cluster).length === 0) return []
  const pod = askForLogins(createDryRunPod('default', {}))
  const warnings: string[] = []
  for (const phase of phases) {
    const reviewed = await review(probe, phase, pod)
    if (reviewed.status === 'answered') warnings.push(...reviewed.response.warnings)
  }
  const results = listLoginResults(warnings.join('\n'), () => true)
  return examineFunctionLogins(results, { config, cluster, now: now() }).map(diagnoseLogin)
}

export function diagnoseLogin({ name, result, problem }: ExaminedLogin): Diagnosis {
  const check = `login ${name}`
  if (problem === undefined)
    return ok(check, 'the login works, and is not known to expire within a week')
  const { level, message: found, fix } = problem
  const status = result === undefined ? 'skip' : level === 'note' ? 'warn' : 'fail'
  return { check, status, found, ...(fix && { fix }) }
}
