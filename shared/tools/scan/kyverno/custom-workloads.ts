import { atTemplate, readCustomWorkload } from '../../../engine/custom-workloads.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { Examination } from './checks.ts'
import { getOutcome } from './match.ts'
import type { Outcomes, PolicyCheck, PolicyOutcome } from './types.ts'

export interface WebhookCall {
  exam: Examination
  fixed: PolicyOutcome | undefined
}

/** The policies whose constraints match, with those whose autogen names a custom workload. */
export async function listMatching({
  view: { request },
  instance,
  call,
}: Examination): Promise<CompiledPolicy[]> {
  const custom = await instance.select(request, { ...call, workload: request })
  return [...(await instance.select(request, call)), ...custom].map(({ policy }) => policy)
}

/** Examines the request itself and, if it is a custom workload, each Pod template as a Pod. */
export async function examineCall(
  { exam, fixed }: WebhookCall,
  examine: (exam: Examination) => Promise<Outcomes>,
): Promise<Outcomes> {
  if (fixed) return new Map((await listMatching(exam)).map((policy) => [policy, fixed]))
  const outcomes = await examine(exam)
  const { view, callCache } = exam
  const workload = await readCustomWorkload(view, exam)
  if (workload === undefined) return outcomes
  const { call, pods, refused } = workload
  for (const { prepared, message } of refused) {
    const status = view.namespace.state.status === 'unknown' ? 'unknown' : 'failed'
    outcomes.set(prepared.policy, getOutcome(status, message, 'autogen'))
  }
  for (const [path, pod] of pods) {
    const found = await examine({ ...exam, call, view: callCache.viewOf(pod, view) })
    for (const [policy, outcome] of found) {
      const known = outcomes.get(policy)
      const before = known && 'checks' in known ? known.checks : []
      const merged =
        'checks' in outcome
          ? { checks: [...before, ...outcome.checks.map((each) => placeCheck(each, path))] }
          : (known ?? outcome)
      const notes = [...(known?.notes ?? []), ...(outcome.notes ?? [])]
      outcomes.set(policy, { ...merged, ...(notes.length > 0 && { notes }) })
    }
  }
  return outcomes
}

/** A check's fields are left out, since their paths are those of the Pod, not of the workload. */
function placeCheck(
  { check, status, message, images, sameCauseAs }: PolicyCheck,
  path: string,
): PolicyCheck {
  return { check, status, message: atTemplate(message, path), images, sameCauseAs }
}
