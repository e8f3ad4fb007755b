import pLimit from 'p-limit'
import { findController, type Owner } from '../../../admission/owner.ts'
import { readRewrittenImages } from '../../../admission/rewritten-images.ts'
import { fieldAt, objectAt, stringAt } from '../../../json/fields.ts'
import { isJsonEqual, type JsonObject } from '../../../json.ts'
import { compareTexts } from '../../../policy/types.ts'
import { grouped, groupsOf } from '../../grouped.ts'
import { hasPlaced, listImageItems, listImages, listPlacedImages } from '../../pod-images.ts'
import { listOwnerKeys } from '../../webhook/digest-map/format.ts'
import { toEntryName } from '../../webhook/verified-list/names.ts'
import { CONCURRENT_PODS } from '../audit/evaluate-pod.ts'
import { pinsOnlyPods } from '../audit/followed-tags.ts'
import {
  getNativeMutations,
  type Listing,
  type ListingPorts,
  toRunPorts,
} from '../audit/listing.ts'
import { getOwnerKey } from '../audit/owners.ts'
import type { ListedPod } from '../audit/pod-groups.ts'
import { getTemplate, type Template } from '../audit/templates/list.ts'
import { createPodMutator, type PodMutator } from '../audit/templates/mutations.ts'
import { createNextPod } from '../audit/templates/next-pod.ts'
import { withControllers } from '../digest-map/controllers.ts'
import type { NativeAdmission } from '../native/admission.ts'
import { mutateNatively, toOrigin } from '../native/next-pod.ts'
import { type ExpectedPod, expectPod, withNewestSidecars } from './expected-pod.ts'
import { addInjected, type ExamplePod } from './injected.ts'
import { withSentImages } from './rewritten.ts'

/** A top owner whose Pods a controller replaces. */
export interface ReplacedWorkload {
  namespace: string
  owner: Owner
  /** Its running Pods, one for each set of images. */
  running: readonly JsonObject[]
  /** All of its running Pods. */
  pods: readonly ListedPod[]
  /** The Pods that its templates would create or, if no template is known, its running Pods. */
  next: readonly ExpectedPod[]
  /** The Jobs that a CronJob has to create first. */
  jobs: readonly JsonObject[]
  /** The ReplicaSets that a Deployment without replicas has to scale up first. */
  idle: readonly JsonObject[]
  /** Admission writes no digest into its templates. */
  pinsOnlyPods: boolean
  /** A controller, such as an operator, writes its templates and would undo an edit. */
  hasOwnedTemplate: boolean
}

/**
 * The workloads of a listing, in the order of namespace, kind and name. Without `options`, no
 * MutatingPolicy runs.
 */
export async function listReplacedWorkloads(
  listing: Listing,
  options?: ListingPorts,
): Promise<ReplacedWorkload[]> {
  const { cluster, shared, contents } = listing
  const { namespaces, findTopOwner } = contents
  const native = getNativeMutations(listing)
  const ports = options && { ...toRunPorts(listing, options), native }
  const mutate = ports && createPodMutator(shared.mutations, shared, ports)
  const members = [
    ...contents.templates.map((template) => ({ ...template, template, pod: undefined })),
    ...contents.pods
      .filter(({ owned }) => owned)
      .map((pod) => ({ ...pod, owner: findTopOwner(pod), template: undefined, pod })),
  ]
  const byOwner = grouped(members, ({ namespace, owner }) => getOwnerKey(namespace, owner))
  const sorted = [...byOwner].sort(([a], [b]) => compareTexts(a, b))
  const workloads = await pLimit(CONCURRENT_PODS).map(
    sorted,
    async ([, own]): Promise<ReplacedWorkload> => {
      await options?.onProgress?.('evaluated', 0)
      const [{ namespace, owner }] = own
      const templates = own.flatMap(({ template }) => template ?? [])
      const pods = own.flatMap(({ pod }) => pod ?? [])
      const running = [...new Set(pods.flatMap(({ owned }) => (owned ? [owned] : [])))]
      const exclusion = namespaces.findExclusion(namespace, cluster)
      const isMutated = !exclusion || exclusion.isBreakGlass
      const mutator = isMutated ? mutate : undefined
      const made = await Promise.all(
        templates.map(async (each) => {
          const found = await listTemplatePods(each, { templates, running }, mutator, native)
          if (!cluster.replacements?.tags) return found
          return { ...found, pods: found.pods.flatMap((pod) => withControllers(pod, each)) }
        }),
      )
      const copy = (shown: JsonObject) => {
        const pod = expectPod(shown, owner.kind, listPlacedImages(shown), running)
        return withSentImages(
          [{ ...pod, ownerKey: listOwnerKeys(shown)[0] }],
          { shown, running },
          mutator,
        )
      }
      return {
        namespace,
        owner,
        running,
        pods,
        next:
          templates.length > 0
            ? made.flatMap(({ pods }) => pods)
            : (await Promise.all(running.map(copy))).flat(),
        jobs: made.flatMap(({ job }) => (job ? [job] : [])),
        idle: made.flatMap(({ idle }) => idle),
        pinsOnlyPods: pinsOnlyPods(templates, cluster),
        hasOwnedTemplate: templates.every(({ object }) => findController(object) !== undefined),
      }
    },
  )
  return withNewestSidecars(workloads)
}

