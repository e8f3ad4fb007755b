import { readRewrittenImages } from '../admission/rewritten-images.ts'
import { isReference, parseReference } from '../image/reference.ts'
import { objectAt, objectsAt, stringAt } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'

/** A new Pod has no ephemeral containers. */
const CONTAINERS = ['containers', 'initContainers']
const LISTS = [...CONTAINERS, 'volumes']

export function getImage(item: JsonObject): string {
  return stringAt(item, 'image') || stringAt(item, 'image', 'reference')
}

/** The containers and image volumes of a Pod. */
export function listImageItems(pod: JsonObject): JsonObject[] {
  return LISTS.flatMap((list) => objectsAt(pod, 'spec', list)).filter(getImage)
}

export function listImages(pod: JsonObject): string[] {
  return listImageItems(pod).map(getImage)
}

/** An image in one container or volume. Two may have the same image, from different senders. */
export interface PlacedImage {
  place: string
  image: string
}

/** A volume may have the name of a container. */
function getPlace(item: JsonObject): string {
  return `${typeof item.image === 'object' ? 'volume' : 'container'} ${stringAt(item, 'name')}`
}

export function toPlaced(item: JsonObject): PlacedImage {
  return { place: getPlace(item), image: getImage(item) }
}

export function listPlacedImages(pod: JsonObject): PlacedImage[] {
  return listImageItems(pod).map(toPlaced)
}

export function hasPlaced(all: readonly PlacedImage[], { place, image }: PlacedImage): boolean {
  return all.some((each) => each.place === place && each.image === image)
}

/** Returns a copy of the Pod in which `change` has replaced these images, only in their places. */
export function mapPlaced(
  pod: JsonObject,
  some: readonly PlacedImage[],
  change: (image: string) => string,
): JsonObject {
  return mapImages(pod, (image, place) =>
    hasPlaced(some, { place, image }) ? change(image) : image,
  )
}

/** Returns a copy of the Pod in which `change` has replaced each container's and volume's image. */
export function mapImages(
  pod: JsonObject,
  change: (image: string, place: string) => string,
): JsonObject {
  return mapLists(pod, (items) =>
    items.map((item) =>
      getImage(item) ? withImage(item, change(getImage(item), getPlace(item))) : item,
    ),
  )
}

export function withImage(item: JsonObject, image: string): JsonObject {
  const isVolume = typeof item.image === 'object'
  return { ...item, image: isVolume ? { ...objectAt(item, 'image'), reference: image } : image }
}

/** Returns a copy of the Pod in which `change` has replaced each list of containers or volumes. */
export function mapLists(
  pod: JsonObject,
  change: (items: readonly JsonObject[], list: string) => JsonObject[],
): JsonObject {
  const spec = { ...objectAt(pod, 'spec') }
  for (const list of LISTS) {
    const items = change(objectsAt(spec, list), list)
    if (items.length > 0) spec[list] = items
  }
  return { ...pod, spec }
}

/** Returns the Pod with the image that `choose` gives for each container and init container. */
export function withContainerImages(
  pod: JsonObject,
  choose: (image: string, container: string) => string,
): JsonObject {
  const replace = (container: JsonObject) => {
    const own = stringAt(container, 'image')
    const image = choose(own, stringAt(container, 'name'))
    return image === own ? container : { ...container, image }
  }
  const spec = { ...objectAt(pod, 'spec') }
  for (const list of CONTAINERS.filter((each) => spec[each]))
    spec[list] = objectsAt(spec, list).map(replace)
  return { ...pod, spec }
}

/** Returns the Pod with the images that it had before the MutatingPolicies, in these containers or in all. */
export function undoRewrites(
  pod: JsonObject,
  containers?: readonly string[],
  shown = pod,
): JsonObject {
  const sent = [...readRewrittenImages(shown)].filter(
    ([name]) => containers?.includes(name) ?? true,
  )
  const byName = new Map(sent)
  return byName.size === 0
    ? pod
    : withContainerImages(pod, (image, name) => byName.get(name) ?? image)
}

/** Drops the containers of a template whose blank image is filled in later, as by OpenShift's triggers. */
export function withoutBlankImages(pod: JsonObject): JsonObject {
  const isBlank = (container: JsonObject) => /^\s+$/.test(stringAt(container, 'image'))
  const spec = { ...objectAt(pod, 'spec') }
  for (const list of CONTAINERS) {
    const containers = objectsAt(spec, list)
    if (containers.some(isBlank)) spec[list] = containers.filter((each) => !isBlank(each))
  }
  return { ...pod, spec }
}

export function getRepository(image: string): string {
  if (!isReference(image)) return image
  const { registry, repository } = parseReference(image)
  return `${registry}/${repository}`
}
