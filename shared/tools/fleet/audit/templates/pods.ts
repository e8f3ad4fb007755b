import { readContainerImages, readRewrittenImages } from '../../../../admission/rewritten-images.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { getName, objectAt, objectsAt, stringAt, withMetadata } from '../../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../../json.ts'
import { labelsIn } from '../../../../policy/selector.ts'
import { policyKey } from '../../../../policy/types.ts'
import {
  getImage,
  getRepository,
  withContainerImages,
  withoutBlankImages,
} from '../../../pod-images.ts'
import { needsPods, type ResourceNeed } from '../../needs.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import { matchesResource } from '../objects/list.ts'
import { JOBS, PODS, REPLICA_SETS, readObject, type StoredObject } from '../objects/stored.ts'
import type { SharedPlan } from '../plans.ts'
import { type Container, type RunningPod, readPod } from '../pod.ts'
import type { PodGroup } from '../pod-groups.ts'
import { toRunningImages } from '../replay.ts'
import { listNames, withInjected } from './finished.ts'
import { getTemplate, type Template } from './list.ts'
import type { PodMutator } from './mutations.ts'
import { createNextPod } from './next-pod.ts'

/** The objects that have to be admitted before a template's Pod runs. */
export interface NextPod {
  /** For the image policies. */
  group: PodGroup
  /** This template's own Pod, under the proposed MutatingPolicies and under those in force. */
  objects: { pod: JsonObject; current: JsonObject }
  labels: ReturnType<typeof labelsIn>
  /** The findings of the MutatingPolicies that changed the Pod. */
  mutated: PodVerdict | undefined
  /** The Pod as the ValidatingPolicies evaluate it. */
  stored: StoredObject | undefined
  /** The ReplicaSet or Job that the workload's controller has to create first. */
  owned: StoredObject | undefined
}

/** Lists the keys of the policies that apply to the Pods and Jobs that templates would create. */
export function listTemplatePolicies({ plan, objects, mutations }: SharedPlan): string[] {
  const needs = objects.plan.needs.filter((need) => needsPods(need) || needsJobs(need))
  const keys = [...plan.routes, ...mutations.plan.routes].flatMap(
    ({ granted = [], policies = [], namespace }) => [
      ...granted,
      ...policies.map((name) => policyKey({ name, ...(namespace && { namespace }) })),
    ],
  )
  return [...new Set([...keys, ...needs.map(({ policy }) => policyKey(policy))])].sort()
}

export function needsJobs(need: ResourceNeed): boolean {
  return need.policy.autogen === undefined && matchesResource(need, JOBS)
}

/**
 * Returns the function that gives a template's Pod. Pods that policies cannot tell apart share a
 * group.
 */
export function createPodMaker({ getKey, objects }: SharedPlan) {
  const { needs } = objects.plan
  const hasPodPolicy = needs.some(needsPods)
  const toGroup = createGrouper(getKey)
  return async (
    template: Template,
    mutate: PodMutator | undefined,
    hasPinnedTemplate = false,
  ): Promise<NextPod> => {
    const { object, finished, self } = template
    const { pod: sent, owned } = createNextPod(object)
    const made = { pod: sent, job: owned?.kind === 'Job' ? owned : undefined }
    const mutated = await mutate?.(made, self.kind)
    const [{ pod, job }, { pod: now, job: jobNow }] = [mutated ?? made, mutated?.current ?? made]
    const other = now === pod || isJsonEqual(now, pod) ? undefined : now
    const shown = listShownImages(template)?.filter(({ name }) =>
      [pod, now].every(
        (each) => readContainerImages(each).get(name) === readContainerImages(sent).get(name),
      ),
    )
    // Containers that the project's own MutatingPolicies add are not copied from the finished Pod,
    // because the proposed policies may no longer add them.
    const inject = (each: JsonObject) =>
      finished ? withInjected(each, finished, [pod, now].flatMap(listNames)) : each
    const first = readNewPod(inject(pod), shown)
    const current = other && readNewPod(inject(other), shown)
    return {
      group: toGroup(first, current, hasPinnedTemplate),
      objects: { pod: first.object, current: (current ?? first).object },
      labels: labelsIn(pod),
      mutated: mutated?.verdict,
      stored: hasPodPolicy ? await chooseValidated(template, { pod, other }, mutate) : undefined,
      owned: owned && {
        ...readOwned(job ?? owned),
        ...(jobNow && !isJsonEqual(jobNow, job ?? null) && { current: readOwned(jobNow) }),
      },
    }
  }
}

