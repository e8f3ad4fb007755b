import type { WebhookOptions } from '../types.ts'
import { rehashList } from './list-hash.ts'
import type { PlannedList } from './lists.ts'
import type { PassingList } from './passing/plan.ts'

/**
 * Turns a shared plan into that of one cluster. A shared plan is made without the cluster's
 * settings, on which only the hashes of the lists depend.
 */
export async function addSettings<Plan extends { lists: PlannedList[]; passing: PassingList[] }>(
  plan: Plan,
  { replacements }: WebhookOptions,
): Promise<Plan> {
  if (replacements === undefined) return plan
  const [lists, passing] = await Promise.all([
    Promise.all(plan.lists.map((list) => addToImageList(list, replacements.settings))),
    Promise.all(
      plan.passing.map(async (list) => ({
        ...list,
        hash: await rehashList(list.hash, list.hashed, replacements.settings),
      })),
    ),
  ])
  return { ...plan, lists, passing }
}

async function addToImageList(list: PlannedList, settings: string): Promise<PlannedList> {
  const policies = list.sources.map(({ base }) => base)
  return {
    ...list,
    hash: await rehashList(list.hash, policies, settings, list.parted),
    widestHash: await rehashList(list.widestHash, policies, settings, list.parted),
  }
}
