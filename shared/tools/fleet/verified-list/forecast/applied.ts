import type { KubeClient } from '../../../../cluster/kube-client.ts'
import { AdmissionError, toAdmissionError } from '../../../../errors.ts'
import { objectAt, objectsAt } from '../../../../json/fields.ts'
import { type JsonObject, parseJson } from '../../../../json.ts'
import { ADMISSION_GROUP } from '../../../apiserver/api-version.ts'
import { getSelectors, selectPolicies, toWebhookOptions } from '../../../webhook/cluster-options.ts'
import { DIGEST_MAP, formatMapRules, type MappedTag } from '../../../webhook/digest-map/format.ts'
import { createMapPolicy } from '../../../webhook/digest-map/policy.ts'
import { generateWebhooks } from '../../../webhook/generate.ts'
import { parseWebhookUrl } from '../../../webhook/url.ts'
import { parseMinor } from '../../../webhook/version.ts'
import type { Listing } from '../../audit/listing.ts'
import { readMap, type StoredMap } from '../../digest-map/role.ts'
import { listOtherDeployments } from '../../inspect/cluster/applied.ts'
import { getCollection, getWebhooks, MUTATING, VALIDATING } from '../../inspect/cluster/objects.ts'
import { isStaticCluster } from '../../inspect/static-webhooks.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { MUTATING_KIND, type NativePolicy } from '../../native/read.ts'
import { RBAC_GROUP } from '../../rbac/account.ts'
import { listVerifiedListConditions } from '../conditions.ts'
import { reviewGrant } from '../grant.ts'
import { type Entry, isListBound, type ListClock, readList } from '../role.ts'

/** What decides in a cluster whether a Pod needs the functions. What was not read is generated. */
export interface Applied {
  /** The configurations of Countersign's webhooks. */
  own: readonly JsonObject[]
  /** All mutating configurations, which have other people's injectors. */
  mutating: readonly JsonObject[]
  entries: readonly Entry[]
  /** Why the API server finds none of the entries. */
  listFault?: 'no-list' | 'not-granted' | undefined
  /** Absent without `replacements.tags`. */
  map?: AppliedMap | undefined
  /** Why the webhooks, the list or the map were not read. */
  unread: { webhooksUnread?: string; listUnread?: string; mapUnread?: string }
}

export interface AppliedMap extends StoredMap {
  policy: NativePolicy | undefined
  /** The kinds of the map's objects that the cluster lacks. */
  missing: string[]
}

/** What a refresh writes. `mapped` is absent if it does not write the map. */
export interface Written {
  entries: readonly Entry[]
  mapped?: readonly MappedTag[] | undefined
}

export interface AppliedOptions {
  /** The answer is for the time when the cluster has the webhooks of the files. */
  assumesSync?: boolean | undefined
  /** Takes the place of the stored list and map. */
  written?: Written | undefined
  /** Returns what a refresh would write, given the entries if those were read. */
  foresee?: ((entries: readonly Entry[] | undefined) => Promise<Written>) | undefined
}

/** What a request has given, or why it has failed. */
type Read<T> = { found: T; why?: undefined } | { found?: undefined; why: string }

export async function readApplied(
  files: DeployedCluster,
  { client, native }: Pick<Listing, 'client' | 'native'>,
  now: number,
  { assumesSync, written, foresee }: AppliedOptions,
): Promise<Applied> {
  const { replacements } = files.cluster
  const read = async <T>(what: string, get: (api: KubeClient) => Promise<T>): Promise<Read<T>> =>
    client === undefined
      ? { why: 'a dump does not include it' }
      : get(client).then(
          (found) => ({ found }),
          (thrown: unknown) => ({ why: toAdmissionError(thrown, `reading ${what}`).message }),
        )
  const stored = await read('the webhooks', listConfigurations)
  const own = await chooseWebhooks(files, assumesSync ? undefined : stored.found)
  const list: Read<readonly Entry[] | undefined> =
    written || !replacements
      ? { found: written?.entries }
      : await read('the verified list', (api) => readEntries(api, { ...replacements, now }))
  const map: Read<StoredMap | undefined> =
    written?.mapped || !replacements?.tags
      ? { found: toMap(written?.mapped) }
      : await read('the digest map', readMap)
  const assumed = list.why || map.why ? await foresee?.(list.found) : undefined
  const entries = list.found ?? (list.why ? assumed?.entries : undefined)
  const conditions = listVerifiedListConditions(own)
  const grant =
    client && list.found && !written && (await reviewGrant(client, list.found, conditions))
  const isGranted = !grant || grant.status === 'granted' || grant.status === 'unknown'
  const role = map.why ? toMap(assumed?.mapped) : map.found
  const policy = replacements?.tags ? await findMapPolicy(files, { client, native }) : undefined
  const missing = [
    ...(role ? [] : ['ClusterRole']),
    ...(policy ? [] : [`${MUTATING_KIND} or its binding`]),
  ]
  return {
    own,
    mutating: stored.found?.filter(({ kind }) => kind === MUTATING) ?? [],
    entries: entries ?? [],
    listFault: entries === undefined ? 'no-list' : isGranted ? undefined : 'not-granted',
    map: replacements?.tags ? { ...(role ?? toMap()), policy, missing } : undefined,
    unread: {
      ...(stored.why && { webhooksUnread: stored.why }),
      ...(list.why && { listUnread: list.why }),
      ...(map.why && { mapUnread: map.why }),
    },
  }
}

