import { fieldAt } from '../json/fields.ts'
import { isControllerOwned } from './owner.ts'
import type { AdmissionRequest } from './types.ts'
import { isPod } from './workloads.ts'

/**
 * TokenReviews and SubjectAccessReviews are never stored, and the latter are rejected if they have
 * any annotation.
 */
const REVIEW_GROUPS: readonly string[] = ['authentication.k8s.io', 'authorization.k8s.io']

/** True if mutate may patch the object. DELETE has none, and CONNECT's is not stored. */
export function isPatchable(request: AdmissionRequest): boolean {
  return isPatchableIfUnowned(request) && !isControllerOwned(request)
}

export function isPatchableIfUnowned(request: AdmissionRequest): boolean {
  const { operation, resource } = request
  return (
    (operation === 'CREATE' || operation === 'UPDATE') &&
    !REVIEW_GROUPS.includes(resource.group) &&
    !isMirrorPod(request)
  )
}

/**
 * True for a kubelet's mirror of a static Pod. That Pod runs from a file on the node, so a digest
 * pinned here would be a lie. Anyone can set the annotation, so it is trusted from nodes only.
 */
export function isMirrorPod(request: AdmissionRequest): boolean {
  const { userInfo } = request
  const object = request.object ?? request.oldObject
  if (object === null || !isPod(request) || !userInfo.groups?.includes('system:nodes')) return false
  return fieldAt(object, 'metadata', 'annotations', 'kubernetes.io/config.mirror') !== undefined
}
