import type { Owner } from '../../../admission/owner.ts'
import { isPinned, withoutDigest } from '../../../image/pin.ts'
import { objectsAt, stringAt } from '../../../json/fields.ts'
import { getPinScopeOf } from '../../../policy/pin-scope.ts'
import { grouped } from '../../grouped.ts'
import { mayCoverAny } from '../../webhook/verified-list/filter/overlap.ts'
import { hasTagAndDigest } from './added-digests.ts'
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
 * Records in each Pod's group which of its pinned images were sent as plain tags. That depends on
 * the templates, which are listed after the Pods are grouped, so a group may have to be split.
 */
export function markFollowedTags(
  { pods, templates, findTopOwner }: Listed & { findTopOwner: (pod: Owned) => Owner },
  cluster: AuditedCluster,
  { plan: { policies }, current }: Pick<SharedPlan, 'plan' | 'current'>,
): Listed {
  const known = [...policies.values(), ...(current?.policies.values() ?? [])]
  const isCovered = (image: string) => {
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
    const { recorded, unknown } = pod.added
    const pinned = group.first.containers.filter(({ image }) => isPinned(image))
    if (pinned.length + recorded.length === 0) continue
    const owned = pod.isReplaced && !group.hasCustomController
    const own = (owned && byOwner.get(getOwnerKey(namespace, findTopOwner(pod)))) || []
    const found: Record<'added' | 'assumed' | 'written', string[]> = {
      added: [...recorded],
      assumed: [],
      written: [],
    }
    for (const each of pinned) {
      const { image } = each
      const inTemplates = listWritten(each, own)
      const mayBeOurs = () =>
        unknown.includes(image) &&
        hasTagAndDigest(image) &&
        isCovered(image) &&
        (owned ? !inTemplates.some(isPinned) && pinsOnlyPods(own, cluster) : !named.has(image))
      // A template may keep digests although only Pods are pinned, or have none because it is older
      // than the policy.
      if (inTemplates.includes(image)) found.written.push(image)
      else if (inTemplates.includes(withoutDigest(image))) found.added.push(image)
      else if (mayBeOurs()) found.assumed.push(image)
    }
    const addedDigests = [...new Set([...found.added, ...found.assumed])].filter(
      (image) => !found.written.includes(image),
    )
    if (addedDigests.length === 0) continue
    const followedTags = pod.isReplaced ? addedDigests : []
    const digests = { followedTags, addedDigests, assumedDigests: found.assumed }
    const key = `${JSON.stringify(digests)}${group.key}`
    const part = split.get(key) ?? { ...group, key, ...digests }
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

/** The images that the templates have in this container. */
function listWritten({ list, name }: Container, templates: readonly Template[]): string[] {
  return templates
    .flatMap(({ object }) => objectsAt(getTemplate(object), 'spec', list))
    .filter((each) => each.name === name)
    .map((each) => stringAt(each, 'image'))
}
