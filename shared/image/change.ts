import type { ExtractedImage } from './types.ts'

/** What an UPDATE does to the images of containers. */
export interface ImageChange {
  /** Images that the old object does not have at the same place: in that list, in a container of that name. */
  added: ReadonlySet<string>
  /** The containers with an added image. One whose image is unchanged is never listed. */
  places: readonly ExtractedImage[]
  /** Images whose digest was removed. They are also in `added`, since a tag can move. */
  unpinned: readonly UnpinnedImage[]
}

/** An image without its digest, and the pinned reference that it replaces. */
export interface UnpinnedImage extends ExtractedImage {
  before: string
}

/** Compares the images of the old and the new object, container by container. */
export function imageChange(
  before: readonly ExtractedImage[],
  after: readonly ExtractedImage[],
): ImageChange {
  const old = new Map(before.map((image) => [placeOf(image), image.image]))
  const places: ExtractedImage[] = []
  const unpinned: UnpinnedImage[] = []
  for (const image of after) {
    const previous = old.get(placeOf(image))
    if (previous === image.image) continue
    places.push(image)
    if (previous?.startsWith(`${image.image}@`)) unpinned.push({ ...image, before: previous })
  }
  return { added: new Set(places.map(({ image }) => image)), places, unpinned }
}

function placeOf({ extractor, container }: ExtractedImage): string {
  return `${extractor}/${container}`
}
