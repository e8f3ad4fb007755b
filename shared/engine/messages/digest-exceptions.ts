import { isPinned } from '../../image/pin.ts'
import { isReference, withDigest } from '../../image/reference.ts'
import { listDigests } from '../../policy/digest-reads.ts'
import { getImages } from '../../policy/images.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import type { RequestView } from '../../policy/request-view.ts'
import { withoutDigestsOf } from '../../policy/tags.ts'
import { isImagePolicy } from '../../policy/types.ts'
import { exemptsAnything } from '../digest-effects/find.ts'

/** The exceptions of a cluster at one time. */
interface Valid {
  /** Epoch milliseconds. */
  now: number
  enabled: ReadonlySet<string> | undefined
}

/** Names the exceptions of a failed policy that would have applied without the digests, or with them. */
export function describeDigestExceptions(
  prepared: PreparedPolicy,
  view: RequestView,
  valid: Valid,
): string[] {
  const found = prepared.exceptions && getImages(prepared, view)
  if (found?.status !== 'ok') return []
  const tags = found.all.filter((image) => !isPinned(image) && isReference(image))
  // An exception's condition can also read the images that the policy does not cover.
  const others = view.extraction.status === 'error' ? [] : view.extraction.found.images
  const pinned = [...found.all, ...others.map(({ image }) => image)].filter(isPinned)
  return [
    ...describeEndedByDigest(prepared, pinned, view, valid),
    ...(isImagePolicy(prepared.policy) ? describeWantingDigest(prepared, tags, view, valid) : []),
  ]
}

function describeEndedByDigest(
  prepared: PreparedPolicy,
  pinned: readonly string[],
  view: RequestView,
  { now, enabled }: Valid,
): string[] {
  const { exceptions, policy } = prepared
  if (exceptions === undefined || pinned.length === 0) return []
  const written = withoutDigestsOf(pinned, view)
  const met = exceptions.listMetByObject(view, now, enabled)
  return exceptions
    .listMetByObject(written, now, enabled)
    .filter((each) => !met.includes(each) && exemptsAnything(prepared, each.name, written, now))
    .map(({ name, images }) => {
      // Without `images`, any digest could stand behind the tag that the condition looks for.
      const list = images || !isImagePolicy(policy) ? '' : 'list the image in its images, and '
      return `exception ${name} matches the image only without its digest: ${list}let its match condition ignore the digest, as image.split('@')[0] does`
    })
}

/** An exception by digest covers a tag only if some policy pins the tag. */
function describeWantingDigest(
  { exceptions, policy }: PreparedPolicy,
  tags: readonly string[],
  view: RequestView,
  { now, enabled }: Valid,
): string[] {
  const exemption = tags.length > 0 ? exceptions?.about(view, now, enabled) : undefined
  if (exemption?.status !== 'partial') return []
  const byDigest = policy.exceptions.filter(
    ({ name, images = [] }) =>
      exemption.exceptions.includes(name) && images.some((each) => each.includes('@')),
  )
  return tags
    .filter((tag) => !exemption.exemptsTag(tag))
    .flatMap((tag) => {
      for (const { name, images = [] } of byDigest) {
        const own = exceptions?.about(view, now, new Set([name]))
        const covered = listDigests(images)
          .map((digest) => withDigest(tag, digest))
          .find((image) => own?.status === 'partial' && own.namesImage(image))
        if (covered)
          return `exception ${name} exempts the image only by its digest: write the image as ${covered}`
      }
      return []
    })
}
