import { readMark } from '../../../admission/digest-mark.ts'
import { findController } from '../../../admission/owner.ts'
import { objectsAt, stringAt, withMetadata } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { listImages } from '../../pod-images.ts'
import { ADMISSION_GROUP } from '../api-version.ts'
import type { ClusterState } from '../context.ts'
import { DIGEST_MAP } from '../digest-map.ts'
import type { Simulation } from '../types.ts'
import { hasNotMarked, VERIFIED_BINDING, VERIFIED_ROLE } from '../verified-list.ts'

// The digest map knows a Pod by the UID of its owner, and a simulation makes up what a file lacks.

const MAP_OBJECTS = [
  { group: 'rbac.authorization.k8s.io', resource: 'clusterroles' },
  { group: ADMISSION_GROUP, resource: 'mutatingadmissionpolicies' },
  { group: ADMISSION_GROUP, resource: 'mutatingadmissionpolicybindings' },
]

const NO_MAP = `no Pod gets a digest from the digest map; give the output of \`kubectl get clusterrole/${VERIFIED_ROLE} clusterrolebinding/${VERIFIED_BINDING} clusterrole/${DIGEST_MAP} mutatingadmissionpolicy/${DIGEST_MAP} mutatingadmissionpolicybinding/${DIGEST_MAP} -o yaml\``

const NO_OWNER =
  "the Pod's owner is new, so the digest map does not have it; for a workload that runs, submit its ReplicaSet or Job as `kubectl get -o yaml` prints it"

const NO_REVISION =
  "the Pod's revision is new, so the digest map may not have it; for a workload that runs, `countersign audit` says whether it would come back"

function hasDigestMap(cluster: ClusterState): boolean {
  return cluster
    .list({ group: ADMISSION_GROUP, resource: 'mutatingwebhookconfigurations' })
    .flatMap((each) => objectsAt(each, 'webhooks'))
    .some(hasNotMarked)
}

/** A creation gives a dumped workload a new UID. Its Pods keep the old one, which the map has. */
export function withDumpedUid(
  workload: JsonObject,
  { request }: Simulation,
  cluster: ClusterState,
): JsonObject {
  const uid = stringAt(request.object, 'metadata', 'uid')
  return uid !== '' && hasDigestMap(cluster) ? withMetadata(workload, { uid }) : workload
}

/**
 * Says what the input lacks, if the digest map has not marked a new Pod that names a tag.
 * `dumpedUids` are those of the given objects. It is undefined for a Pod that was itself submitted.
 */
export function describeMapGaps(
  { request: { operation, object }, result }: Simulation,
  cluster: ClusterState,
  dumpedUids: ReadonlySet<string> | undefined,
): string[] {
  if (operation !== 'CREATE' || object?.kind !== 'Pod' || readMark(result.object)) return []
  const owner = findController(object)
  if (owner === undefined || !namesTag(object) || !hasDigestMap(cluster)) return []
  const isGiven = MAP_OBJECTS.every((each) => cluster.get(each, '', DIGEST_MAP) !== undefined)
  if (!isGiven) return cluster.isComplete ? [] : [NO_MAP]
  if (dumpedUids === undefined) return []
  if (['StatefulSet', 'DaemonSet'].includes(owner.kind)) return [NO_REVISION]
  return dumpedUids.has(owner.uid ?? '') ? [] : [NO_OWNER]
}

function namesTag(pod: JsonObject): boolean {
  return listImages(pod).some((image) => !image.includes('@'))
}
