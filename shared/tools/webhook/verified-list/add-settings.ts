import type { WebhookOptions } from '../types.ts'
import { hashFormerList, rehashList } from './list-hash.ts'
import type { PlannedList } from './lists.ts'
import type { PassingList } from './passing/plan.ts'

type Replacements = NonNullable<WebhookOptions['replacements']>

/**
 * Turns a shared plan into that of one cluster. A shared plan is made without the cluster's
 * settings, on which only the hashes of the lists depend.
 */
export async function addSettings<Plan extends { lists: PlannedList[]; passing: PassingList[] }>(
  plan: Plan,
  { replacements, policySet = '' }: WebhookOptions,
): Promise<Plan> {
  if (replacements === undefined) return plan
  const [lists, passing] = await Promise.all([
    Promise.all(plan.lists.map((list) => addToImageList(list, replacements, policySet))),
    Promise.all(
      plan.passing.map(async (list) => ({
        ...list,
        hash: await rehashList(list.hash, list.hashed, replacements.settings),
      })),
    ),
  ])
  return { ...plan, lists, passing }
}

async function addToImageList(
  list: PlannedList,
  replacements: Replacements,
  policySet: string,
): Promise<PlannedList> {
  const { settings, formerSettings } = replacements
  const policies = list.sources.map(({ base }) => base)
  return {
    ...list,
    hash: await rehashList(list.hash, policies, settings, list.parted),
    widestHash: await rehashList(list.widestHash, policies, settings, list.parted),
    formerHash: await hashFormerList(policies, `${formerSettings} ${policySet}`),
    formerLists: await Promise.all(
      list.formerLists.map((each) => addToImageList(each, replacements, policySet)),
    ),
  }
}
