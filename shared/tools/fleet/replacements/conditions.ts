import { objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { VERIFIED_GROUP } from '../../webhook/replacements/names.ts'
import { getWebhooks } from '../inspect/cluster/objects.ts'

/** The match conditions of these objects that ask the list. */
export function listVerifiedListConditions(objects: readonly JsonObject[]): string[] {
  return objects
    .flatMap(getWebhooks)
    .flatMap((webhook) => objectsAt(webhook, 'matchConditions'))
    .map((condition) => stringAt(condition, 'expression'))
    .filter((expression) => expression.includes(VERIFIED_GROUP))
}

/** True if a webhook of these objects asks for the list with this hash. */
export function asksFor(objects: readonly JsonObject[], hash: string): boolean {
  return listVerifiedListConditions(objects).some((expression) => expression.includes(hash))
}
