import type { AdmissionRequest } from '../../../admission/types.ts'
import { atTemplate, readCustomWorkload, refuse } from '../../../engine/custom-workloads.ts'
import type { EngineRun } from '../../../engine/instance.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { Examination } from './checks.ts'
import type { PolicyCheck, PolicyOutcome } from './types.ts'

type Outcomes = Iterable<readonly [CompiledPolicy, PolicyOutcome]>

/** The policies whose constraints match, with those whose autogen names a custom workload. */
export async function listMatching(
  request: AdmissionRequest,
  { instance, call }: EngineRun,
): Promise<CompiledPolicy[]> {
  const custom = await instance.select(request, { ...call, workload: request })
  return [...(await instance.select(request, call)), ...custom].map(({ policy }) => policy)
}

/** Examines the request itself and, if it is a custom workload, each Pod template as a Pod. */
export async function examineWithTemplates(
  exam: Examination,
  examine: (exam: Examination) => Promise<Outcomes>,
): Promise<Outcomes> {
  const own = await examine(exam)
  const { view, callCache } = exam
  const workload = await readCustomWorkload(view.request, exam)
  if (workload === undefined) return own
  const { policies, call, pods, refusal } = workload
  const outcomes = new Map<CompiledPolicy, PolicyOutcome>(own)
  const refused = refusal === undefined ? [] : await refuse(policies, view, exam, refusal)
  for (const { prepared, message } of refused) {
    const status = view.namespace.state.status === 'unknown' ? 'unknown' : 'failed'
    outcomes.set(prepared.policy, { checks: [{ check: 'autogen', status, message, images: [] }] })
  }
  for (const [path, pod] of pods) {
    const found = await examine({ ...exam, call, view: callCache.viewOf(pod, view) })
    for (const [policy, outcome] of found) {
      const known = outcomes.get(policy)
      const before = known && 'checks' in known ? known.checks : []
      if ('checks' in outcome) {
        const checks = outcome.checks.map((each) => placeCheck(each, path))
        outcomes.set(policy, { checks: [...before, ...checks] })
      } else if (known === undefined) outcomes.set(policy, outcome)
    }
  }
  return outcomes
}

/** A check's fields are left out, since their paths are those of the Pod, not of the workload. */
function placeCheck({ check, status, message, images }: PolicyCheck, path: string): PolicyCheck {
  return { check, status, message: atTemplate(message, path), images }
}
