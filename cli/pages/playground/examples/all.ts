import { POLICY_EXAMPLES } from './policies.ts'
import { REINVOCATION_EXAMPLES } from './reinvocation.ts'
import { WEBHOOK_EXAMPLES } from './webhooks.ts'

export const EXAMPLE_GROUPS = {
  Webhooks: WEBHOOK_EXAMPLES,
  Reinvocation: REINVOCATION_EXAMPLES,
  Policies: POLICY_EXAMPLES,
}

export const EXAMPLES = Object.values(EXAMPLE_GROUPS).flat()
