import { toEntryName } from '../../webhook/replacements/names.ts'
import { type RunningPod, readPod } from '../audit/pod.ts'

/** The Pod that has nothing but what an entry's name says, so that a verdict rests on nothing else. */
export interface EntryPod extends RunningPod {
  /** Those of its containers and volumes. */
  images: readonly string[]
}

/** Undefined for a name that no Pod has. */
export function readEntryPod(name: string): EntryPod | undefined {
  const [namespace = '', ...parts] = name.split(' ')
  const lists = parts.map((part) => part.replace(/^\d+=/, '').split(',').filter(Boolean))
  const [containers = [], initContainers = [], volumes = []] = lists
  const toContainers = (images: readonly string[], prefix: string) =>
    images.map((image, at) => ({ name: `${prefix}-${at}`, image }))
  const spec = {
    containers: toContainers(containers, 'container'),
    // An expression may fail on a list that the API server leaves out, or on a volume of another type.
    ...(initContainers.length > 0 && { initContainers: toContainers(initContainers, 'init') }),
    ...(volumes.length > 0 && {
      volumes: [
        ...volumes.map((reference, at) => ({ name: `image-${at}`, image: { reference } })),
        { name: 'other', emptyDir: {} },
      ],
    }),
  }
  if (containers.length === 0 || toEntryName(namespace, spec) !== name) return undefined
  const pod = readPod({ metadata: { name: 'replacement', namespace }, spec })
  return pod && { ...pod, images: lists.flat() }
}
