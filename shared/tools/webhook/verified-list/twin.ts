import { FOR_TWIN, hasNotMarked, NOT_MARKED } from '../../apiserver/verified-list.ts'
import { IS_MARKED } from '../digest-map/conditions.ts'
import { twinName } from '../names.ts'
import type { Webhook } from '../types.ts'
import { findNotListed, IS_OWNED_WITH_TAG, NOT_LISTED } from './conditions.ts'
import type { PlannedList } from './lists.ts'

// A listed Pod skips the webhook that pins, but a block or default deny may need the digest of an
// exempt tag. So a twin of that webhook gets the Pod, and fails open. Its failure admits nothing:
// whatever the twin leaves undone is either exempt, or keeps the Pod from being skipped in validate.
//
// The twin also takes every Pod that the digest map has marked, in place of the webhook itself. If
// it fails, the map supplies the digests. A tag that stays bare is denied by validate.
//
// The twin comes after all webhooks that pin, and does not look up the verified list. Two lookups
// could disagree while a refresh writes, and a Pod would then skip both webhooks. A Pod that is not
// listed has its digests by then, so only a tag that stays as written costs it a further call.

/** Returns the twin of a webhook that pins, if it has one. `list` is the one that the webhook looks up. */
export async function buildTwins(
  webhook: Webhook,
  list: PlannedList | undefined,
  baseName: string,
): Promise<Webhook[]> {
  if (list === undefined || !findNotListed(webhook)) return []
  const { matchConditions = [] } = webhook
  const { exemptTags } = list
  const mapped = hasNotMarked(webhook) && list.digestMap
  const timeoutSeconds = mapped ? mapped.twinSeconds : exemptTags?.twinSeconds
  if (timeoutSeconds === undefined) return []
  // Any one of these sends a Pod to the twin.
  const reasons = [
    ...(mapped ? [IS_MARKED] : []),
    ...(exemptTags?.twinSeconds === undefined ? [] : [IS_OWNED_WITH_TAG]),
  ]
  const twin: Webhook = {
    ...webhook,
    name: await twinName(webhook.name, baseName),
    rules: [
      {
        apiGroups: [''],
        apiVersions: ['v1'],
        operations: ['CREATE'],
        resources: ['pods'],
        scope: 'Namespaced',
      },
    ],
    failurePolicy: 'Ignore',
    timeoutSeconds,
    matchConditions: matchConditions
      .filter(({ name }) => name !== NOT_MARKED)
      .map((each) =>
        each.name === NOT_LISTED ? { name: FOR_TWIN, expression: reasons.join(' || ') } : each,
      ),
  }
  return [twin]
}

/** True for a twin. It enforces nothing, so it is no gap that it fails open. */
export function isTwin({ matchConditions = [] }: Pick<Webhook, 'matchConditions'>): boolean {
  return matchConditions.some(({ name }) => name === FOR_TWIN)
}
