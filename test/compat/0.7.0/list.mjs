// Today's refresh and sync in a cluster that has the release's webhooks, verified list and digest map.
import { checkOutputs } from '../harness/checks.mjs'
import {
  CONFIG,
  findMissing,
  findStored,
  LATER,
  LIST,
  MAP,
  nothing,
  readCluster,
  readSynced,
  startCopy,
  withoutRegistry,
} from './setup.mjs'
import { listOwners } from './workloads.mjs'
import { listInstallSteps } from './write.mjs'

const startStored = (name) => startCopy(name, [...listOwners(), ...readSynced()])

/** Each entry of the list with its hash and its hours, and each tag of the map with its owner. */
const listEntries = (cluster) =>
  [LIST, MAP].flatMap((role) =>
    (findStored(cluster, 'ClusterRole', role)?.rules ?? []).flatMap(
      ({ apiGroups, resources, verbs, resourceNames }) =>
        resourceNames.map((name) => `${role} ${apiGroups} ${resources} ${name} ${verbs}`),
    ),
  )

export const getAnnotation = (cluster, name) =>
  findStored(cluster, 'ClusterRole', LIST).metadata.annotations[`countersign.dev/${name}`]

/** A later version may add entries under hashes of its own, while the stored webhooks ask for these. */
export const refresh = (cluster) => [
  `sync --refresh-only ${CONFIG} ${cluster.flags}`,
  (answer) => {
    const { status, mappedTags, removed } = readCluster(answer).replacements
    return { status, mappedTags, removed, entries: listEntries(cluster) }
  },
]

/** Makes it a cluster that was last synced before the ValidatingPolicy was deployed. */
function removeValidatingPolicy(cluster) {
  const role = findStored(cluster, 'ClusterRole', LIST)
  role.metadata.annotations['countersign.dev/confirmed'] = 'policySet=1a2b3c settings=4d5e6f'
  role.rules = role.rules.filter(({ resourceNames }) => !resourceNames.includes('current'))
  for (const each of cluster.objects.filter(({ webhooks }) => webhooks))
    each.webhooks = each.webhooks.filter(({ name }) => !name.startsWith('vpol-'))
}

/** Returns the cluster that was only refreshed, and the one that was also synced. */
export async function checkList() {
  const [renewed, unsynced, upgraded, cutOff] = await Promise.all(
    ['renewed', 'unsynced', 'upgraded', 'without-registry'].map(startStored),
  )
  removeValidatingPolicy(unsynced)
  const [add, sync] = listInstallSteps(upgraded)
  const rows = [
    refresh(renewed),
    [
      `sync --refresh-only ${CONFIG} ${unsynced.flags}`,
      (answer) => ({
        needsSync: readCluster(answer).replacements.needsSync,
        since: getAnnotation(unsynced, 'unsynced-since'),
      }),
    ],
    [add, nothing],
    [sync, () => getAnnotation(upgraded, 'forecast').split(' ')],
  ]
  await checkOutputs('list', rows, findMissing, LATER)

  // Only a refresh that understands both roles can keep what it cannot verify.
  await checkOutputs('kept', [refresh(cutOff)], findMissing, withoutRegistry(LATER))
  return { renewed, upgraded }
}
