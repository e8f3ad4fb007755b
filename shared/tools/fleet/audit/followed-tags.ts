import type { Owner } from '../../../admission/owner.ts'
import { isPinned, withoutDigest } from '../../../image/pin.ts'
import { isReference, parseReference } from '../../../image/reference.ts'
import { objectsAt, stringAt } from '../../../json/fields.ts'
import { getPinScopeOf } from '../../../policy/pin-scope.ts'
import { grouped } from '../../grouped.ts'
import { mayCoverAny } from '../../webhook/verified-list/filter/overlap.ts'
import { getOwnerKey, type Owned } from './owners.ts'
import type { SharedPlan } from './plans.ts'
import type { Container } from './pod.ts'
import type { ListedPod, PodGroup } from './pod-groups.ts'
import type { AuditedCluster } from './policies.ts'
import { getTemplate, type Template } from './templates/list.ts'

interface Listed {
  pods: readonly ListedPod[]
  templates: readonly Template[]
}

/** True if only the Pods of this top owner are pinned, because of its annotation or the config. */
export function pinsOnlyPods(
  templates: readonly Template[],
  { pin }: Pick<AuditedCluster, 'pin'>,
): boolean {
  const top = templates.find(({ self, owner }) => self === owner)
  return getPinScopeOf(top?.object ?? null, pin) === 'pods'
}

/**
 * Records in each Pod's group which pinned images a replacement Pod would be created with as a
 * plain tag. That depends on the templates, which are listed after the Pods are grouped, so a group
 * may have to be split.
 */
export function markFollowedTags(
  { pods, templates, findTopOwner }: Listed & { findTopOwner: (pod: Owned) => Owner },
  cluster: AuditedCluster,
  { plan: { policies }, current }: Pick<SharedPlan, 'plan' | 'current'>,
): Listed {
  const known = [...policies.values(), ...(current?.policies.values() ?? [])]
  const mayBeOurs = (pod: ListedPod, { image }: Container) => {
    if (!pod.mayHaveAddedDigests) return false
    const mayCover = mayCoverAny([withoutDigest(image)])
    return known.some(({ policy }) => mayCover(policy))
  }
  // If an exception names the image with its digest, the operator is assumed to ask for that
  // digest.
  const named = new Set(
    [...policies.values()].flatMap(({ policy }) =>
      policy.exceptions.flatMap(({ images = [] }) => images),
    ),
  )
  const byOwner = grouped(templates, ({ namespace, owner }) => getOwnerKey(namespace, owner))
  const split = new Map<string, PodGroup>()
  const marked = new Map<ListedPod, ListedPod>()
  for (const pod of pods) {
    const { group, namespace } = pod
    const pinned = group.first.containers.filter(hasTagAndDigest)
    if (pinned.length === 0 || !pod.isReplaced) continue
    const own = byOwner.get(getOwnerKey(namespace, findTopOwner(pod))) ?? []
    const followedTags = pinned
      .filter((each) =>
        group.hasCustomController
          ? mayBeOurs(pod, each) && !named.has(each.image)
          : followsTag(each, own, cluster, mayBeOurs(pod, each)),
      )
      .map(({ image }) => image)
    if (followedTags.length === 0) continue
    const key = `${JSON.stringify(followedTags)}${group.key}`
    const part = split.get(key) ?? { ...group, key, followedTags }
    split.set(key, part)
    marked.set(pod, { ...pod, group: part })
  }
  return {
    pods: pods.map((pod) => marked.get(pod) ?? pod),
    templates: templates.map((each) => ({
      ...each,
      sample: each.sample && (marked.get(each.sample) ?? each.sample),
    })),
  }
}

function hasTagAndDigest({ image }: Container): boolean {
  return isPinned(image) && isReference(image) && parseReference(image).tag !== undefined
}

/**
 * True if a new Pod would get this image as a tag. The template decides: it may keep digests
 * although only Pods are pinned, or have none because it is older than the policy. If no template
 * has the image, the `pin` setting decides, unless admission cannot have added the digest.
 */
function followsTag(
  { list, name, image }: Container,
  templates: readonly Template[],
  cluster: AuditedCluster,
  mayBeOurs: boolean,
): boolean {
  const written = templates
    .flatMap(({ object }) => objectsAt(getTemplate(object), 'spec', list))
    .filter((each) => each.name === name)
    .map((each) => stringAt(each, 'image'))
  if (written.includes(image)) return false
  if (written.includes(withoutDigest(image))) return true
  return mayBeOurs && !written.some(isPinned) && pinsOnlyPods(templates, cluster)
}
