import { objectAt, objectsAt, stringAt, withMetadata } from '../json/fields.ts'
import type { JsonObject } from '../json.ts'

// A Pod with a rewritten image would not show what its operator or injector asks for, nor whether
// another webhook has replaced it. Anybody can write this record, so it decides no verdict.

/** `CONTAINER=IMAGE` for each image as it was before a MutatingPolicy changed it, separated by spaces. */
export const REWRITTEN_ANNOTATION = 'countersign.dev/rewritten-images'

/** The images of a Pod's containers, by their names. Image volumes are left out. */
export function readContainerImages(pod: JsonObject): Map<string, string> {
  const all = ['containers', 'initContainers'].flatMap((list) => objectsAt(pod, 'spec', list))
  return new Map(all.map((each) => [stringAt(each, 'name'), stringAt(each, 'image')]))
}

/** The images that MutatingPolicies have replaced in a Pod, by the names of their containers. */
export function readRewrittenImages(pod: JsonObject): Map<string, string> {
  const text = stringAt(pod, 'metadata', 'annotations', REWRITTEN_ANNOTATION)
  const entries = [...text.matchAll(/([^\s=]+)=(\S+)/g)]
  return new Map(entries.map(([, container = '', image = '']) => [container, image]))
}

/** Records the images of `sent` that `mutated` has replaced. An earlier call's record of a container stays. */
export function recordRewrittenImages(sent: JsonObject, mutated: JsonObject): JsonObject {
  const now = readContainerImages(mutated)
  const replaced = [...readContainerImages(sent)].filter(
    ([container, image]) => (now.get(container) ?? image) !== image,
  )
  if (replaced.length === 0) return mutated
  const all = new Map([...replaced, ...readRewrittenImages(sent)])
  const text = [...all].map((entry) => entry.join('=')).join(' ')
  const annotations = {
    ...objectAt(mutated, 'metadata', 'annotations'),
    [REWRITTEN_ANNOTATION]: text,
  }
  return withMetadata(mutated, { annotations })
}
