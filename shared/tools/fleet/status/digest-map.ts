import type { KubeClient } from '../../../cluster/kube-client.ts'
import type { ClusterConfig } from '../../../deployment/config.ts'
import { objectsAt, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { counted } from '../../../numbers.ts'
import { hasNotMarked } from '../../apiserver/verified-list.ts'
import {
  countOwnedTags,
  DIGEST_MAP,
  DIGEST_MAP_MINOR,
  formatMapRules,
} from '../../webhook/digest-map/format.ts'
import { hasMarkedTwin } from '../../webhook/gaps.ts'
import { readReach } from '../../webhook/reach.ts'
import { getRoute } from '../../webhook/url.ts'
import { parseMinor } from '../../webhook/version.ts'
import { parseMapRole, type StoredMap } from '../digest-map/role.ts'
import { checkMapSupport, hasSameSpec, listMapObjects } from '../inspect/cluster/digest-map.ts'
import { getWebhooks } from '../inspect/cluster/objects.ts'
import { type Commands, fail, note, type Problem } from '../inspect/problems.ts'
import { describeManifest, getCollection } from '../rbac/apply.ts'
import { createMap, formatMapDeletion } from '../rbac/digest-map.ts'
import { formatSetupCommand } from '../rbac/verified-list.ts'
import type { ListStatus } from './report.ts'
import { describeUnread, ifForbidden } from './verified-list.ts'

// This file finds the problems of a cluster's digest map.

const EFFECT = 'workloads that name tags do not come back during an outage'

interface Reader {
  client: KubeClient
  cluster: ClusterConfig
  commands: Commands
}

/** Reads the map's three objects. `state` is that of the verified list, if the cluster has one. */
export async function examineDigestMap(
  reader: Reader,
  state?: ListStatus['state'],
): Promise<Pick<ListStatus, 'mappedTags'> & { problems: Problem[] }> {
  const { client, cluster, commands } = reader
  if (!cluster.replacements?.tags) return { problems: await noteLeftOver(reader) }
  const unsupported = await checkMapSupport(client, cluster)
  if (unsupported) return { problems: [unsupported] }
  const found = await Promise.all(
    Object.values(createMap(cluster)).map(async (wanted) => {
      const stored = await client.get(getCollection(wanted.kind), DIGEST_MAP).catch(ifForbidden)
      return { wanted, stored }
    }),
  )
  const name = (test: (each: (typeof found)[number]) => boolean) =>
    found
      .filter(test)
      .map(({ wanted }) => describeManifest(wanted))
      .join(', ')
  const unread = name(({ stored }) => stored === 'forbidden')
  const missing = name(({ stored }) => stored === undefined)
  const changed = name(
    ({ stored, wanted }) => typeof stored === 'object' && !hasSameSpec(stored, wanted),
  )
  const role = found.find(({ wanted }) => wanted.kind === 'ClusterRole')?.stored
  const map = typeof role === 'object' ? parseMapRole(role) : undefined
  const refresh = `\`${commands.sync} --refresh-only\``
  // The same command restores the list's binding, which makes every entry valid again.
  const when = state === 'unbound' ? "once the verified list's binding may be restored, " : ''
  const setUp = `\`${formatSetupCommand(cluster.name)}\``
  const problems = [
    unread !== '' && describeUnread(unread, cluster, 'sync'),
    missing !== '' &&
      fail(
        'digest-map-missing',
        `${EFFECT}, because the cluster lacks ${missing}`,
        `${when}run ${setUp}, and then ${refresh}`,
      ),
    changed !== '' &&
      fail(
        'digest-map-changed',
        `these objects of the digest map differ from your files: ${changed}`,
        `${when}run ${setUp}; if neither your selectors nor Countersign's version changed, find out who edited them`,
      ),
    map !== undefined &&
      isEdited(map) &&
      fail(
        'digest-map-changed',
        `ClusterRole ${DIGEST_MAP} has rules that no refresh writes`,
        `run ${refresh}, and find out who edited the ClusterRole`,
      ),
    map !== undefined &&
      map.leftOut > 0 &&
      fail(
        'digest-map-full',
        `the digest map is full, so the Pods of ${counted(map.leftOut, 'owner')} do not come back during an outage`,
        `run \`countersign audit --cluster ${cluster.name}\`, and put digests into the manifests of the workloads that it names`,
      ),
  ].filter((problem) => problem !== false)
  return { ...(map && { mappedTags: countOwnedTags(map.tags) }), problems }
}

function isEdited({ role, tags }: StoredMap): boolean {
  return (
    role.aggregationRule !== undefined ||
    !isJsonEqual(objectsAt(role, 'rules'), formatMapRules(tags))
  )
}

/** Only a cluster that has a list, or is known to be new enough, is asked. */
async function noteLeftOver({ client, cluster, commands }: Reader): Promise<Problem[]> {
  const isNewEnough = (parseMinor(cluster.kubernetes) ?? 0) >= DIGEST_MAP_MINOR
  const left = cluster.replacements || isNewEnough ? await listMapObjects(client, cluster) : []
  if (left.length === 0) return []
  const kinds = left.map(({ kind }) => kind)
  return [
    note(
      'digest-map-left-over',
      `replacements.tags is not set, and the cluster still has ${left.map(describeManifest).join(', ')}`,
      `run \`${formatMapDeletion(kinds, commands.kubectl)}\` as an administrator`,
    ),
  ]
}

/** Finds the stored webhooks that pin, and lack the twin that they rely on or that the files have. */
export function findMissingTwins(
  stored: readonly JsonObject[],
  wanted: readonly JsonObject[],
  { update }: Commands,
): Problem[] {
  const webhooks = stored.flatMap(getWebhooks)
  const toName = (webhook: JsonObject) => stringAt(webhook, 'name')
  const hasTwin = (webhook: JsonObject) =>
    hasMarkedTwin(
      webhooks.filter((each) => getRoute(each).join() === getRoute(webhook).join()).map(readReach),
    )
  const needing = wanted.flatMap(getWebhooks).filter(hasNotMarked).map(toName)
  const alone = webhooks.filter((each) => hasNotMarked(each) && !hasTwin(each))
  const older = webhooks.filter((each) => !hasNotMarked(each) && needing.includes(toName(each)))
  const describe = (some: readonly JsonObject[], effect: string) =>
    some.length === 0
      ? []
      : fail(
          'digest-map-no-twin',
          `${effect}, because these webhooks have no twin for the Pods that the digest map marks: ${some.map(toName).join(', ')}`,
          update,
        )
  return [
    describe(alone, 'some tags get no digest even while the functions are up'),
    describe(older, EFFECT),
  ].flat()
}
