import type { MutateErrors } from '#cli/common/explanation.ts'
import { type Diagnosis, fail } from '#cli/common/webhooks/diagnosis.ts'
import type { AcceptedResponse } from '#shared/tools/apiserver/webhooks/accepted.ts'
import { explainRefusal } from '#shared/tools/fleet/inspect/functions/gateway-errors.ts'
import { formatProblem } from '#shared/tools/fleet/inspect/problems.ts'
import { truncate } from '#shared/truncate.ts'
import type { Caller, TimedResponse } from './caller.ts'
import type { ProbeTarget } from './types.ts'

const MAX_QUOTED_CHARS = 300

/** What the checks that send reviews have in common. */
export interface Probe {
  caller: Caller
  target: ProbeTarget
  mutateErrors: MutateErrors
  /** The endpoint of mutate has failed a check, so it must not be sent the token. */
  isMutateUnreachable?: boolean
}

/** A review's response after the API server's validation of it. */
export type Reviewed =
  | { status: 'answered'; response: AcceptedResponse; answered: TimedResponse }
  | { status: 'unusable'; reason: string; answered: TimedResponse }

/** Diagnoses an unexpected HTTP status. `fix` is for one that does not explain itself. */
export function failForStatus(
  check: string,
  status: number,
  found: string,
  fix: string,
): Diagnosis {
  const refusal = explainRefusal(status)
  return fail(check, found, refusal ? formatProblem(refusal) : fix)
}

export function excerpt(text: string): string {
  return truncate(text, MAX_QUOTED_CHARS)
}

/** Fails a check whose response lacks the explanation that was asked for. */
export function failAsTooOld(check: string): Diagnosis {
  const found = 'the response has no explanation, so the functions are too old for this command'
  return fail(check, found, 'deploy them again, and have any gateway pass on the query of a URL')
}
