import { objectsAt, stringAt } from '../../json/fields.ts'
import type { HashPort } from '../../ports.ts'
import type { AdmissionRequest } from '../types.ts'
import { hashPath, isDryRunPod } from './pod.ts'

/**
 * The webhook that pins tells a dry-run Pod which image it saw in a container of this name. It is
 * called again after any change, so two answers show a later rewrite, even if the Pod is denied.
 */
export const WATCHED_CONTAINER = 'countersign-order'

/** The warning for such a Pod, and none for any other request. The digest is left out. */
export function reportSeenImage(request: AdmissionRequest, path: string, hash: HashPort): string[] {
  if (!isDryRunPod(request)) return []
  const watched = objectsAt(request.object, 'spec', 'containers').find(
    ({ name }) => name === WATCHED_CONTAINER,
  )
  const image = /^[\w./:-]{1,200}/.exec(stringAt(watched, 'image'))?.[0]
  return image ? [`countersign saw ${hashPath(path, hash)} ${image}`] : []
}

/** The distinct images in such warnings, in the order of the calls. */
export function listSeenImages(warnings: string, isOwn: (hash: string) => boolean): string[] {
  const found = [...warnings.matchAll(/countersign saw ([0-9a-f]+) ([\w./:-]+)/g)]
  return [...new Set(found.flatMap(([, hash = '', image = '']) => (isOwn(hash) ? image : [])))]
}
