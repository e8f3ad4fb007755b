import { getImages } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'

/** Warns that the images of a ReplicaSet without replicas were not checked. A policy that only audits never warns. */
export function warnOfSkipped(skipped: readonly PreparedPolicy[], view: RequestView): string[] {
  return skipped.flatMap((prepared) => {
    const { name, validationActions } = prepared.policy
    const images = getImages(prepared, view)
    const hasImages = images.status === 'error' || images.all.length > 0
    return hasImages && validationActions.some((action) => action !== 'Audit')
      ? `Policy ${name} skipped: the ReplicaSet has no replicas; its Pods are checked when it is scaled up`
      : []
  })
}
