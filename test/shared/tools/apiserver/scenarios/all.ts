import { PATCHES, REINVOCATION } from './mutation.ts'
import { POLICIES } from './policies.ts'
import { MATCHING, VERBS } from './requests.ts'
import { RESPONSES, TIMEOUTS } from './responses.ts'

/** Every row is also sent to a real API server, by `test/cluster/simulate-webhooks.test.ts`. */
export const SCENARIOS = {
  matching: MATCHING,
  reinvocation: REINVOCATION,
  policies: POLICIES,
  patches: PATCHES,
  responses: RESPONSES,
  timeouts: TIMEOUTS,
  verbs: VERBS,
}
