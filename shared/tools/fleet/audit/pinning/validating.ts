import { withoutDigest } from '../../../../image/pin.ts'
import { objectAt } from '../../../../json/fields.ts'
import type { JsonObject } from '../../../../json.ts'
import { withoutStandIns } from '../../../../policy/digest-reads.ts'
import { isAboutImageNames } from '../../../name-rules.ts'
import { listPlacedImages } from '../../../pod-images.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import { PODS, readObject, type StoredObject, withAddedDigests } from '../objects/stored.ts'
import type { SharedPlan } from '../plans.ts'
import type { PodGroup } from '../pod-groups.ts'
import type { PodFinding } from '../report.ts'
import { evaluateAssumed } from './assumed.ts'
import {
  type FormFinder,
  hasSameImages,
  listAddedDigests,
  type PodForms,
  type PodOrigin,
} from './forms.ts'

interface Run {
  evaluateObject: (object: StoredObject) => Promise<PodVerdict>
  findForms: FormFinder
}

/** True if a ValidatingPolicy may tell an object from its pinned form. */
export function validatesImageNames({ objects }: SharedPlan): boolean {
  return objects.plan.needs.some(({ policy }) => isAboutImageNames(policy))
}

/** Evaluates the ValidatingPolicies on a Pod that has yet to be created, as it will be pinned. */
export async function validateNextPod(
  stored: StoredObject,
  origin: PodOrigin,
  run: Run,
): Promise<PodVerdict> {
  const find = ({ request }: StoredObject) => run.findForms(objectAt(request.object), origin)
  const found = await find(stored)
  const forms = origin.hasPinnedTemplate ? { ...found, written: found.pinned } : found
  return validateForms(forms, stored.current ? await find(stored.current) : forms, run)
}

/** `current` differs from `forms` if the MutatingPolicies in force make another Pod. */
async function validateForms(forms: PodForms, current: PodForms, { evaluateObject }: Run) {
  const [inForce = current.pinned] = await current.listInForce()
  const verdict = await evaluateObject({
    ...readForm(forms.pinned, forms),
    current: readForm(inForce, current),
  })
  const explain = async (finding: PodFinding): Promise<PodFinding> => {
    const passes = async (pod: JsonObject) =>
      !hasFailure(await evaluateObject(readForm(pod, forms)), finding)
    const cause = isFailure(finding) ? await forms.explain(passes) : undefined
    const message = withoutStandIns(finding.message)
    return { ...finding, message: cause ? `${message}; ${cause}` : message }
  }
  return { ...verdict, findings: await Promise.all(verdict.findings.map(explain)) }
}

function readForm(pod: JsonObject, { written }: PodForms): StoredObject {
  return withAddedDigests(readObject(pod, PODS), listAddedDigests(written, pod))
}

/** Evaluates the ValidatingPolicies on a running Pod, with the names that its creator has sent. */
export function validateRunningPod(
  stored: StoredObject,
  group: PodGroup,
  run: Run,
): Promise<PodVerdict> {
  return evaluateAssumed(group, ({ addedDigests }) =>
    run.evaluateObject(withAddedDigests(stored, addedDigests)),
  )
}

/**
 * Evaluates the ValidatingPolicies on a running Pod, and on its replacement if that gets other
 * digests. If the owner has a template, that template's Pod has the findings of the replacement.
 */
export async function validateReplacedPod(
  stored: StoredObject,
  { group, hasTemplate }: { group: PodGroup; hasTemplate: boolean },
  run: Run,
): Promise<PodVerdict> {
  const verdict = await validateRunningPod(stored, group, run)
  if (hasTemplate && !verdict.findings.some(isFailure)) return verdict
  const running = objectAt(stored.request.object)
  const own = listPlacedImages(running).flatMap(({ place, image }) => {
    if (group.followedTags.includes(image))
      return group.hasCustomController ? [] : { place, image: withoutDigest(image) }
    return hasTemplate && group.images.some((each) => each.image === image) ? { place, image } : []
  })
  const forms = await run.findForms(running, { running, own })
  if (hasSameImages(forms.pinned, running) && !verdict.findings.some(isFailure)) return verdict
  const next = await validateForms(forms, forms, run)
  const ofRunning = verdict.findings.map((finding): PodFinding => {
    if (!isFailure(finding)) return finding
    const same = next.findings.find((each) => isFailure(each) && each.policy === finding.policy)
    if (finding.type === 'unknown' && group.assumedDigests?.length) return finding
    if (same)
      return {
        ...finding,
        ...(same.message.startsWith(finding.message) && { message: same.message }),
        ...(same.isNew && { isNew: true }),
      }
    // A what-if asks what admission would deny, and it would admit this workload's next Pod.
    const message = `${finding.message}; a new Pod gets other digests and passes, so replace the Pod`
    return { ...finding, message, ...(finding.isNew && { isNew: false }) }
  })
  const ofNext = next.findings
    .filter((each) => !hasTemplate && isFailure(each) && !hasFailure(verdict, each))
    .map(
      (each): PodFinding =>
        each.type === 'fail'
          ? { ...each, type: 'cannot-restart', message: `a new Pod would fail: ${each.message}` }
          : each,
    )
  return { ...verdict, findings: [...ofRunning, ...ofNext] }
}

function isFailure({ type }: PodFinding): boolean {
  return type === 'fail' || type === 'unknown'
}

function hasFailure({ findings }: PodVerdict, { policy }: PodFinding): boolean {
  return findings.some((each) => isFailure(each) && (each.policy ?? policy) === policy)
}
