import { isReference, parseReference } from '../../../image/reference.ts'
import { objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'

/** A new Pod has no ephemeral containers. */
const LISTS = ['containers', 'initContainers']

/** The images of a Pod, by the names of their containers. */
export function readImages(pod: JsonObject): Map<string, string> {
  const all = LISTS.flatMap((list) => objectsAt(pod, 'spec', list))
  return new Map(all.map((each) => [stringAt(each, 'name'), stringAt(each, 'image')]))
}

export function listImages(pod: JsonObject): string[] {
  return [...readImages(pod).values()]
}

/** Returns the Pod with the image that `choose` gives for each container and init container. */
export function withImages(
  pod: JsonObject,
  choose: (image: string, container: string) => string,
): JsonObject {
  const replace = (container: JsonObject) => {
    const own = stringAt(container, 'image')
    const image = choose(own, stringAt(container, 'name'))
    return image === own ? container : { ...container, image }
  }
  const spec = { ...objectAt(pod, 'spec') }
  for (const list of LISTS.filter((each) => spec[each]))
    spec[list] = objectsAt(spec, list).map(replace)
  return { ...pod, spec }
}

export function getRepository(image: string): string {
  if (!isReference(image)) return image
  const { registry, repository } = parseReference(image)
  return `${registry}/${repository}`
}
