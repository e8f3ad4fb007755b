import { answerQuestion, type Instance } from '#functions/check/question.ts'
import type { JsonObject } from '#shared/json.ts'
import type { InvocationContext } from './handler.ts'
import { answerPing, type PingedInstance } from './ping.ts'

/** Answers a direct invocation, whose caller Lambda has authenticated. */
export function answerDirectly(
  instance: Instance & PingedInstance,
  event: JsonObject,
  context: InvocationContext,
): Promise<object> {
  const remainingMs = () => context.getRemainingTimeInMillis?.() ?? Number.POSITIVE_INFINITY
  if (event.countersign === 'ping') return answerPing(instance, remainingMs)
  return answerQuestion(instance, event, { remainingMs })
}
