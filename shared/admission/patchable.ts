import { getOwn, isJsonObject } from '../json.ts'
import { isKept } from './owner.ts'
import type { AdmissionRequest } from './types.ts'

/** TokenReviews and SubjectAccessReviews are questions and never stored; the latter are refused with any annotation. */
const REVIEW_GROUPS: readonly string[] = ['authentication.k8s.io', 'authorization.k8s.io']

/** True for what the mutate phase may change. DELETE has no object, CONNECT's is not stored, and a controller's own is left to it. */
export function isPatchable(request: AdmissionRequest): boolean {
  const { operation, resource } = request
  return (
    (operation === 'CREATE' || operation === 'UPDATE') &&
    !REVIEW_GROUPS.includes(resource.group) &&
    !isKept(request) &&
    !isMirrorPod(request)
  )
}

/**
 * True for a node's report of a static Pod. That Pod runs from a file on the node, so that a digest written here would only be untrue. Anybody
 * can write the annotation: it counts from nodes alone.
 */
export function isMirrorPod({ object, kind, userInfo }: AdmissionRequest): boolean {
  if (object === null || kind.kind !== 'Pod' || !userInfo.groups?.includes('system:nodes'))
    return false
  const metadata = getOwn(object, 'metadata')
  const annotations = isJsonObject(metadata) ? getOwn(metadata, 'annotations') : undefined
  return (
    isJsonObject(annotations) && getOwn(annotations, 'kubernetes.io/config.mirror') !== undefined
  )
}
