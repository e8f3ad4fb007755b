import { CONTAINER_LISTS } from '../../../admission/workloads.ts'
import { objectAt, objectsAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import type { ServedKind } from '../catalog.ts'
import type { RequestAttributes } from '../context.ts'
import { resourceText } from '../status.ts'
import { type ClusterVersion, getNewestMinor } from '../versions.ts'
import { TEMPLATE_BY_RESOURCE } from './strategy/pod-spec.ts'

/** Ends a request as undecided, because the version has a field or a rule that the model lacks. */
export class NotModelled extends Error {
  constructor(subject: string, minor: number) {
    super(
      `${subject} is not modelled for Kubernetes 1.${minor}; ask a cluster with "kubectl apply --dry-run=server"`,
    )
  }
}

/** Matches the kind and the path of a field without its indexes, with a space between them. */
type NewerField = readonly [field: RegExp, first: number, last?: number]

/** Where the built-in kinds have the spec of a Pod. */
const POD_SPEC = String.raw`^(Pod spec|\w+ (.*\.)?template\.spec)\.`
const inPodSpec = (path: string) => new RegExp(`${POD_SPEC}(${path})$`)

/** The fields that the built-in kinds have gained since the version of their types. */
const NEWER_FIELDS: readonly NewerField[] = [
  [/^CSIDriver spec\.serviceAccountTokenInSecrets$/, 35],
  [/^CustomResourceDefinition status\.(conditions\.)?observedGeneration$/, 35],
  [/^Node status\.declaredFeatures$/, 35],
  [/^Pod status\.(allocatedResources|resources)$/, 35],
  [inPodSpec('volumes.projected.sources.podCertificate.userAnnotations'), 35],
  [inPodSpec('workloadRef'), 35, 35],
  [/^CSIDriver spec\.preventPodSchedulingIfMissing$/, 36],
  [/^Pod status\..*\.(resources\.message|volumeMounts\.volumeStatus)$/, 36],
  [/^Pod status\.nodeAllocatableResourceClaimStatuses$/, 36],
  [/^ResourceSlice spec\.devices\.attributes\..*\.(ints|bools|strings|versions)$/, 36],
  [/^ResourceSlice spec\.devices\.nodeAllocatableResourceMappings$/, 36, 36],
  [inPodSpec('schedulingGroup'), 36],
  [/^CSINode status$/, 37],
  [/^HorizontalPodAutoscaler status\.conditions\.observedGeneration$/, 37],
  [/^(Job spec|CronJob spec\.jobTemplate\.spec)\.scheduling$/, 37],
  [/^Node (spec\.podPreemptionPolicy|status\.nodeInfo\.runningInUserNamespace)$/, 37],
  [/^(PersistentVolumeClaim status\.healthStatus|Pod status\.volumeHealth)$/, 37],
  [/^ResourceClaim(Template)? .*\.(derivedAttributes|results\.skipNodeOperations)$/, 37],
  [/^ResourceSlice spec\.(partitionTypeAttribute|skipNodeOperations)$/, 37],
  [/^ResourceSlice spec\.devices\.(nodeAllocatableResources|.*\.compatibilityGroups)$/, 37],
  [/^StatefulSet spec\.volumeClaimTemplates\.status\.healthStatus$/, 37],
  [/^TokenRequest spec\.attestations$/, 37],
  [
    inPodSpec('evictionResponders|.*(volumeMounts.bindMountOptions|httpGet.protocol|grpc.mode)'),
    37,
  ],
  [inPodSpec('volumes.(emptyDir.mode|(secret|configMap|projected|downwardAPI).defaultUser)'), 37],
  [inPodSpec('volumes..*(items|serviceAccountToken|clusterTrustBundle|podCertificate).user'), 37],
]

/** The kinds that newer versions serve by default, with the first minor version that does. */
export const NEWER_KINDS: ReadonlyMap<string, number> = new Map([
  ['certificates.k8s.io/v1 ClusterTrustBundle', 37],
  ['certificates.k8s.io/v1 PodCertificateRequest', 37],
  ['resource.k8s.io/v1 DeviceTaintRule', 37],
  ['storagemigration.k8s.io/v1 StorageVersionMigration', 37],
])

function findEntry(path: string, { gvk, custom }: ServedKind): NewerField | undefined {
  const subject = `${gvk.kind} ${path.replace(/\[\d+\]/g, '')}`
  return custom ? undefined : NEWER_FIELDS.find(([field]) => field.test(subject))
}

/** The first version that the cluster may have and that has a field which decoding listed as unknown. */
export function findMinorWithField(
  path: string,
  kind: ServedKind,
  cluster: ClusterVersion,
): number | undefined {
  const [, first, last = Number.POSITIVE_INFINITY] = findEntry(path, kind) ?? []
  if (first === undefined) return undefined
  const minor = Math.max(first, cluster.minor)
  return minor <= Math.min(last, getNewestMinor(cluster)) ? minor : undefined
}

/** Says so if a field is unknown only because the cluster is too old for it. */
export function describeLaterField(
  path: string,
  kind: ServedKind,
  minor: number,
): string | undefined {
  const [, first = minor] = findEntry(path, kind) ?? []
  return first > minor
    ? `the cluster has Kubernetes 1.${minor}, and not 1.${first}, which added the field ${path}`
    : undefined
}

/**
 * Names the part of a request that a newer Kubernetes version validates or defaults by a rule that
 * the model lacks. Returns undefined if there is none.
 */
export function findNewerRule(
  { resource, object, oldObject }: RequestAttributes,
  minor: number,
): string | undefined {
  const key = resourceText(resource.gvr, resource.subresource)
  const template = TEMPLATE_BY_RESOURCE[key]
  if (minor < 36) return undefined
  if (key === 'pods/resize') {
    const [now, before] = [objectAt(object, 'spec'), objectAt(oldObject, 'spec')]
    // From 1.37 on, a plugin also compares the Pod with its Node.
    const isPlain =
      minor < 37 &&
      !now.resources &&
      isJsonEqual(now.initContainers ?? null, before.initContainers ?? null)
    return isPlain ? undefined : 'this resize of a Pod'
  }
  if (template === undefined) return undefined
  const spec = objectAt(object, ...template, 'spec')
  const isChanged = !isJsonEqual(spec, objectAt(oldObject, ...template, 'spec'))
  const isSuspended = key === 'jobs.batch' && objectAt(oldObject, 'spec').suspend === true
  if (isSuspended && isChanged) return 'changing the template of a suspended Job'
  if (minor < 37 || !isChanged) return undefined
  const projected = objectsAt(spec, 'volumes')
    .flatMap((volume) => objectsAt(volume, 'projected', 'sources'))
    .flatMap(Object.keys)
    .find((name) => name === 'clusterTrustBundle' || name === 'podCertificate')
  if (projected) return `a projected ${projected}`
  return key === 'pods' && hasResourcesToDefault(spec) ? 'defaulting spec.resources' : undefined
}

/**
 * From 1.37 on, a Pod without limits of its own also gets the requests of its containers, and a
 * request gets a limit if every container has one.
 */
function hasResourcesToDefault(spec: JsonObject): boolean {
  const limits = objectAt(spec, 'resources', 'limits')
  const containers = CONTAINER_LISTS.flatMap((list) => objectsAt(spec, list))
  const getsDefault = (name: string) =>
    Object.keys(limits).length === 0 ||
    containers.every((each) => name in objectAt(each, 'resources', 'limits'))
  const requested = Object.keys(objectAt(spec, 'resources', 'requests'))
  return requested.some((name) => !(name in limits) && getsDefault(name))
}
