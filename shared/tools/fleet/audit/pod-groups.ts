import { findController, hasCustomController, type Owner } from '../../../admission/owner.ts'
import { readRewrittenImages } from '../../../admission/rewritten-images.ts'
import { fieldAt, objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { labelsIn, matchesLabels } from '../../../policy/selector.ts'
import { listOwnerKeys, REVISION_LABEL } from '../../webhook/digest-map/format.ts'
import { toEntryName } from '../../webhook/verified-list/names.ts'
import { needsPods } from '../needs.ts'
import {
  type AddedDigests,
  listMappedImages,
  listMaybeAdded,
  readAddedDigests,
} from './added-digests.ts'
import { createBlockFinder } from './blocked-pods.ts'
import { isPodManifest } from './manifests.ts'
import { PODS, readObject, type StoredObject } from './objects/stored.ts'
import { getOwnerKey, type Owned, readOwned } from './owners.ts'
import type { SharedPlan } from './plans.ts'
import { type RunningPod, readPod } from './pod.ts'
import type { AuditedCluster } from './policies.ts'
import { toRunningImages } from './replay.ts'
import type { PodFinding, RunningImage } from './report.ts'
import type { ObjectSource } from './resources.ts'
import type { Replacement } from './restart.ts'

/** Pods that the policies cannot tell apart. Only the first Pod is kept in memory. */
export interface PodGroup extends Replacement {
  key: string
  first: RunningPod
  /** In a what-if, the Pod after the current MutatingPolicies, if that differs from `first`. */
  current?: RunningPod | undefined
  images: readonly RunningImage[]
}

export interface ListedPod extends Owned {
  name: string
  /** The creation time in RFC 3339, which sorts correctly as text. */
  created: string
  group: PodGroup
  isSelected: boolean
  /** Present if it runs a blocked digest. */
  blocked?: readonly PodFinding[] | undefined
  /** Which version of a StatefulSet's or DaemonSet's template it was made from. */
  revision: string
  /** Its labels, annotations or spec were changed after its creation. */
  isEdited: boolean
  /** The images whose digests came from the digest map. */
  mappedImages: readonly string[]
  /** A controller would create another Pod in its place. */
  isReplaced: boolean
  added: AddedDigests
  /** The containers whose images a MutatingPolicy has changed. */
  rewritten: readonly string[]
  /** The stored Pod. It is kept only if a ValidatingPolicy matches Pods. */
  stored: StoredObject | undefined
  /**
   * The Pod, if `needsNextPods` is set and a controller would replace the Pod. Pods with
   * the same controller, revision and images share one object.
   */
  owned: JsonObject | undefined
  /**
   * The Pod, if there are or were MutatingPolicies and a controller would replace it, or it is a manifest.
   * Pods of one controller that no policy can tell apart share one object.
   */
  mutable: RunningPod | undefined
}

export interface ListedCluster extends AuditedCluster {
  /** Its verified list or its own admission policies need the Pods that controllers would create. */
  needsNextPods: boolean
}

export async function listPods(
  { webhooks, needsNextPods }: ListedCluster,
  source: ObjectSource,
  { getKey, getMutationKey, objects, plan, current }: SharedPlan,
  onFinished: (stored: JsonObject) => void,
): Promise<ListedPod[]> {
  const isNeeded = objects.plan.needs.some(needsPods)
  const findBlocked = createBlockFinder({ plan, current })
  const groups = new Map<string, PodGroup>()
  const keepOwned = needsNextPods ? createOwnedKeeper() : undefined
  const mutable = new Map<string, RunningPod>()
  const keepMutable = (pod: RunningPod, groupKey: string) => {
    const controller = findReplacer(pod.object)
    const rewritten = [...readRewrittenImages(pod.object)]
    if (!(getMutationKey || rewritten.length > 0) || !controller)
      return getMutationKey && pod.isTemplate ? pod : undefined
    const labels = labelsIn(pod.object)
    const key = JSON.stringify([
      getOwnerKey(pod.namespace, controller),
      groupKey,
      getMutationKey?.(pod),
      rewritten,
      listMaybeAdded(pod.object),
      // The ValidatingPolicies are in neither key, and operators tell their Pods' roles by labels.
      isNeeded && hasCustomController(pod.object) && labels,
    ])
    if (!mutable.has(key)) mutable.set(key, pod)
    return mutable.get(key)
  }
  const listed = await source.list('Pod', (stored): ListedPod | undefined => {
    const read = readPod(stored)
    if (read === undefined) {
      onFinished(stored)
      return undefined
    }
    // No node has pulled the tags of a manifest, so it is evaluated as a new Pod.
    const isTemplate =
      source.isDump && isPodManifest(stored) && read.containers.some(({ digest }) => !digest)
    const pod = isTemplate ? { ...read, isTemplate } : read
    const isCustom = hasCustomController(pod.object)
    const key = `${isTemplate ? 'manifest' : ''}${isCustom}${getKey(pod)}`
    const group = groups.get(key) ?? {
      key,
      first: pod,
      images: toRunningImages(pod.containers),
      followedTags: [],
      hasCustomController: isCustom,
    }
    groups.set(key, group)
    const isSelected = matchesLabels(webhooks?.objectSelector ?? {}, labelsIn(stored))
    return {
      name: pod.name,
      created: stringAt(stored, 'metadata', 'creationTimestamp'),
      group,
      isSelected,
      blocked: findBlocked(pod, stored),
      revision: readRevision(stored),
      mappedImages: listMappedImages(stored),
      isEdited: isEdited(stored),
      isReplaced: findReplacer(stored) !== undefined,
      added: readAddedDigests(pod.object),
      rewritten: [...readRewrittenImages(stored).keys()],
      ...readOwned(stored, pod.namespace),
      stored: isNeeded ? readObject(stored, PODS) : undefined,
      owned: keepOwned?.(pod),
      mutable: keepMutable(pod, key),
    }
  })
  return listed.filter((pod) => pod !== undefined)
}

/**
 * Finds the controller that would replace the Pod. A Node does not count, because the kubelet runs
 * a static Pod even if its mirror Pod is denied.
 */
function findReplacer(pod: JsonObject): Owner | undefined {
  const controller = findController(pod)
  return controller?.kind === 'Node' ? undefined : controller
}

function createOwnedKeeper(): (pod: RunningPod) => JsonObject | undefined {
  const kept = new Map<string, JsonObject>()
  return ({ namespace, object }) => {
    const controller = findReplacer(object)
    if (controller === undefined) return undefined
    const key = JSON.stringify([
      getOwnerKey(namespace, controller),
      toEntryName(namespace, objectAt(object, 'spec')),
      listMaybeAdded(object),
      listOwnerKeys(object),
    ])
    if (!kept.has(key)) kept.set(key, object)
    return kept.get(key)
  }
}

function readRevision(pod: JsonObject): string {
  const labels = objectAt(pod, 'metadata', 'labels')
  return stringAt(labels, 'pod-template-generation') || stringAt(labels, REVISION_LABEL)
}

/**
 * True if the Pod was edited after its creation. An edit by another client adds a field manager,
 * but a webhook's changes at creation do not.
 */
function isEdited(pod: JsonObject): boolean {
  const writers = objectsAt(pod, 'metadata', 'managedFields').filter(
    ({ subresource, fieldsV1 }) =>
      subresource === undefined &&
      (fieldAt(fieldsV1, 'f:spec') ??
        fieldAt(fieldsV1, 'f:metadata', 'f:labels') ??
        fieldAt(fieldsV1, 'f:metadata', 'f:annotations')) !== undefined,
  )
  return writers.length > 1
}
