import pLimit from 'p-limit'
import { isForbidden, type KubeClient, KubeStatusError } from '../../cluster/kube-client.ts'
import type { Collection } from '../../cluster/types.ts'
import type { ClusterConfig } from '../../deployment/config.ts'
import {
  getCollectionOf,
  getCollection as getReportCollection,
  isServed,
  listReportApis,
} from '../../events/report-store.ts'
import { REPORT_LABEL } from '../../events/stored-report.ts'
import { getName, stringAt } from '../../json/fields.ts'
import type { JsonObject } from '../../json.ts'
import { counted } from '../../numbers.ts'
import { LIBRARY_LABEL } from '../controls/control.ts'
import { listBreakGlassPolicies } from './inspect/cluster/break-glass.ts'
import { listMapObjects } from './inspect/cluster/digest-map.ts'
import { BINDING, getCollection } from './inspect/cluster/objects.ts'
import { MANAGED_BY, type Manifest, OWN_NAMESPACE } from './rbac/account.ts'
import {
  ACCOUNT_KINDS,
  applyAccount,
  describeManifest,
  listMetadata,
  listOwnObjects,
} from './rbac/apply.ts'

// Finds and deletes what Countersign has in a cluster besides its webhooks.

/** How many reports are deleted at once. */
const CONCURRENT_DELETIONS = 8

/** The names of the objects that `countersign rbac` printed before they had labels. */
const UNLABELLED = /^countersign-(controller|events|pull-secrets)(-policies)?$/

/** The accounts that Kubernetes and OpenShift put into every namespace, and their Secrets. */
const BUILT_IN =
  /^(default|builder|deployer)$|^(default|builder|deployer|countersign-.+)-(dockercfg|token)-[a-z0-9]{5}$/

export interface Leftovers {
  /** The objects are in the order in which they are deleted. */
  objects: Manifest[]
  reports: number
  /** True if the cluster also calls another deployment, whose reports cannot be told from ours. */
  isShared: boolean
  /** A sentence for each thing that stays. */
  kept: string[]
}

/**
 * Finds the leftovers. `others` has the names under which other deployments know this cluster, and
 * `admission` has all of its admission objects.
 */
export async function findLeftovers(
  client: KubeClient,
  cluster: ClusterConfig,
  others: readonly string[],
  admission: readonly JsonObject[],
): Promise<Leftovers> {
  const own = others.includes(cluster.name) ? [] : await listLabelled(client, cluster)
  if (others.length > 0) {
    const what =
      own.length === 0 ? 'accounts, roles and reports' : `reports and namespace ${OWN_NAMESPACE}`
    const kept = [
      `another deployment of Countersign has webhooks in this cluster, so the break-glass policies, ${what} stay`,
    ]
    return { objects: own, reports: 0, isShared: true, kept }
  }
  const all = [...listBreakGlassPolicies(admission), ...own, ...(await listUnlabelled(client))]
  // The kinds of admission policies are not among these, so they stay first.
  const objects = all.toSorted(
    (a, b) => ACCOUNT_KINDS.indexOf(a.kind) - ACCOUNT_KINDS.indexOf(b.kind),
  )
  const labelSelector = Object.entries(MANAGED_BY)
    .map((pair) => pair.join('='))
    .join()
  const namespaces = await listMetadata(client, 'Namespace', {
    labelSelector,
    fieldSelector: `metadata.name=${OWN_NAMESPACE},status.phase=Active`,
  })
  const [foreign] = namespaces.length === 0 ? [] : await listForeignObjects(client, objects)
  return {
    objects: [...objects, ...(foreign ? [] : namespaces)],
    reports: (await listReports(client)).length,
    isShared: false,
    kept: foreign
      ? [`namespace ${OWN_NAMESPACE} stays, because it has ${describeManifest(foreign)}`]
      : [],
  }
}

/**
 * Names the bindings that `countersign library` has printed. They need no function and were applied
 * by the user, so they stay. `kubectl` is the command with the flags that select this cluster.
 */
