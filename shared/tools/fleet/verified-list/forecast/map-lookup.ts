import { toAdmissionError } from '../../../../errors.ts'
import { objectAt } from '../../../../json/fields.ts'
import { parseJson } from '../../../../json.ts'
import {
  DIGEST_MAP,
  DIGEST_MAP_MINOR,
  formatMapRules,
  type MappedTag,
} from '../../../webhook/digest-map/format.ts'
import { createMapPolicy } from '../../../webhook/digest-map/policy.ts'
import type { WebhookOptions } from '../../../webhook/types.ts'
import type { Listing } from '../../audit/listing.ts'
import { readMap, type StoredMap } from '../../digest-map/role.ts'
import { createNativeAdmission, type NativeAdmission } from '../../native/admission.ts'
import { MUTATING_KIND, type NativePolicy } from '../../native/read.ts'
import { RBAC_GROUP } from '../../rbac/account.ts'
import type { Refreshed } from './shared.ts'

/** A cluster's digest map, and the policy that reads it. */
export interface MapLookup extends Pick<StoredMap, 'leftOut'> {
  tags: readonly MappedTag[]
  /** Has only the map's policy. */
  admission: NativeAdmission
  /** The kinds of the map's objects that the cluster lacks. */
  missing: string[]
  /** Why the map could not be read. `tags` are then those that a refresh would write. */
  unread: string | undefined
}

/**
 * Reads the map, unless a refresh passes the one that it will write. If the cluster's policy is not
 * known, it is assumed to be the one that the project's files describe.
 *
 * @param current the digests that the tags of all next Pods have today
 */
export async function createMapLookup(
  listing: Listing,
  options: WebhookOptions,
  current: readonly MappedTag[],
  refreshed: Refreshed | undefined,
): Promise<MapLookup> {
  const stored = refreshed?.mapped
    ? { tags: refreshed.mapped, leftOut: 0 }
    : await readStored(listing)
  const unread = typeof stored === 'string' ? stored : undefined
  // A refresh that cannot read the map cannot write it either.
  const assumed = { tags: unread === undefined || refreshed ? [] : current, leftOut: 0 }
  const { tags, leftOut } = typeof stored === 'object' ? stored : assumed
  const { mapPolicy, unread: unreadKinds } = listing.native
  const isPolicyKnown = unreadKinds.every(({ kind }) => kind !== MUTATING_KIND)
  const role = {
    apiVersion: `${RBAC_GROUP}/v1`,
    kind: 'ClusterRole',
    metadata: { name: DIGEST_MAP },
    rules: formatMapRules(tags),
  }
  // Only a cluster that has a map pays for loading the model of admission policies.
  const { loadModel } = await import('../../native/model.ts')
  const model = await loadModel(
    [mapPolicy ?? assumePolicy(options)],
    { objects: [role], resources: [], unread: new Map() },
    Math.max(options.minor ?? 0, DIGEST_MAP_MINOR),
  )
  const missing = [
    ...(stored === undefined ? ['ClusterRole'] : []),
    ...(isPolicyKnown && mapPolicy === undefined ? [`${MUTATING_KIND} or its binding`] : []),
  ]
  const { namespaces } = listing.contents
  const admission = createNativeAdmission(model, namespaces, { ignoresBreakGlass: true })
  return { tags, leftOut, admission, missing, unread }
}

/** Returns the map, undefined if the cluster has none, or why it is not known. */
async function readStored({ client }: Listing): Promise<StoredMap | string | undefined> {
  if (client === undefined) return 'a dump does not include it'
  return readMap(client).catch(
    (thrown: unknown) => toAdmissionError(thrown, 'reading the digest map').message,
  )
}

function assumePolicy(options: WebhookOptions): NativePolicy {
  const made = parseJson(JSON.stringify(createMapPolicy(options, {})))
  return {
    kind: MUTATING_KIND,
    object: objectAt(made, 'policy'),
    bindings: [objectAt(made, 'binding')],
  }
}
