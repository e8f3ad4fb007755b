import type { InstanceState } from '../../../../engine/instance.ts'
import type { Engine, PolicyMatch } from '../../../../engine/types.ts'
import { createValidate } from '../../../../engine/validate.ts'
import { isPinned, withoutDigest } from '../../../../image/pin.ts'
import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { mayTestText } from '../../../../policy/analysis/extractors.ts'
import { denies } from '../../../../policy/decide.ts'
import { createView } from '../../../../policy/request-view.ts'
import { isOnTrial } from '../../../../policy/trial.ts'
import { mayReadImageNames } from '../../../name-rules.ts'
import { hasPlaced, listPlacedImages, mapPlaced } from '../../../pod-images.ts'
import { type RunningPod, toCreateRequest } from '../pod.ts'
import type { AuditPlan } from '../policies.ts'
import { listAdmitting, type Pinner } from './pinner.ts'

// Validate can stand in for mutate: it matches the policies on a Pod's tags, and evaluates them with
// the tags' digests. That is faster, and gives admission's verdict unless it matters who pins what.

/** True if an image policy's extractors or match conditions, or those of its exceptions, may test an image's name. */
export function matchesByImageName(plan: AuditPlan): boolean {
  const policies = listAdmitting(plan)
  return (
    policies
      .flatMap(({ images }) => images)
      .some(({ expression }) => mayTestText(expression.ast)) ||
    policies
      .flatMap((policy) => [policy, ...policy.exceptions])
      .flatMap(({ matchConditions }) => matchConditions)
      .some(({ expression }) => mayReadImageNames(expression.source))
  )
}

/** False if validate can stand in for mutate. */
export function dependsOnPins(plan: AuditPlan): boolean {
  const policies = listAdmitting(plan)
  const mayMatchDigest = policies
    .flatMap(({ matchImageReferences }) => matchImageReferences)
    .some((each) => !('glob' in each) || /@|sha256/.test(each.glob))
  const mayMissDigest =
    policies.some((each) => each.mutateDigest && isOnTrial(each)) &&
    policies.some((each) => !each.mutateDigest && denies(each))
  return mayMatchDigest || mayMissDigest || matchesByImageName(plan)
}

/** How admission would treat the Pod that is created next. */
export interface NextAdmission {
  /** The images that its creator sends, one for each container. */
  images: readonly string[]
  /** The Pod that validate would get. */
  object: JsonObject
  /** Matches the policies as they would match that Pod, also if the images have their running digests. */
  adjustMatch: (match: PolicyMatch) => PolicyMatch
  /** The keys of the policies whose extractors lose an image by its digest. Mutate evaluates them on the tags. */
  losing: readonly string[]
}

/** A validate phase in which a policy takes tags, as it does when mutate evaluates it on them. */
export function createTagValidate(instance: InstanceState): Engine['validate'] {
  const select: InstanceState['select'] = async (...call) =>
    (await instance.select(...call)).map((each) => ({ ...each, acceptsTags: true }))
  return createValidate({ ...instance, select })
}

/** Returns undefined if validate has to stand in for mutate, as it does to report a tag that is gone. */
export async function foretellAdmission(
  pod: RunningPod,
  images: readonly string[],
  {
    plan: { exceptions, pinning },
    pin,
    signal,
  }: { plan: AuditPlan; pin: Pinner; signal: AbortSignal },
): Promise<NextAdmission | undefined> {
  if (pinning?.pin === 'nothing') return undefined
  const sent = objectAt(toCreateRequest(pod, images).object)
  const pinned = await pin(sent, signal, exceptions && { exceptions })
  if (pinned.failures.length > 0) return undefined
  const tags = listPlacedImages(pinned.object).filter(({ image }) => !isPinned(image))
  const adjustMatch = (match: PolicyMatch) => {
    const { request } = match.view
    const unseen = listPlacedImages(objectAt(request.object)).filter(
      ({ place, image }) =>
        isPinned(image) && hasPlaced(tags, { place, image: withoutDigest(image) }),
    )
    const object = unseen.length > 0 && mapPlaced(objectAt(request.object), unseen, withoutDigest)
    const view = object ? createView({ ...request, object }, match.view) : match.view
    return { ...match, view }
  }
  return { images, object: pinned.object, adjustMatch, losing: [] }
}
