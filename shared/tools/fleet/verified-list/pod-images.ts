import { objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getRepository } from '../audit/pod-images.ts'

const LISTS = ['containers', 'initContainers', 'volumes'] as const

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

/** Returns a copy of the Pod in which `change` has replaced each container's and volume's image. */
export function mapImages(pod: JsonObject, change: (image: string) => string): JsonObject {
  return mapLists(pod, (items) =>
    items.map((item) => (getImage(item) ? withImage(item, change(getImage(item))) : item)),
  )
}

/** An existing Pod, from which the changes of other webhooks are copied to a new Pod. */
export interface ExamplePod {
  pod: JsonObject
  /** True for the name of a container or volume that another webhook has added. */
  isInjected: (name: string) => boolean
  /** True for a container whose image another webhook would replace as it did in this Pod. */
  mayBeReplaced: (name: string) => boolean
}

/**
 * Adds the injected containers and volumes at the positions that they have in the running Pod,
 * because an entry's name depends on the order of the images.
 */
export function addInjected(next: JsonObject, example: ExamplePod): JsonObject {
  return mapLists(next, (items, list) => {
    const running = objectsAt(example.pod, 'spec', list).filter(getImage)
    const merged = items.map((item) => {
      const name = stringAt(item, 'name')
      const other = running.find((each) => each.name === name)
      const isReplaced = other && example.mayBeReplaced(name) && !isSameRepository(item, other)
      return isReplaced ? withImage(item, getImage(other)) : item
    })
    let at = 0
    for (const item of running) {
      const found = merged.findIndex(({ name }) => name === item.name)
      if (found >= 0) at = found + 1
      else if (example.isInjected(stringAt(item, 'name'))) merged.splice(at++, 0, item)
    }
    return merged
  })
}

function isSameRepository(a: JsonObject, b: JsonObject): boolean {
  return getRepository(getImage(a)) === getRepository(getImage(b))
}

function withImage(item: JsonObject, image: string): JsonObject {
  const isVolume = typeof item.image === 'object'
  return { ...item, image: isVolume ? { ...objectAt(item, 'image'), reference: image } : image }
}

function mapLists(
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
