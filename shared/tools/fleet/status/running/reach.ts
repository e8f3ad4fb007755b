import type { JsonObject } from '../../../../json.ts'
import { isImageScope } from '../../../../policy/types.ts'
import type { WebhookReach } from '../../../webhook/reach.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import { findNotListed } from '../../../webhook/verified-list/conditions.ts'
import type { AskedPod } from '../../inspect/check/question.ts'
import { listDenyingWebhooks } from '../../inspect/cluster/objects.ts'
import { selectForPods, selectsPod } from '../../inspect/dry-run/namespaces.ts'
import { meetsConditions } from '../../inspect/dry-run/pod.ts'

type Placed = Pick<AskedPod, 'namespace' | 'object'>

/** Tells whether the applied webhooks miss a new Pod that the webhooks of the files would verify. */
export type MissTest = (pod: Placed) => Promise<boolean>

const ANY_USER = { username: '', groups: [] }

/**
 * Creates a `MissTest`. If the deployed policies differ from the files, their webhooks and match
 * conditions cannot be compared one by one. So unless `hasSamePolicies`, a Pod counts as missed
 * only if no applied webhook selects it.
 */
export function createMissTest(
  applied: readonly JsonObject[],
  wanted: readonly JsonObject[],
  hasSamePolicies: boolean,
): MissTest {
  const [stored, generated] = [listVerifying(applied), listVerifying(wanted)]
  const known = new Set(
    generated.flatMap(({ matchConditions }) => matchConditions.map((each) => each.expression)),
  )
  // Conditions that the wanted webhooks have too cannot cause a gap, so they are not evaluated.
  const listAdded = (webhook: WebhookReach) =>
    webhook.matchConditions.filter(
      (each) => !known.has(each.expression) && each !== findNotListed(webhook),
    )
  return async (pod) => {
    const needed = generated.filter((each) => selectsPod(each, pod)).length
    const selecting = stored.filter((each) => selectsPod(each, pod))
    if (!hasSamePolicies) return needed > 0 && selecting.length === 0
    const met = await Promise.all(
      selecting.map((each) => meetsConditions(pod.object, listAdded(each), async () => ANY_USER)),
    )
    return met.filter(Boolean).length < needed
  }
}

/** The validating webhooks of image policies that get new Pods. */
function listVerifying(objects: readonly JsonObject[]): WebhookReach[] {
  return selectForPods(
    listDenyingWebhooks(objects).filter((each) => {
      const url = parseWebhookUrl(each)
      return url !== undefined && isImageScope(url.scope)
    }),
  )
}
