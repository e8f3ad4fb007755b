import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { type Changes, findCluster, listPolicies } from '#shared/deployment/changes.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { withoutDigest } from '#shared/image/pin.ts'
import type { JsonObject } from '#shared/json.ts'
import { STAND_IN_DIGEST, withoutStandIns } from '#shared/policy/digest-reads.ts'
import { policyId } from '#shared/policy/types.ts'
import { selectAdded } from '#shared/tools/fleet/audit/added-digests.ts'
import type { NewPod } from '#shared/tools/fleet/audit/new-pods.ts'
import { listImages, mapImages } from '#shared/tools/pod-images.ts'
import { askAboutPod, askWithRetry, type PodReply } from './ask-pod.ts'
import type { Outcome } from './denials.ts'
import type { Denial, PodToCompare } from './pods-to-compare.ts'
import { getAdmission, type Serving } from './serving.ts'

/** Asks the serving version whether a denial is new, and keeps its replies for the rest of the check. */
export class ServingVerdicts {
  readonly #serving: Serving | undefined
  /** The IDs of the policies in the new files. */
  readonly #policyIds: ReadonlySet<string>
  readonly #replies = new Map<JsonObject, Promise<PodReply>>()

  constructor(serving: Serving | undefined, { policies }: Deployment) {
    this.#serving = serving
    this.#policyIds = new Set(policies.map(policyId))
  }

  /** Returns what the serving version does with a Pod that the new version denies. */
  async ask(
    { read, changes, pod, isSent }: PodToCompare,
    denial: Denial,
    canAsk: boolean,
  ): Promise<Outcome['state'] | 'denied'> {
    const serving = this.#serving
    const { cluster } = read.subject
    if (serving === undefined || getAdmission(serving, read) === 'ignored') return 'admitted'
    const reviewed = findCluster(serving.description, cluster.name)?.imageReview
    if (!isSent && !reviewed?.includes(denial.policy)) return 'unsent'
    if (serving.obstacles.has(cluster.name) || serving.isTooOld) return 'unasked'
    const { objects, isExact } = listCandidates(pod, denial, changes, serving, cluster.name)
    const denying: CheckResult[] = []
    for (const object of objects) {
      if (!canAsk && !this.#replies.has(object)) return 'unasked'
      const asking =
        this.#replies.get(object) ??
        askWithRetry(() => askAboutPod(serving.version, cluster, withForm(pod, object)))
      this.#replies.set(object, asking)
      const reply = await asking
      if (reply.failure !== undefined) return 'unasked'
      // An image policy denies a digest that was made up, which says nothing about the real one.
      const isMadeUp = listImages(object).some((image) => image.endsWith(STAND_IN_DIGEST))
      const excuses = reply.denying.filter(({ name }) =>
        isMadeUp ? name === denial.policy : this.#excuses(name, denial),
      )
      if (excuses.length === 0) return 'admitted'
      denying.push(...excuses)
    }
    if (!isExact) return 'unasked'
    if (denying.some(({ state, cause }) => state === 'rejected' || cause === 'image-not-found'))
      return 'denied'
    // The serving version fails only with an error, which may be temporary. If a changed policy
    // rejects the Pod, that denial would outlast the error, so it is not excused as an old failure.
    return denial.isRejection && changes.policies.has(denial.policy) ? 'unasked' : 'failing'
  }

  /**
   * Whether the serving version's denial by `policy` proves that the Pod is denied today. A checked
   * Pod is created by another user than a real one, and may lack what other webhooks add. So a
   * denial by another ValidatingPolicy may be false. It counts only if the new files lack that
   * policy, which may have been renamed.
   */
  #excuses(policy: string, denial: Denial): boolean {
    return policy === denial.policy || !policy.startsWith('vpol:') || !this.#policyIds.has(policy)
  }
}

/**
 * Lists the forms that this Pod may have after the serving version's mutations. `isExact` is false
 * if the real form may be missing from the list.
 */
function listCandidates(
  pod: NewPod,
  denial: Denial,
  changes: Changes,
  { description }: Serving,
  cluster: string,
) {
  const { written, running } = pod.alternatives
  const old = findCluster(description, cluster)
  const pinned = listPinnedForms(pod, denial)
  if (!changes.hasOtherMutations) {
    // A running Pod has what other webhooks add, which a ValidatingPolicy can see.
    const getTags = (object: JsonObject) => listImages(object).map(withoutDigest).join()
    const isAlike =
      running && denial.policy.startsWith('vpol:') && getTags(running) === getTags(pod.object)
    if (!isAlike) return { objects: pinned, isExact: true }
    const withImagesOf = (form: JsonObject) => {
      const images = new Map(listImages(form).map((image) => [withoutDigest(image), image]))
      return mapImages(running, (image) => images.get(withoutDigest(image)) ?? image)
    }
    return {
      objects: [...(pod.inForce ? pinned.map(withImagesOf) : [running]), ...pinned],
      isExact: true,
    }
  }
  const mutates =
    description && old && listPolicies(description, old).some(({ effect }) => effect === 'mutate')
  const objects = [...new Set([running, ...pinned, written].filter((each) => each !== undefined))]
  return { objects, isExact: !pod.isTemplate || running !== undefined || !mutates }
}

/** Lists this Pod with the digests that the serving version may add. A check adds none across webhooks. */
function listPinnedForms({ object, inForce }: NewPod, { policy }: Denial): readonly JsonObject[] {
  if (inForce === undefined) return [object]
  return policy.startsWith('vpol:')
    ? inForce
    : inForce.map((each) => mapImages(each, withoutStandIns))
}

/** A digest on a tag that the Pod's creator sends is one that the serving version would have added. */
function withForm(pod: NewPod, object: JsonObject): NewPod {
  const added = selectAdded(listImages(object), listImages(pod.object), pod.addedDigests ?? [])
  return { ...pod, object, addedDigests: added }
}
