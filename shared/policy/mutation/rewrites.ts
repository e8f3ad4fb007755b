import type { AdmissionRequest } from '../../admission/types.ts'
import { CONTAINER_LISTS } from '../../admission/workloads.ts'
import { podSpecPath } from '../../image/extract.ts'
import { objectsAt, stringAt } from '../../json/fields.ts'
import { getImages } from '../images.ts'
import type { PreparedPolicy } from '../prepare.ts'
import { createView } from '../request-view.ts'
import { policyKey } from '../types.ts'

/** The annotation with which a MutatingPolicy may take images out of their image policies. */
export const ALLOW_UNVERIFIED = 'countersign.dev/allow-unverified-images'

/**
 * An image and its place in an object. Items of an extractor's list have no names, so `name` is
 * then the image itself.
 */
export interface PlacedImage {
  list: string
  name: string
  image: string
}

export interface Rewrite {
  from: PlacedImage
  to: PlacedImage
}

/** The images of the containers, each with its JSON pointer. */
export function listContainerImages(
  request: AdmissionRequest,
): (PlacedImage & { pointer: string })[] {
  const path = podSpecPath(request)
  return CONTAINER_LISTS.flatMap((list) =>
    (path ? objectsAt(request.object, ...path, list) : []).map((each, index) => ({
      list,
      name: stringAt(each, 'name'),
      image: stringAt(each, 'image'),
      pointer: `/${path?.join('/')}/${list}/${index}/image`,
    })),
  )
}

/** The images of the containers, and all that the extractors of these policies find. */
export function listImages(
  request: AdmissionRequest,
  extracting: readonly PreparedPolicy[],
): PlacedImage[] {
  const extracted = extracting.flatMap((prepared) => {
    const found = getImages({ ...prepared, references: [] }, createView(request))
    return prepared.extractors.flatMap(({ name }) => {
      const list = `${policyKey(prepared.policy)} ${name}`
      const images = found.status === 'ok' ? (found.map[name] ?? []) : []
      return images.map((image) => ({ list, name: image, image }))
    })
  })
  return [...listContainerImages(request), ...extracted]
}

/** Finds the image that has the same list and name in `images`. */
export function findAtPlace(
  images: readonly PlacedImage[],
  { list, name }: PlacedImage,
): string | undefined {
  return images.find((each) => each.list === list && each.name === name)?.image
}

/** Pairs the images that have changed by their names, since a mutation may insert others. */
export function listRewrites(
  before: readonly PlacedImage[],
  after: readonly PlacedImage[],
): Rewrite[] {
  const inPlace = after.flatMap((to) => {
    const image = findAtPlace(before, to)
    return image === undefined || image === to.image ? [] : { from: { ...to, image }, to }
  })
  const gone = before.filter((each) => findAtPlace(after, each) === undefined)
  const added = after.filter((each) => findAtPlace(before, each) === undefined)
  const moved = gone.flatMap((from) => {
    const isAlike = ({ list }: PlacedImage) => getGroup(list) === getGroup(from.list)
    return findSuccessors(from, gone.filter(isAlike), added.filter(isAlike))
      .filter((to) => to.image !== from.image)
      .map((to) => ({ from, to }))
  })
  return [...inPlace, ...moved]
}

/** A container can move to another list of containers, but not to an extractor's. */
function getGroup(list: string): string {
  return CONTAINER_LISTS.some((each) => each === list) ? 'containers' : list
}

/**
 * Guesses which of the added images replaced an image whose list entry is gone. Returns all added
 * images if no guess fits.
 */
function findSuccessors(
  from: PlacedImage,
  gone: readonly PlacedImage[],
  added: readonly PlacedImage[],
): readonly PlacedImage[] {
  const lastPart = ({ image }: PlacedImage) => image.split('/').at(-1)
  const guesses = [
    added.filter(({ name }) => name === from.name),
    added.filter(({ image }) => image === from.image),
    added.filter((each) => lastPart(each) === lastPart(from)),
    added.filter((_, index) => added.length === gone.length && gone[index] === from),
  ]
  return guesses.find((each) => each.length > 0) ?? added
}
