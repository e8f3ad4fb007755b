import { getImages } from '../images.ts'
import type { PreparedPolicy } from '../prepare.ts'
import { type RequestView, remember } from '../request-view.ts'

/**
 * True when a request adds an image; then all its images are evaluated as on creation. An UPDATE does
 * if any container's image changes, matched by a policy or not, or if a policy's extractor finds
 * one that it did not find in the old object.
 */
export async function bringsImages(
  policies: readonly PreparedPolicy[],
  view: RequestView,
): Promise<boolean> {
  const { update } = view
  if (update === undefined || update.added.size > 0) return true
  if (policies.some((prepared) => extracted(prepared, view)?.size)) return true
  const failing = policies.filter((prepared) => extracted(prepared, view) === undefined)
  if (failing.length === 0) return false
  // A failing extractor may hide any image, but not a new one if the fields it reads are unchanged.
  const { changesExtracted } = await import('./affected.ts')
  return failing.some((prepared) => changesExtracted(prepared, view))
}

/** True for an image that was not there before the request. */
export function isNewImage(prepared: PreparedPolicy, view: RequestView, image: string): boolean {
  const { update } = view
  if (update === undefined || update.added.has(image)) return true
  return extracted(prepared, view)?.has(image) ?? true
}

const NONE: ReadonlySet<string> = new Set()

/** The images that the policy's extractors newly find; undefined if they fail. */
function extracted(prepared: PreparedPolicy, view: RequestView): ReadonlySet<string> | undefined {
  const { extractors } = prepared
  if (extractors.length === 0) return NONE
  return remember(prepared, view, 'new images', () => {
    const found = getImages(prepared, view)
    if (found.status === 'error') return undefined
    const before = view.update && getImages(prepared, view.update.unchanged)
    const known = before?.status === 'ok' ? before.map : {}
    return new Set(
      extractors.flatMap(({ name }) => addedTo(known[name] ?? [], found.map[name] ?? [])),
    )
  })
}

/**
 * The images that keep `after` from being a subsequence of `before`. Positions in such a list have
 * no names, so a repeated or moved image is new too.
 */
export function addedTo(before: readonly string[], after: readonly string[]): string[] {
  let next = 0
  return after.filter((image) => {
    const at = before.indexOf(image, next)
    if (at >= 0) next = at + 1
    return at < 0
  })
}
