import type { Owner } from '../../../../admission/owner.ts'
import { pinnedDigest } from '../../../../image/pin.ts'
import { isReference } from '../../../../image/reference.ts'
import { objectsAt, stringAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { grouped, groupsOf } from '../../../grouped.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import { getOwnerKey } from '../owners.ts'
import { dropDebugContainers, readPod } from '../pod.ts'
import type { PodGroup } from '../pod-groups.ts'
import type { RunningImage } from '../report.ts'
import { getTemplate, type Template } from '../templates/list.ts'
import type { EvaluatedPod } from '../workloads.ts'

/** An image digest that a workload needs in order to start a new Pod. */
export interface NeededDigest {
  namespace: string
  /** The top owner. */
  owner: Owner
  image: string
  /** The key of a policy that covers or exempts the image, and whose login can read it. */
  policy: string | undefined
  /**
   * The template that has the digest. It is absent if the digest is known only from running Pods.
   */
  template?: { kind: string; name: string }
  /**
   * True if the Pod's operator may ask only for the tag, so that a new Pod may not need this
   * digest.
   */
  mayBeTag: boolean
  /** The names of the running Pods that use the image. */
  pods: readonly string[]
}

/** A template, and what the image policies say about its next Pod. */
export interface NextImages {
  template: Template
  /** The images of the next Pod's containers. They are absent if they are those of the template. */
  images?: readonly RunningImage[]
  verdict: PodVerdict
}

export interface Evaluated {
  pods: readonly (EvaluatedPod & { group: PodGroup })[]
  templates: readonly NextImages[]
}

/**
 * Lists the digests in templates, and in the Pods of owners without a known template. Workloads
 * that the webhooks leave out on purpose are skipped.
 */
export function listNeededDigests({ pods, templates }: Evaluated): NeededDigest[] {
  const known = new Set(templates.map(({ template }) => getKey(template)))
  const pinned = [
    ...templates.filter(isCovered).flatMap(listOfTemplate),
    ...pods.filter((pod) => isCovered(pod) && !known.has(getKey(pod))).flatMap(listOfPod),
  ].filter(({ image }) => pinnedDigest(image) !== undefined && isReference(image))
  const byOwner = grouped(pods, getKey)
  return groupsOf(pinned, (each) => `${getKey(each)} ${each.image}`).map((same) => {
    const needed = same.find(({ mayBeTag }) => !mayBeTag) ?? same[0]
    const running = (byOwner.get(getKey(needed)) ?? []).filter(({ images }) =>
      images.some(({ image }) => image === needed.image),
    )
    return { ...needed, pods: running.map(({ name }) => name).sort() }
  })
}

function getKey({ namespace, owner }: Pick<NeededDigest, 'namespace' | 'owner'>): string {
  return getOwnerKey(namespace, owner)
}

function isCovered({ verdict }: { verdict: PodVerdict }): boolean {
  return verdict.findings.every(({ type, isBreakGlass }) => type !== 'not-covered' || isBreakGlass)
}

function listOfTemplate({ template, images, verdict }: NextImages): Omit<NeededDigest, 'pods'>[] {
  const { namespace, owner, self, object } = template
  const written = getTemplate(object)
  const containers = images ?? readPod(written)?.containers ?? []
  return [...containers.map(({ image }) => image), ...listVolumeImages(written)].map((image) => ({
    namespace,
    owner,
    image,
    policy: findPolicy(verdict, image),
    template: { kind: self.kind, name: self.name },
    mayBeTag: false,
  }))
}

function listOfPod(pod: Evaluated['pods'][number]): Omit<NeededDigest, 'pods'>[] {
  const { namespace, owner, group, verdict } = pod
  const { containers, object } = dropDebugContainers(group.first)
  // Only image volumes that a policy has read are used, because the group's Pods may differ in
  // others.
  const volumes = listVolumeImages(object).filter((image) => findPolicy(verdict, image))
  return [...containers.map(({ image }) => image), ...volumes].flatMap((image) => {
    const policy = findPolicy(verdict, image)
    // Admission pins only what a policy covers or exempts.
    const isByTag = policy !== undefined && group.followedTags.includes(image)
    if (isByTag && !(group.hasCustomController && group.assumedDigests?.includes(image))) return []
    return { namespace, owner, image, policy, mayBeTag: isByTag }
  })
}

function findPolicy({ uses = [] }: PodVerdict, image: string): string | undefined {
  return uses.find(({ references }) => references.includes(image))?.policy
}

function listVolumeImages(pod: JsonObject): string[] {
  return objectsAt(pod, 'spec', 'volumes').map((each) => stringAt(each, 'image', 'reference'))
}