/** Returns the function that gives one group to the new Pods that policies cannot tell apart. */
export function createGrouper(getKey: SharedPlan['getKey']) {
  const groups = new Map<string, PodGroup>()
  return (
    first: RunningPod,
    current: RunningPod | undefined,
    hasPinnedTemplate = false,
  ): PodGroup => {
    const key = `template${hasPinnedTemplate}${getKey(first)}${current ? getKey(current) : ''}`
    const images = toRunningImages(first.containers)
    const group = groups.get(key) ?? {
      key,
      first,
      current,
      images,
      followedTags: [],
      hasPinnedTemplate,
    }
    groups.set(key, group)
    return group
  }
}

type ShownImage = Pick<Container, 'name' | 'image'>

/**
 * The images that the template's containers have in a running Pod, or else had in a finished one.
 * Those from a MutatingPolicy are left out, since it may be gone.
 */
function listShownImages({
  object,
  sample,
  replaced,
}: Template): readonly ShownImage[] | undefined {
  const rewritten = sample?.rewritten ?? []
  if (sample || !replaced?.length)
    return sample?.group.first.containers.filter(({ name }) => !rewritten.includes(name))
  const own = readContainerImages(getTemplate(object))
  return replaced.flatMap(({ container: name, written, image }) =>
    own.get(name) === written ? { name, image } : [],
  )
}

/**
 * Reads a new ReplicaSet or Job without its controller. An audit ignores autogen results for stored
 * objects that have a controller, but they count for an object that has yet to be admitted.
 */
function readOwned(owned: JsonObject): StoredObject {
  return { ...readObject(owned, owned.kind === 'Job' ? JOBS : REPLICA_SETS), controller: undefined }
}

export function readNewPod(pod: JsonObject, shown?: readonly ShownImage[]): RunningPod {
  const read = readPod(withoutBlankImages(shown ? withReplacedImages(pod, shown) : pod))
  if (read === undefined) throw new TypeError('a new Pod cannot have finished')
  return { ...read, isTemplate: true }
}

/**
 * Chooses the Pod that ValidatingPolicies evaluate. A running Pod cannot represent the next one if
 * that one would be mutated differently.
 */
async function chooseValidated(
  { sample, self }: Template,
  { pod, other }: { pod: JsonObject; other: JsonObject | undefined },
  mutate: PodMutator | undefined,
): Promise<StoredObject> {
  if (other) return { ...readObject(pod, PODS), current: readObject(other, PODS) }
  const renewed = renew(sample, pod)
  const isOlder =
    renewed !== pod &&
    (!isRewrittenAlike(renewed, pod) ||
      (mutate && (await mutate({ pod: renewed }, self.kind)).pod !== renewed))
  return readObject(isOlder ? pod : renewed, PODS)
}

/** True if the next Pod's containers get the images that MutatingPolicies have given the running Pod. */
function isRewrittenAlike(running: JsonObject, next: JsonObject): boolean {
  const [had, gets] = [readContainerImages(running), readContainerImages(next)]
  return [...readRewrittenImages(running).keys()].every(
    (name) =>
      !gets.has(name) || withoutDigest(gets.get(name) ?? '') === withoutDigest(had.get(name) ?? ''),
  )
}

/**
 * Builds the next Pod from a running Pod, which has what other webhooks add. The next Pod has no
 * node and no status yet, and gets a new name unless it belongs to a StatefulSet.
 */
function renew(sample: Template['sample'], made: JsonObject): JsonObject {
  const running = sample?.stored?.request.object
  if (!running) return made
  const { nodeName: _, ephemeralContainers: __, ...spec } = objectAt(running, 'spec')
  const nodeName = stringAt(made, 'spec', 'nodeName')
  const name = getName(sample.owner.kind === 'StatefulSet' ? running : made)
  const renewed = { ...running, spec: { ...spec, ...(nodeName && { nodeName }) } }
  return withMetadata({ ...renewed, status: objectAt(made, 'status') }, { name })
}

/** True if the audit of a running Pod has already asked whether this template's images would pass. */
export function isShownBySample({ object, sample }: Template): boolean {
  if (sample === undefined) return false
  const spec = objectAt(getTemplate(object), 'spec')
  const { containers, object: running } = sample.group.first
  const mounted = objectsAt(running, 'spec', 'volumes').map(getImage)
  if (
    objectsAt(spec, 'volumes')
      .map(getImage)
      .some((each) => each && !mounted.includes(each))
  )
    return false
  return [...objectsAt(spec, 'containers'), ...objectsAt(spec, 'initContainers')].every((own) =>
    containers.some(({ name, image }) => name === own.name && image === own.image),
  )
}

/** Another webhook may point an image to a mirror, or fill in a placeholder such as Istio's `auto`. */
function withReplacedImages(pod: JsonObject, shown: readonly ShownImage[]): JsonObject {
  return withContainerImages(pod, (own, container) => {
    const { image = own } = shown.find(({ name }) => name === container) ?? {}
    return getRepository(image) === getRepository(own) ? own : image
  })
}