export async function describeLibraries(client: KubeClient, kubectl: string): Promise<string[]> {
  const remove = `run \`${kubectl} delete validatingadmissionpolicybindings --selector ${LIBRARY_LABEL}\``
  const getLibrary = (item: JsonObject) => stringAt(item, 'metadata', 'labels', LIBRARY_LABEL)
  try {
    const options = { labelSelector: LIBRARY_LABEL, metadataOnly: true }
    const found = (await client.list(getCollection(BINDING), getLibrary, options)).filter(Boolean)
    if (found.length === 0) return []
    const names = [...new Set(found)].sort().map((name) => `countersign-${name}-*`)
    return [
      `the library's policies stay in force through ${counted(found.length, BINDING)} (${names.join(', ')}): to delete the bindings, ${remove}`,
    ]
  } catch (thrown) {
    if (thrown instanceof KubeStatusError && thrown.status === 404) return []
    if (!isForbidden(thrown)) throw thrown
    return [
      `this login may not list ${BINDING}s, so those of the library may stay in force: to delete them, ${remove} as an administrator`,
    ]
  }
}

async function listLabelled(client: KubeClient, cluster: ClusterConfig): Promise<Manifest[]> {
  const ofMap = await listMapObjects(client, cluster)
  // The map's role has the labels of a login's.
  const policies = ofMap.filter(({ kind }) => !ACCOUNT_KINDS.includes(kind))
  return [...policies, ...(await listOwnObjects(client, { cluster: cluster.name }))]
}

async function listUnlabelled(client: KubeClient): Promise<Manifest[]> {
  const kinds = ACCOUNT_KINDS.filter((kind) => kind !== 'Secret')
  const lists = kinds.map((kind) =>
    // The chart has an account and roles of its own, with Helm's label.
    listMetadata(client, kind, {
      labelSelector: `!${Object.keys(MANAGED_BY)[0]}`,
      ...(kind === 'ServiceAccount' && { namespace: 'kube-system' }),
    }),
  )
  return (await Promise.all(lists)).flat().filter(({ metadata }) => UNLABELLED.test(metadata.name))
}

/** Lists other people's objects that deleting our namespace would delete too. */
async function listForeignObjects(
  client: KubeClient,
  own: readonly Manifest[],
): Promise<Manifest[]> {
  const names = own.map(describeManifest)
  const kinds = ['Pod', 'PersistentVolumeClaim', 'Secret', 'ServiceAccount']
  const lists = await Promise.all(
    kinds.map((kind) => listMetadata(client, kind, { namespace: OWN_NAMESPACE })),
  )
  return lists
    .flat()
    .filter((each) => !names.includes(describeManifest(each)) && !BUILT_IN.test(each.metadata.name))
}

async function listReports(
  client: KubeClient,
): Promise<{ collection: Collection; name: string }[]> {
  const reports = []
  for (const api of await listReportApis(client)) {
    const clusterScoped = getCollectionOf(api, '')
    for (const collection of [
      getReportCollection(api),
      ...((await isServed(client, clusterScoped)) ? [clusterScoped] : []),
    ]) {
      const locate = (item: JsonObject) => ({
        collection: { ...collection, namespace: stringAt(item, 'metadata', 'namespace') },
        name: getName(item),
      })
      reports.push(
        await client.list(collection, locate, { labelSelector: REPORT_LABEL, metadataOnly: true }),
      )
    }
  }
  return reports.flat()
}

/**
 * Deletes the leftovers. The service accounts go first and the reports are listed afterwards, so
 * that a report which an account writes meanwhile is not left behind.
 */
export async function removeLeftovers(
  client: KubeClient,
  { objects, isShared }: Leftovers,
): Promise<void> {
  await applyAccount(
    client,
    objects.map((object) => ({ action: 'delete', object })),
  )
  const reports = isShared ? [] : await listReports(client)
  await pLimit(CONCURRENT_DELETIONS).map(reports, ({ collection, name }) =>
    client.delete(collection, name),
  )
}
