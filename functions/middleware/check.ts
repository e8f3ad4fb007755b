import type { MiddlewareHandler } from 'hono'
import { CHECK_ANNOTATION, isDryRunPod } from '#shared/admission/dry-run/pod.ts'
import type { InstanceState } from '#shared/engine/instance.ts'
import type { Engine } from '#shared/engine/types.ts'
import { stringAt } from '#shared/json/fields.ts'
import type { ReviewContext, ReviewVariables } from './decision.ts'
import type { Env } from './http.ts'

/** `createMutate` or `createValidate`. */
export type CreatePhase = (instance: InstanceState) => Engine['mutate' | 'validate']

export interface CheckOptions {
  answerCheck?: (c: ReviewContext, question: string, create: CreatePhase) => Promise<Response>
}

/** Answers a dry-run Pod that asks for a check, in place of the handler. */
export function check(
  { answerCheck }: CheckOptions,
  create: CreatePhase,
): MiddlewareHandler<Env<ReviewVariables>> {
  return async (c, next) => {
    const request = c.get('request')
    const question =
      isDryRunPod(request) && stringAt(request.object, 'metadata', 'annotations', CHECK_ANNOTATION)
    // If the functions have no valid policies, the normal handler answers and reports that.
    return question && answerCheck && !c.env.refused ? answerCheck(c, question, create) : next()
  }
}