async function listConfigurations(client: KubeClient): Promise<JsonObject[]> {
  const list = (kind: string) => client.list(getCollection(kind), (item) => ({ ...item, kind }))
  return [...(await list(MUTATING)), ...(await list(VALIDATING))]
}

/**
 * Takes our stored configurations, or else generates them. A cluster that stores none may have
 * static ones, which cannot be read and use no list. So nothing is promised for it.
 */
async function chooseWebhooks(
  files: DeployedCluster,
  stored: readonly JsonObject[] | undefined,
): Promise<readonly JsonObject[]> {
  const { deployment, cluster, hash } = files
  const others = listOtherDeployments(stored ?? [], files)
  const isOwn = (webhook: JsonObject) => parseWebhookUrl(webhook)?.cluster === cluster.name
  const own = stored?.filter((each) => !others.includes(each) && getWebhooks(each).some(isOwn))
  if (own?.length) return own
  const minor = parseMinor(cluster.kubernetes)
  const { replacements, ...options } = toWebhookOptions(deployment, cluster, hash, {
    target: { kind: 'url', base: `https://functions.invalid/v1/${cluster.name}/token` },
    ...(minor !== undefined && { minor }),
  })
  const usesList = replacements && own === undefined && !isStaticCluster(cluster)
  const { configurations } = await generateWebhooks(selectPolicies(deployment, cluster, hash), {
    ...options,
    ...(usesList && { replacements }),
  })
  return objectsAt(parseJson(JSON.stringify(configurations)))
}

/** Undefined if the cluster lacks the role or its binding. */
async function readEntries(client: KubeClient, clock: ListClock): Promise<Entry[] | undefined> {
  const list = await readList(client, clock)
  const isBound = list !== undefined && (await isListBound(client))
  if (isBound === undefined)
    throw new AdmissionError('CLUSTER_REFUSED', 'this login may not get its ClusterRoleBinding')
  return isBound ? list?.entries : undefined
}

function toMap(tags: readonly MappedTag[] = []): StoredMap {
  const type = { apiVersion: `${RBAC_GROUP}/v1`, kind: 'ClusterRole' }
  const role = { ...type, metadata: { name: DIGEST_MAP }, rules: formatMapRules(tags) }
  return { role, tags: [...tags], leftOut: 0 }
}

/** A login that may not list the admission policies may still get those of the map by name. */
async function findMapPolicy(
  { cluster }: DeployedCluster,
  { client, native }: Pick<Listing, 'client' | 'native'>,
): Promise<NativePolicy | undefined> {
  if (native.mapPolicy || native.unread.every(({ kind }) => kind !== MUTATING_KIND))
    return native.mapPolicy
  const generated = parseJson(JSON.stringify(createMapPolicy(getSelectors(cluster), {})))
  const get = async (key: 'policy' | 'binding', resource: string) => {
    const collection = { apiVersion: `${ADMISSION_GROUP}/v1`, resource, namespace: '' }
    const assumed = objectAt(generated, key)
    return client ? client.get(collection, DIGEST_MAP).catch(() => assumed) : assumed
  }
  const object = await get('policy', 'mutatingadmissionpolicies')
  const binding = await get('binding', 'mutatingadmissionpolicybindings')
  return object && binding && { kind: MUTATING_KIND, object, bindings: [binding] }
}
