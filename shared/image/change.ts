import type { ExtractedImage } from './types.ts'

/** What an UPDATE does to the images of containers. */
export interface ImageChange {
  /** Images that the old object does not have at the same place: in that list, in a container of that name. */
  added: ReadonlySet<string>
  /** Where they stand. A container that had the same text before is not among them. */
  places: readonly ExtractedImage[]
  /** Images that lost their digest: the old object has the same text with one. They are among the added ones, since a tag moves. */
  unpinned: readonly UnpinnedImage[]
}

/** An image as it is written now, and what stood at its place. */
export interface UnpinnedImage extends ExtractedImage {
  before: string
}

/** What became of the images of an object. */
export function imageChange(
  before: readonly ExtractedImage[],
  after: readonly ExtractedImage[],
): ImageChange {
  const old = new Map(before.map((image) => [placeOf(image), image.image]))
  const places: ExtractedImage[] = []
  const unpinned: UnpinnedImage[] = []
  for (const image of after) {
    const stood = old.get(placeOf(image))
    if (stood === image.image) continue
    places.push(image)
    if (stood?.startsWith(`${image.image}@`)) unpinned.push({ ...image, before: stood })
  }
  return { added: new Set(places.map(({ image }) => image)), places, unpinned }
}

function placeOf({ extractor, container }: ExtractedImage): string {
  return `${extractor}/${container}`
}
