import type { AdmissionRequest } from '../../../admission/types.ts'
import { isDigest } from '../../../bytes.ts'
import { pinnedDigest } from '../../../image/pin.ts'
import { listAt, objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import type { RunningImage } from './report.ts'

/** The lists of containers in a Pod's spec, and of their statuses. */
const LISTS = [
  ['containers', 'containerStatuses'],
  ['initContainers', 'initContainerStatuses'],
  ['ephemeralContainers', 'ephemeralContainerStatuses'],
] as const

/** A container and what it runs. */
export interface Container extends RunningImage {
  list: (typeof LISTS)[number][0]
  name: string
  /** An `imageID` that names no repository: the digest of the image's config. */
  configDigest?: string | undefined
  /** An `imageID` in a form that no known runtime writes. */
  unreadableId?: string | undefined
}

/** A Pod as an audit keeps it. */
export interface RunningPod {
  name: string
  namespace: string
  /** The Pod without what a cluster adds after its creation. */
  object: JsonObject
  containers: readonly Container[]
}

/** Reads a stored Pod. Undefined if it has finished, and so runs nothing. */
export function readPod(stored: JsonObject): RunningPod | undefined {
  const status = objectAt(stored, 'status')
  if (status.phase === 'Succeeded' || status.phase === 'Failed') return undefined
  const { managedFields: _, ...metadata } = objectAt(stored, 'metadata')
  const spec = objectAt(stored, 'spec')
  const containers = LISTS.flatMap(([list, statusList]) => {
    const statuses = objectsAt(status, statusList)
    return listContainers(spec, list).map((container): Container => {
      const [name, image] = [stringAt(container, 'name'), stringAt(container, 'image')]
      const digest = pinnedDigest(image)
      if (digest !== undefined) return { list, name, image, digest }
      const own = statuses.find((each) => each.name === name) ?? {}
      return { list, name, image, ...parseImageId(stringAt(own, 'imageID')) }
    })
  })
  const created = { phase: 'Pending', ...(status.qosClass && { qosClass: status.qosClass }) }
  return {
    name: stringAt(metadata, 'name'),
    namespace: stringAt(metadata, 'namespace') || 'default',
    object: { apiVersion: 'v1', kind: 'Pod', metadata, spec, status: created },
    containers,
  }
}

/**
 * Reads `[docker-pullable://]REPOSITORY@DIGEST` and `[docker://]DIGEST`. The repository is ignored:
 * a runtime names the first one that it knows the same content from.
 */
function parseImageId(id: string): Pick<Container, 'digest' | 'configDigest' | 'unreadableId'> {
  if (id === '') return {}
  const digest = pinnedDigest(id)
  if (digest !== undefined) return { digest }
  const bare = id.replace(/^[a-z-]+:\/\//, '')
  return isDigest(bare) ? { configDigest: bare } : { unreadableId: id }
}

/** The container's image with the digest that it runs, as far as that is known. */
export function getRunningReference({ image, digest }: RunningImage): string {
  return digest === undefined || image.includes('@') ? image : `${image}@${digest}`
}

const KIND = { group: '', version: 'v1', kind: 'Pod' }
const RESOURCE = { group: '', version: 'v1', resource: 'pods' }

/**
 * The request that would create the Pod. `images` has the image of each of `pod.containers`, or
 * undefined to leave the container out.
 */
export function toCreateRequest(
  { name, namespace, object, containers }: RunningPod,
  images: readonly (string | undefined)[],
): AdmissionRequest {
  const spec = { ...objectAt(object, 'spec') }
  for (const [list] of LISTS) {
    const first = containers.findIndex((each) => each.list === list)
    if (first < 0) continue
    spec[list] = listContainers(spec, list).flatMap((container, index) => {
      const image = images[first + index]
      return image === undefined ? [] : [{ ...container, image }]
    })
  }
  return toCreation(KIND, RESOURCE, { name, namespace, object: { ...object, spec } })
}

/** A CREATE by nobody. `namespace` is empty for a cluster-scoped object. */
export function toCreation(
  kind: AdmissionRequest['kind'],
  resource: AdmissionRequest['resource'],
  { name, namespace, object }: Omit<RunningPod, 'containers'>,
): AdmissionRequest {
  return {
    uid: '00000000-0000-4000-8000-000000000000',
    kind,
    resource,
    requestKind: kind,
    requestResource: resource,
    name,
    ...(namespace && { namespace }),
    operation: 'CREATE',
    // The members are there, so that a message which quotes the user is no error.
    userInfo: { username: '', uid: '', groups: [], extra: {} },
    object,
    oldObject: null,
    dryRun: false,
    options: { apiVersion: 'meta.k8s.io/v1', kind: 'CreateOptions' },
  }
}

/** An item that is no object counts as a container without an image, so that the audit names it. */
function listContainers(spec: JsonObject, list: string): JsonObject[] {
  return listAt(spec, list).map((each) => objectAt(each))
}
