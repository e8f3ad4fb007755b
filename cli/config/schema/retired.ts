import { isRecord } from '#shared/json.ts'

/** The keys that stored configs may have and that have no effect, each with what holds whatever it says. */
export const RETIRED_KEYS: Readonly<Record<string, string>> = {
  defaults: 'every config has the same rules',
  staleWebhooks: "a stale webhook gets all of the cluster's policies evaluated",
  trialUntilDeny: 'a policy without the action Deny is on trial',
  validatingPolicies: 'ValidatingPolicies are enforced',
  mutatingPolicies: 'MutatingPolicies are applied',
}

/** Parts a config file into its retired keys, whatever their values are, and the rest. */
export function splitRetired(input: unknown): { retired: Record<string, unknown>; rest: unknown } {
  if (!isRecord(input)) return { retired: {}, rest: input }
  const isRetired = ([key]: [string, unknown]) => Object.hasOwn(RETIRED_KEYS, key)
  const entries = Object.entries(input)
  return {
    retired: Object.fromEntries(entries.filter(isRetired)),
    rest: Object.fromEntries(entries.filter((each) => !isRetired(each))),
  }
}
