import { FOR_TWIN } from '../../apiserver/verified-list.ts'
import { twinName } from '../names.ts'
import type { Webhook } from '../types.ts'
import { findNotListed, hasExemptTag, type ListTerms, NOT_LISTED } from './conditions.ts'

// A listed Pod skips the webhook that pins, but other policies have to see its exempt tags with
// their digests. So a twin of that webhook pins them, and fails open. Validate does not depend on
// it: whatever the twin leaves undone is either exempt, or keeps the Pod from being skipped there.
//
// The twin comes after all webhooks that pin, and does not look up the verified list. Two lookups
// could disagree while a refresh writes, and a Pod would then skip both webhooks. A Pod that is not
// listed has its digests by then, so it costs no further call.

/** Returns the twin of a webhook that pins, if it has one. `list` is the one that the webhook looks up. */
export async function buildTwins(
  webhook: Webhook,
  list: ListTerms | undefined,
  baseName: string,
): Promise<Webhook[]> {
  if (list?.exemptTags?.twinSeconds === undefined || !findNotListed(webhook)) return []
  // Any one of these sends a Pod to the twin.
  const reasons = [hasExemptTag(list.filter, list.exemptTags)]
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
    timeoutSeconds: list.exemptTags.twinSeconds,
    matchConditions: (webhook.matchConditions ?? []).map((each) =>
      each.name === NOT_LISTED ? { name: FOR_TWIN, expression: reasons.join(' || ') } : each,
    ),
  }
  return [twin]
}

/** True for a twin. It enforces nothing, so it is no gap that it fails open. */
export function isTwin({ matchConditions = [] }: Pick<Webhook, 'matchConditions'>): boolean {
  return matchConditions.some(({ name }) => name === FOR_TWIN)
}
