import type { AdmissionRequest } from '../../admission/types.ts'
import { CONTAINER_LISTS, podSpecPath } from '../../image/extract.ts'
import { objectsAt, stringAt } from '../../json/fields.ts'
import { getImages } from '../images.ts'
import type { PreparedPolicy } from '../prepare.ts'
import { createView } from '../request-view.ts'
import { policyKey } from '../types.ts'

/** The annotation with which a MutatingPolicy may take images out of their image policies. */
export const ALLOW_UNVERIFIED = 'countersign.dev/allow-unverified-images'

/** An image of an object. The items of an extractor's list have no names, so the image is their name. */
export interface PlacedImage {
  list: string
  name: string
  image: string
}

export interface Rewrite {
  from: PlacedImage
  to: PlacedImage
}

/** The images of the containers, and all that the extractors of these policies find. */
export function listImages(
  request: AdmissionRequest,
  extracting: readonly PreparedPolicy[],
): PlacedImage[] {
  const path = podSpecPath(request)
  const containers = CONTAINER_LISTS.flatMap((list) =>
    (path ? objectsAt(request.object, ...path, list) : []).map((each) => ({
      list,
      name: stringAt(each, 'name'),
      image: stringAt(each, 'image'),
    })),
  )
  const extracted = extracting.flatMap((prepared) => {
    const found = getImages({ ...prepared, references: [] }, createView(request))
    return prepared.extractors.flatMap(({ name }) => {
      const list = `${policyKey(prepared.policy)} ${name}`
      const images = found.status === 'ok' ? (found.map[name] ?? []) : []
      return images.map((image) => ({ list, name: image, image }))
    })
  })
  return [...containers, ...extracted]
}

/** The image that stands in the same list under the same name. */
export function findAtPlace(
  images: readonly PlacedImage[],
  { list, name }: PlacedImage,
): string | undefined {
  return images.find((each) => each.list === list && each.name === name)?.image
}

/**
 * Pairs the images that have changed by their names, since a mutation may insert others. If a list
 * has lost as many names as it has gained, those are paired in their order.
 */
export function listRewrites(
  before: readonly PlacedImage[],
  after: readonly PlacedImage[],
): Rewrite[] {
  const gone = before.filter((each) => findAtPlace(after, each) === undefined)
  const added = after.filter((each) => findAtPlace(before, each) === undefined)
  return after.flatMap((to) => {
    const image = findAtPlace(before, to)
    if (image !== undefined) return image === to.image ? [] : { from: { ...to, image }, to }
    const inList = (each: PlacedImage) => each.list === to.list
    const [lost, gained] = [gone.filter(inList), added.filter(inList)]
    const from = lost.length === gained.length ? lost[gained.indexOf(to)] : undefined
    return from === undefined || from.image === to.image ? [] : { from, to }
  })
}
