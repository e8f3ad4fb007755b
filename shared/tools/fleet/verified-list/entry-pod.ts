import { apiHost, isReference, parseReference } from '../../../image/reference.ts'
import { objectAt } from '../../../json/fields.ts'
import { ANY_SYSTEM } from '../../../policy/each-config.ts'
import { onlyName } from '../../../policy/selector.ts'
import type { CompiledPolicy } from '../../../policy/types.ts'
import type { RegistryCopy } from '../../../registry/copies.ts'
import { findOriginal } from '../../../registry/original.ts'
import { formatEntryName, toEntryName } from '../../webhook/verified-list/names.ts'
import type { CountedSigner } from '../../webhook/verified-list/signers.ts'
import { type RunningPod, readPod } from '../audit/pod.ts'

/** A Pod that is built from an entry's name alone, so that its verdict depends on nothing else. */
export interface EntryPod extends RunningPod {
  /** The images of its containers and volumes. */
  images: readonly string[]
}

/** Builds the Pod of an entry. Returns undefined if no Pod could have an entry with this name. */
export function readEntryPod(name: string): EntryPod | undefined {
  const [namespace = ''] = name.split(' ')
  const lists = splitImages(name)
  const [containers = [], initContainers = [], volumes = []] = lists
  const toContainers = (images: readonly string[], prefix: string) =>
    images.map((image, at) => ({ name: `${prefix}-${at}`, image }))
  const spec = {
    containers: toContainers(containers, 'container'),
    // The spec has a real Pod's shape, because an expression may fail on an absent list, or on a
    // volume that is not an image.
    ...(initContainers.length > 0 && { initContainers: toContainers(initContainers, 'init') }),
    ...(volumes.length > 0 && {
      volumes: [
        ...volumes.map((reference, at) => ({ name: `image-${at}`, image: { reference } })),
        { name: 'other', emptyDir: {} },
      ],
    }),
  }
  if (toEntryName(namespace, spec) !== name) return undefined
  const pod = readPod({ metadata: { name: 'replacement', namespace }, spec })
  return pod && { ...pod, images: lists.flat() }
}

/** An entry also admits a Pod for Windows, so a rule about an image's config has to hold there too. */
export function onAnySystem(pod: EntryPod): EntryPod {
  const spec = { ...objectAt(pod.object, 'spec'), os: { name: ANY_SYSTEM } }
  return { ...pod, object: { ...pod.object, spec } }
}

export function listContainerImages({ containers }: EntryPod): string[] {
  return containers.map(({ image }) => image)
}

function splitImages(name: string): string[][] {
  const [, ...parts] = name.split(' ')
  return parts.map((part) => part.replace(/^\d+=/, '').split(',').filter(Boolean))
}

/** The images in an entry's name. */
export function listEntryReferences(name: string): string[] {
  return splitImages(name).flat()
}

/** Returns the entry's name with `image` replaced by `other`, or else removed. */
export function replaceImage(name: string, image: string, other?: string): string {
  const [namespace = ''] = name.split(' ')
  const replace = (each: string) => (each === image ? (other ?? []) : each)
  return formatEntryName(
    namespace,
    splitImages(name).map((images) => images.flatMap(replace)),
  )
}

const EVERY_POD = {
  resourceRules: [
    { apiGroups: [''], apiVersions: ['v1'], operations: ['CREATE'], resources: ['pods'] },
  ],
  excludeResourceRules: [],
}

/**
 * An entry admits a Pod with any name, labels and creator. So the policy is evaluated without its
 * selectors, conditions and exceptions.
 */
export function applyToEveryPod(policy: CompiledPolicy): CompiledPolicy {
  return { ...policy, matchConstraints: EVERY_POD, matchConditions: [], exceptions: [] }
}

/** A signer's policy keeps what an entry's name decides, since default deny may apply where it does not. */
export function applyByName({ policy, conditions }: CountedSigner): CompiledPolicy {
  const namespaceSelector = onlyName(policy.matchConstraints.namespaceSelector ?? {})
  const matchConstraints = { ...EVERY_POD, namespaceSelector }
  return { ...applyToEveryPod(policy), matchConstraints, matchConditions: conditions }
}

/** The registries of an entry's images. */
export function listEntryHosts(
  { name }: { name: string },
  copies: readonly RegistryCopy[] = [],
): string[] {
  const images = readEntryPod(name)?.images ?? []
  const references = images.filter(isReference).map(parseReference)
  const originals = references.flatMap((each) => findOriginal(each, copies)?.original ?? [])
  return [...references, ...originals].map(apiHost)
}
