import type { SelectedPolicies } from '../../../engine/instance.ts'
import { describeEnding, listEndingExceptions } from '../../../engine/messages/ending-exceptions.ts'
import { warnOfPolicy } from '../../../engine/time/workloads.ts'
import type { PreparedPolicy } from '../../../policy/prepare.ts'
import type { Evaluated, Examination } from './checks.ts'
import type { Outcomes } from './types.ts'

// A note changes no verdict. A workload and its Pods get the same text, and so one note.

const SUBJECT = 'this object'

/** Notes the exceptions that exempt the object and end soon. */
export async function noteEndingExceptions(
  outcomes: Outcomes,
  { policies, ...views }: SelectedPolicies,
  exam: Examination,
): Promise<void> {
  for (const prepared of policies) {
    if (!outcomes.has(prepared.policy) || prepared.exceptions === undefined) continue
    const { value } = await exam.callCache.watch(() => listEndingExceptions(prepared, views, exam))
    for (const each of value) addNote(outcomes, prepared, describeEnding(each, SUBJECT))
  }
}

/** Notes the policies that the object passes, and that time alone will soon make it fail. */
export async function noteRunningOut(
  outcomes: Outcomes,
  evaluated: readonly Evaluated[],
): Promise<void> {
  for (const { prepared, exemption, exam } of evaluated) {
    const outcome = outcomes.get(prepared.policy)
    if (!outcome || !('checks' in outcome) || outcome.checks.length > 0) continue
    const passed = { prepared, exemption, view: exam.view }
    const { value } = await exam.callCache.watch(() => warnOfPolicy(passed, exam))
    for (const text of value) addNote(outcomes, prepared, `${SUBJECT} ${text}`)
  }
}

function addNote(outcomes: Outcomes, { policy }: PreparedPolicy, note: string): void {
  const outcome = outcomes.get(policy)
  if (outcome) outcomes.set(policy, { ...outcome, notes: [...(outcome.notes ?? []), note] })
}
