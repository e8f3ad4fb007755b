import { objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { getImage, getRepository, mapLists, withImage } from '../../pod-images.ts'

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
