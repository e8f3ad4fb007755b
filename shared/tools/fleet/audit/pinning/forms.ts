import pLimit from 'p-limit'
import { isPinned, withoutDigest } from '../../../../image/pin.ts'
import type { JsonObject } from '../../../../json.ts'
import { once } from '../../../../lazy.ts'
import { STAND_IN_DIGEST } from '../../../../policy/digest-reads.ts'
import { groupsOf } from '../../../grouped.ts'
import { blameAddedDigests, blameMissingDigests, listPinnedTags } from '../../../name-rules.ts'
import {
  hasPlaced,
  listImages,
  listPlacedImages,
  mapImages,
  mapPlaced,
  type PlacedImage,
} from '../../../pod-images.ts'
import { hasTagAndDigest, readAddedDigests } from '../added-digests.ts'
import {
  CONCURRENT_PODS,
  createPlanPinner,
  type EvaluationPorts,
  POD_TIMEOUT_MS,
} from '../evaluate-pod.ts'
import { PODS, readObject } from '../objects/stored.ts'
import { withWorkTimeout } from '../pauses.ts'
import type { SharedPlan } from '../plans.ts'
import type { AuditPlan, PlannedPolicy } from '../policies.ts'
import type { Pinner } from './pinner.ts'

/** What is known of the image policies in force, if their files are not at hand. */
export interface PinningInForce {
  /** The keys of the proposed policies that are in force already, and pin as they would. */
  unchanged: ReadonlySet<string>
  /** Which other tags may get digests: those that a proposed policy matches, or any. */
  mayAlsoPin?: 'matched' | 'any' | undefined
}

export interface FormPorts extends EvaluationPorts {
  inForce?: PinningInForce | undefined
}

/** What else is known of a workload's next Pod. */
export interface PodOrigin {
  /** A running Pod of the workload. */
  running?: JsonObject | undefined
  /** The images of its template. An operator or injector may write digests itself into the others. */
  own?: readonly PlacedImage[]
  /** The webhooks leave the Pod out, so nothing of ours pins it. */
  isExcluded?: boolean
  /** Its template has yet to be pinned, and the digests will then count as written. */
  hasPinnedTemplate?: boolean | undefined
}

/** A workload's next Pod, with the digests that it gets or might get. */
export interface PodForms {
  /** The Pod before our mutate phase. */
  written: JsonObject
  /** The Pod that validating admission gets. */
  pinned: JsonObject
  /** Lists the forms that the policies in force may give it. Outside a what-if, that is `pinned`. */
  listInForce(): Promise<JsonObject[]>
  /** Says what to do if a digest, or the lack of one, is why a rule fails `pinned`. */
  explain(passes: (pod: JsonObject) => Promise<boolean> | boolean): Promise<string | undefined>
}

export type FormFinder = (pod: JsonObject, origin?: PodOrigin) => Promise<PodForms>

/** A copy of the plan in which every policy with `mutateDigest` pins all that it matches. */
function toPinningAll(plan: AuditPlan): AuditPlan {
  const policies = [...plan.policies].map(([key, planned]): [string, PlannedPolicy] => [
    key,
    { ...planned, policy: { ...planned.policy, validationActions: ['Deny'] } },
  ])
  return { ...plan, policies: new Map(policies), exceptions: new Set(), pinning: { pin: 'pods' } }
}

export function hasSameImages(a: JsonObject, b: JsonObject): boolean {
  return listImages(a).join() === listImages(b).join()
}

/** The images of `pod` that have a digest where `written` has the plain tag. */
export function listAddedDigests(written: JsonObject, pod: JsonObject): string[] {
  const tags = listImages(written)
  return listImages(pod).filter((image) => isPinned(image) && tags.includes(withoutDigest(image)))
}

