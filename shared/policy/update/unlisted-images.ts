import type { Host } from '../../cel/types.ts'
import { evaluate } from '../evaluate.ts'
import { COUNTS } from '../image-library.ts'
import { imagesOf } from '../images.ts'
import type { PreparedPolicy } from '../prepare.ts'
import type { RequestView } from '../request-view.ts'
import { changesVerdict } from './affected.ts'
import { addedTo } from './new-images.ts'

/** True where an UPDATE may bring in an image that no extractor lists, as in `verifyImageSignatures(object.spec.image, …)`. */
export function mayBringUnlisted(
  prepared: PreparedPolicy,
  view: RequestView,
  unchanged: RequestView,
): boolean {
  if (prepared.policy.attestors.length === 0 || !changesVerdict(prepared, view)) return false
  const listed = imagesOf(prepared, view)
  // Without any list, each field that the policy reads may be an image.
  if (listed.status === 'error' || Object.keys(listed.map).length === 0) return true
  const added = addedTo(askedAbout(prepared, unchanged), askedAbout(prepared, view))
  return added.some((image) => !listed.all.includes(image))
}

/**
 * The images that the validations pass to verification functions, found with a host that never
 * answers. Each validation runs alone, since a failing one hides those after it.
 */
function askedAbout(prepared: PreparedPolicy, view: RequestView): string[] {
  const images: string[] = []
  const host: Host = ({ name, args: [image] }) => {
    if (COUNTS.has(name) && typeof image === 'string') images.push(image)
    return { kind: 'pending' }
  }
  for (const validation of prepared.validations)
    evaluate({ ...prepared, validations: [validation] }, view, host)
  return images
}
