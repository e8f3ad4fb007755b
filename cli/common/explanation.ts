import { EXPLAIN_PARAMETER, type Explanation } from '#functions/middleware/explanation.ts'
import type { PolicyRecord } from '#shared/engine/messages/policy-record.ts'
import type { ReviewPhase } from '#shared/engine/types.ts'
import { fieldAt } from '#shared/json/fields.ts'
import { parseLeniently } from '#shared/tools/apiserver/webhooks/go-json.ts'

/** The URL of a review, with the request for an explanation. */
export function askForExplanation(url: string): string {
  return `${url}${url.includes('?') ? '&' : '?'}${EXPLAIN_PARAMETER}=true`
}

/** Reads the explanation in a response. */
export function readExplanation(body: string): Explanation | undefined {
  const parsed = parseLeniently(body)
  const explanation = 'value' in parsed ? fieldAt(parsed.value, 'explanation') : undefined
  // Only our own functions write this member.
  return Array.isArray(fieldAt(explanation, 'policies'))
    ? (explanation as unknown as Explanation)
    : undefined
}

/**
 * Follows the errors of policies from mutate to validate. Where mutate could not pin an image,
 * validate repeats its message from the outcomes annotation, which has no place for the errors.
 */
export class MutateErrors {
  readonly #errors = new Map<string, PolicyRecord['errors']>()

  /** Takes the records of each phase in turn, and adds mutate's errors to those of validate. */
  follow(phase: ReviewPhase, policies: readonly PolicyRecord[]): readonly PolicyRecord[] {
    if (phase === 'mutate')
      for (const { policy, errors } of policies) this.#errors.set(policy, errors)
    if (phase !== 'validate') return policies
    return policies.map((each) => {
      const errors = each.status === 'error' && !each.errors && this.#errors.get(each.policy)
      return errors ? { ...each, errors } : each
    })
  }
}
