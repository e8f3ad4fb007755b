import type { WebhookCondition, WebhookOptions } from '../types.ts'
import { rehashList } from './list-hash.ts'
import type { PassingList } from './passing/plan.ts'

/**
 * Turns the lists of a shared plan into those of one cluster. A shared plan is made without the
 * cluster's settings, on which only the hash of a list depends.
 */
export function addSettings(
  passing: readonly PassingList[],
  { replacements }: WebhookOptions,
): Promise<PassingList[]> {
  if (replacements === undefined) return Promise.resolve([])
  return Promise.all(
    passing.map(async (list) => {
      const forms = list.members.flatMap((member) => member.forms)
      const hash = await rehashList(list.hash, forms, replacements.settings)
      const withHash = ({ name, expression }: WebhookCondition) => ({
        name,
        expression: expression.replaceAll(list.hash, hash),
      })
      return { ...list, hash, condition: withHash(list.condition) }
    }),
  )
}
