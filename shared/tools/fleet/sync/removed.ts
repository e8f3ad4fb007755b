import type { JsonObject } from '../../../json.ts'
import { findGaps } from '../../webhook/gaps.ts'
import { keepsDigestsOnly } from '../../webhook/keep-digests.ts'
import { readReach } from '../../webhook/reach.ts'
import { getWebhooks } from '../inspect/objects.ts'
import { getRoute } from './plan.ts'

/**
 * The policies that the wanted webhooks send fewer requests than the applied ones, or enforce less
 * strictly. Webhooks do not say which of their rules a policy needs, so each is taken to need all.
 */
export function findLosingPolicies(
  applied: readonly JsonObject[],
  wanted: readonly JsonObject[],
): string[] {
  const replacements = readWebhooks(wanted)
  const losing = readWebhooks(applied).flatMap(({ route, names, reach }) =>
    (names.length === 0 ? [ALL] : names).filter((name) => {
      const calling = replacements
        .filter((each) => each.route === route && (name === ALL || each.names.includes(name)))
        .map((each) => each.reach)
      const { unsent, weaker } = findGaps(reach, calling)
      return unsent.length + weaker.length > 0
    }),
  )
  return [...new Set(losing)].sort()
}

/** Stands for the policies of a URL without names. */
const ALL = '*'

function readWebhooks(objects: readonly JsonObject[]) {
  return objects.flatMap(getWebhooks).flatMap((webhook) => {
    const [scope, phase, ...names] = getRoute(webhook)
    const reach = readReach(webhook)
    if (scope === undefined || keepsDigestsOnly(reach)) return []
    return [{ route: `${scope}/${phase}`, names, reach }]
  })
}
