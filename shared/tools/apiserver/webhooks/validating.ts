import type { RequestAttributes } from '../context.ts'
import { callHook, type HookOutcome, recordResponse } from './call.ts'
import type { Hook, HookContext } from './hook.ts'
import { selectHook } from './select.ts'

/** The most validating webhooks that are called at once, since all responses are held in memory. */
const MAX_PARALLEL_CALLS = 32

const FAILED_OPEN = 'failed-open.validating.webhook.admission.k8s.io'

/** Calls all matching webhooks at once, waits for the slowest, and throws the earliest refusal. */
export async function runValidatingWebhooks(
  hooks: readonly Hook[],
  request: RequestAttributes,
  context: HookContext,
): Promise<void> {
  const invocations = hooks.flatMap((hook) => selectHook(hook, request, context) ?? [])
  const outcomes: HookOutcome[] = []
  // In simulated time, all batches start together.
  while (invocations.length > 0) {
    const batch = invocations.splice(0, MAX_PARALLEL_CALLS)
    outcomes.push(...(await Promise.all(batch.map((each) => callHook(each, 0, context)))))
  }
  // Unlike the index of a mutating webhook, this one counts only those that match.
  for (const [index, { hook, step }] of outcomes.entries()) {
    context.report(step)
    if (step.outcome === 'ignored') {
      context.annotate(`${FAILED_OPEN}/round_0_index_${index}`, hook.name)
    }
  }
  const arrived = outcomes.toSorted((a, b) => a.step.ms - b.step.ms)
  for (const outcome of arrived) recordResponse(outcome, context)
  context.spend(arrived.at(-1)?.step.ms ?? 0)
  for (const { refusal } of arrived) if (refusal) throw refusal
}
