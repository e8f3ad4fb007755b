import { hashJson } from '../../bytes.ts'
import { listHidingRules } from '../../policy/compile/versions.ts'
import { hasNames } from '../../policy/match.ts'
import type { ResourceRule } from '../../policy/types.ts'
import type { Entry } from './entries.ts'
import { toWebhookRules } from './rules.ts'
import type { PolicySource } from './sources.ts'

export const HAS_LISTED_NAME = 'countersign.dev/resource-names'

/** True if the policy's rules with `resourceNames` need a webhook of their own. */
export function needsNamedWebhook({ base }: PolicySource): boolean {
  return listHidingRules(base.matchConstraints).length > 0
}

/**
 * Moves a policy's rules with `resourceNames` to a second webhook. A webhook's rules have no names,
 * so in one webhook they would keep the objects of all other names from being converted for the
 * remaining rules.
 */
export async function splitOffNamed(entry: Entry): Promise<Entry[]> {
  const { of } = entry.identity
  if (!('policy' in of) || !needsNamedWebhook(of.policy)) return [entry]
  const { base, key } = of.policy
  const { matchConstraints } = base
  const toRules = (resourceRules: ResourceRule[]) =>
    toWebhookRules([{ ...base, matchConstraints: { ...matchConstraints, resourceRules } }])
  const named = matchConstraints.resourceRules.filter(hasNames)
  const names = [...new Set(named.flatMap(({ resourceNames = [] }) => resourceNames))].sort()
  const expression = `request.?name.orValue('') in ${JSON.stringify(names)}`
  const selectors = await hashJson(['named', key])
  return [
    { ...entry, rules: toRules(matchConstraints.resourceRules.filter((each) => !hasNames(each))) },
    {
      ...entry,
      identity: { ...entry.identity, of: { selectors, isOnly: false } },
      rules: toRules(named),
      conditions: [...entry.conditions, { name: HAS_LISTED_NAME, expression }],
    },
  ]
}