/** Returns the function that finds a next Pod's forms. The Pod may be the copy of a running one. */
export function createFormFinder({ plan, current }: SharedPlan, ports: FormPorts): FormFinder {
  const { inForce } = ports
  const proposed = createPlanPinner(plan, ports)
  const known = inForce === undefined && current ? createPlanPinner(current, ports) : undefined
  const getPinnerOfAll = once(async () => createPlanPinner(toPinningAll(plan), ports))
  const limit = pLimit(CONCURRENT_PODS)
  return async (pod, { running = {}, own = [], isExcluded = false } = {}) => {
    const { recorded, unknown } = readAddedDigests(running)
    const mayBeAdded = listPlacedImages(running).filter(
      (each) =>
        (recorded.includes(each.image) || hasTagAndDigest(each.image)) && !hasPlaced(own, each),
    )
    const ran = new Map(mayBeAdded.map(({ image }) => [withoutDigest(image), image]))
    const guess = (tag: string) => ran.get(tag) ?? `${tag}@${STAND_IN_DIGEST}`
    const pin = async (object: JsonObject, pinner: Pinner, other?: Parameters<Pinner>[2]) =>
      isExcluded
        ? object
        : limit(() =>
            pinOrGuess(object, (sent, signal) => pinner(sent, signal, other), guess, ports),
          )
    const bare = mapPlaced(pod, mayBeAdded, withoutDigest)
    const pinAll = once(async () => pin(bare, await getPinnerOfAll()))

    // If the running Pod does not record who has added a digest, it counts as ours if we could have.
    const isOurs = async ({ place, image }: PlacedImage) => {
      if (isExcluded || !unknown.includes(image)) return recorded.includes(image)
      const tag = { place, image: withoutDigest(image) }
      const isPinnedIn = (object: JsonObject) => !hasPlaced(listPlacedImages(object), tag)
      if (known && isPinnedIn(await pin(bare, known))) return true
      const mayBeLost = inForce?.mayAlsoPin === 'any'
      return hasPlaced(own, tag)
        ? mayBeLost || isPinnedIn(await pinAll())
        : mayBeLost && isPinnedIn(await pinAll())
    }
    // Another's digest holds only for its container, even if a second one has the same tag.
    const foreign = new Map<string, string>()
    for (const { place, image } of mayBeAdded)
      if (!(await isOurs({ place, image }))) foreign.set(place, image)
    const findForeign = (tag: string, place: string) => {
      const image = foreign.get(place)
      return image && withoutDigest(image) === tag ? image : undefined
    }
    const withForeign = (object: JsonObject) =>
      mapImages(object, (image, place) => findForeign(withoutDigest(image), place) ?? image)
    const written = mapImages(bare, (image, place) => findForeign(image, place) ?? image)
    const pinned = await pin(written, proposed)

    async function listInForce(): Promise<JsonObject[]> {
      if (inForce === undefined) return [known ? await pin(written, known) : pinned]
      const { unchanged: granted, mayAlsoPin } = inForce
      const forms = [await pin(written, proposed, { granted })]
      if (mayAlsoPin) forms.push(withForeign(await pinAll()))
      // If the workload has a Pod, that shows which other tags get digests.
      const pinOther = (tag: string) =>
        isPinned(tag) || (listImages(running).includes(tag) && !ran.has(tag)) ? tag : guess(tag)
      if (mayAlsoPin === 'any' && !isExcluded)
        forms.push(mapImages(withForeign(await pinAll()), pinOther))
      return groupsOf(forms, (each) => listImages(each).join()).map(([first]) => first)
    }

    const explain: PodForms['explain'] = async (passes) => {
      const added = listPinnedTags(listImages(written), listImages(pinned))
      if (added.length > 0 && (await failsByAdded(written, pinned, passes)))
        return blameAddedDigests(added)
      const tags = [...new Set(listImages(pinned))].filter((image) => !isPinned(image))
      const whole = mapImages(pinned, (image) => (isPinned(image) ? image : guess(image)))
      if (tags.length === 0 || !(await passes(whole))) return undefined
      const remark = tags.some((tag) => ran.has(tag))
        ? ', unless an operator or another webhook has added the digest of the running Pod'
        : ''
      return blameMissingDigests(tags) + remark
    }
    return { written, pinned, listInForce: once(listInForce), explain }
  }
}

/** A digest that the Pod has already, such as a sidecar's, may break the same rule as the added ones. */
async function failsByAdded(
  written: JsonObject,
  pinned: JsonObject,
  passes: Parameters<PodForms['explain']>[0],
): Promise<boolean> {
  if (await passes(written)) return true
  const earlier = listImages(written).filter(hasTagAndDigest)
  const strip = (pod: JsonObject) =>
    mapImages(pod, (image) => (earlier.includes(image) ? withoutDigest(image) : image))
  return earlier.length > 0 && (await passes(strip(written))) && !(await passes(strip(pinned)))
}

/**
 * Pins a Pod, and guesses the digests that this login cannot look up. Admission needs them too, so a
 * Pod that gets in has them. That does not hold for an exempt tag, which gets in without.
 */
async function pinOrGuess(
  pod: JsonObject,
  pin: Pinner,
  guess: (tag: string) => string,
  ports: EvaluationPorts,
): Promise<JsonObject> {
  const sent = { ...readObject(pod, PODS).request, object: pod }
  const { request, pins } = await withWorkTimeout(
    ports,
    POD_TIMEOUT_MS,
    'pinning a Pod',
    (signal) => pin(sent, signal),
  )
  const needed = pins.filter(({ isWritten, onlyTo }) => isWritten && !onlyTo)
  const isNeeded = (tag: string) => needed.some(({ image }) => image === tag)
  return mapImages(request.object ?? pod, (image) => (isNeeded(image) ? guess(image) : image))
}
