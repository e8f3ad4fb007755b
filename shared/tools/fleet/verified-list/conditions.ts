import { objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { asksForHash, usesList } from '../../webhook/verified-list/read.ts'
import { getWebhooks } from '../inspect/cluster/objects.ts'

/**
 * Lists the match conditions in these webhook configurations that look Pods up in the verified
 * list.
 */
export function listVerifiedListConditions(objects: readonly JsonObject[]): string[] {
  return objects
    .flatMap(getWebhooks)
    .flatMap((webhook) => objectsAt(webhook, 'matchConditions'))
    .map((condition) => stringAt(condition, 'expression'))
    .filter(usesList)
}

/** True if one of these webhooks looks Pods up in the verified list under this hash. */
export function asksFor(objects: readonly JsonObject[], hash: string): boolean {
  return listVerifiedListConditions(objects).some((expression) => asksForHash(expression, hash))
}