export function formatWorkload({ namespace, owner }: ReplacedWorkload): string {
  return `${namespace}/${owner.kind}/${owner.name}`
}

interface Members {
  templates: readonly Template[]
  running: readonly JsonObject[]
}

/**
 * Returns the Pods that a template may create, both mutated and unmutated, because a MutatingPolicy
 * that fails open does not run during an outage. The cluster's MutatingAdmissionPolicies always run.
 */
async function listTemplatePods(
  template: Template,
  members: Members,
  mutate: PodMutator | undefined,
  native: NativeAdmission | undefined,
) {
  const { pod: sent, owned } = createNextPod(template.object)
  const made = { pod: sent, job: owned?.kind === 'Job' ? owned : undefined }
  const bare = mutateNatively(native, made, template.self.kind)
  const result = await mutate?.(made, template.self.kind)
  const full = result ?? bare
  const mutated = full.pod
  const example = findExamplePod(template, { sent, mutated }, members)
  const sender = owned ? String(owned.kind) : template.self.kind
  const isSame = isJsonEqual([mutated, full.job ?? null], [bare.pod, bare.job ?? null])
  const all = (isSame ? [full] : [full, bare]).flatMap(({ pod, job }) => {
    const origin = toOrigin(made, job)
    const known = {
      origin,
      sample: template.sample?.owned,
      mutated: pod === mutated ? undefined : mutated,
      isInDoubt: result?.verdict.findings.some(({ type }) => type === 'unknown') ?? false,
    }
    const plain: ExpectedPod = { ...expectPod(pod, sender, [], []), ...known }
    if (example === undefined) return { ...plain, isUnseen: !template.hasRun }
    const [merged, own] = [addInjected(pod, example), listPlacedImages(pod)]
    // A policy that is reinvoked also sees the containers that other webhooks have added.
    const isInjected = native !== undefined && !isJsonEqual(listImages(merged), listImages(pod))
    const whole = isInjected ? native.mutate(origin.pod, sender).finish(merged).object : merged
    const foreign = listPlacedImages(whole).filter((each) => !hasPlaced(own, each))
    const added = listItemNames(whole).filter((name) => !listItemNames(pod).includes(name))
    const injected = {
      ...expectPod(whole, sender, foreign, members.running),
      ...known,
      injected: added,
    }
    // An example Pod from an older template may have a container that was removed since, and that
    // only looks injected. So the Pod without the additions is expected too.
    return template.sample ? injected : [injected, plain]
  })
  const sentForms = example
    ? await withSentImages(all, { shown: example.pod, running: members.running }, mutate)
    : all
  const getKey = (pod: ExpectedPod) =>
    `${pod.mutated === undefined} ${toEntryName(template.namespace, objectAt(pod.object, 'spec'))}`
  const isIdle = owned?.kind === 'ReplicaSet' && fieldAt(template.object, 'spec', 'replicas') === 0
  return {
    job: bare.job,
    idle: isIdle ? [owned] : [],
    pods: groupsOf(sentForms, getKey).map(([first]) => first),
  }
}

function listItemNames(pod: JsonObject): string[] {
  return listImageItems(pod).map((item) => stringAt(item, 'name'))
}

/**
 * Finds a running or finished Pod of exactly this template, or else one with all of its containers.
 */
function findExamplePod(
  { sample, finished }: Template,
  { sent, mutated }: Record<'sent' | 'mutated', JsonObject>,
  { templates, running }: Members,
): ExamplePod | undefined {
  const findImage = (pod: JsonObject, name: string) =>
    listImageItems(pod).find((each) => each.name === name)?.image
  if (finished) {
    const isInjected = (name: string) =>
      finished.injected.includes(name) && !listItemNames(mutated).includes(name)
    return { pod: finished.object, isInjected, mayBeReplaced: () => false }
  }
  const pod =
    sample?.owned ??
    running.find((each) => listItemNames(sent).every((name) => listItemNames(each).includes(name)))
  if (pod === undefined) return undefined
  const others = sample ? [] : templates.map(({ object }) => getTemplate(object))
  const known = [sent, mutated, ...others].flatMap(listItemNames)
  return {
    pod,
    isInjected: (name) => !known.includes(name),
    mayBeReplaced: (name) =>
      sample !== undefined &&
      !readRewrittenImages(pod).has(name) &&
      findImage(sent, name) === findImage(mutated, name),
  }
}
