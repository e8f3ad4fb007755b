import { pinnedDigest } from '../../../image/pin.ts'
import { objectAt, objectsAt, stringAt } from '../../../json/fields.ts'
import type { JsonObject } from '../../../json.ts'
import { listBlockedDigests } from '../../../policy/block.ts'
import type { ImageResult } from './image-results.ts'
import type { SharedPlan } from './plans.ts'
import { CONTAINER_LISTS, getRunningReference, type RunningPod } from './pod.ts'
import type { AuditPlan } from './policies.ts'
import { toRunningImages } from './replay.ts'
import type { PodFinding, RunningImage } from './report.ts'
import type { EvaluatedPod } from './workloads.ts'

// Evaluating a block would miss a Pod that the webhooks leave out, and one whose node reports another
// digest than its spec has. It would also be in doubt once the vendor has deleted the tag. So the audit
// compares the digests itself, which needs no registry.

/** Returns the function that gives a finding for each block whose digests a Pod runs. */
export function createBlockFinder({ plan, current }: Pick<SharedPlan, 'plan' | 'current'>) {
  const blocks = listBlocks(plan)
  const enforced = current && !current.isAuditOnly ? listBlocks(current) : []
  const isEnforced = ({ digest = '' }: RunningImage) =>
    enforced.some(({ digests }) => digests.has(digest))
  return (pod: RunningPod, stored: JsonObject): PodFinding[] | undefined => {
    if (blocks.length === 0 || pod.isTemplate) return undefined
    const running = listRunning(pod, objectAt(stored, 'status'))
    const findings = blocks.flatMap(({ policy, digests }): PodFinding[] => {
      const images = running.filter(({ digest = '' }) => digests.has(digest))
      if (images.length === 0) return []
      const found = [...new Set(images.map(({ digest }) => digest))].join(', ')
      const message = `it runs the blocked digest ${found}: use another release, and replace its Pods`
      const age = current && { isNew: !images.every(isEnforced) }
      return [{ type: 'fail', policy, message, images, reasons: [], runsBlocked: true, ...age }]
    })
    return findings.length > 0 ? findings : undefined
  }
}

function listBlocks({ policies }: AuditPlan) {
  return [...policies]
    .filter(([, { policy }]) => policy.isBlock)
    .map(([key, { policy }]) => ({ policy: key, digests: new Set(listBlockedDigests(policy)) }))
}

/** Lists each image with the digest in the spec, and with the one that the node reports. */
function listRunning({ containers, object }: RunningPod, status: JsonObject): RunningImage[] {
  const statuses = CONTAINER_LISTS.flatMap(([, list]) => objectsAt(status, list))
  const reported = containers.flatMap(({ name, image }) =>
    statuses
      .filter((each) => each.name === name)
      .map((each) => ({ image, digest: pinnedDigest(stringAt(each, 'imageID')) })),
  )
  const mounts = statuses.flatMap((each) => objectsAt(each, 'volumeMounts'))
  const mounted = objectsAt(object, 'spec', 'volumes').flatMap((volume) => {
    const image = stringAt(volume, 'image', 'reference')
    const ids = mounts
      .filter(({ name }) => name === volume.name)
      .map((each) => stringAt(each, 'volumeStatus', 'image', 'imageRef'))
    return [image, ...ids].map((each) => ({ image, digest: pinnedDigest(each) }))
  })
  return toRunningImages([...containers, ...reported, ...mounted])
}

interface BlockedPod extends EvaluatedPod {
  blocked?: readonly PodFinding[] | undefined
}

/** Puts a Pod's `blocked` findings in the place of what evaluating those blocks has given. */
export function withBlocked<Pod extends BlockedPod>(pod: Pod): Pod {
  const { verdict, blocked } = pod
  if (blocked === undefined) return pod
  const isOther = (key: string | undefined) => blocked.every(({ policy }) => policy !== key)
  const failing = blocked.flatMap(({ policy = '', images }) =>
    images
      .map(getRunningReference)
      .map((image): ImageResult => ({ policy, image, status: 'failing', isCovered: false })),
  )
  const others = verdict.imageResults?.filter(({ policy }) => isOther(policy)) ?? []
  // A blocked image has to go, whatever another policy could not find out about it.
  const isBlocked = (each: Pick<ImageResult, 'image'>) =>
    failing.some(({ image }) => image === each.image)
  const isSettled = ({ type, policy }: PodFinding) => {
    const unknown = others.filter((each) => each.policy === policy && each.status === 'unknown')
    return type === 'unknown' && unknown.length > 0 && unknown.every(isBlocked)
  }
  const open = verdict.findings.filter((each) => isOther(each.policy) && !isSettled(each))
  // A block that is in force may not see the digest behind a tag until the proposed policies pin it.
  const stopsNext = ({ policy = '' }: PodFinding) =>
    verdict.deniesNext?.includes(policy) &&
    verdict.findings.some((each) => each.policy === policy && each.isNew)
  const marked = blocked.map((each) => (stopsNext(each) ? { ...each, isNew: true } : each))
  const findings = [...marked, ...open]
  const imageResults = [...failing, ...others]
  const passed = verdict.passed.filter(isOther)
  // The warning would call a blocked image an earlier build.
  const warnings = (verdict.warnings ?? []).filter(
    ({ type, images }) =>
      type !== 'rebuilt-tag' ||
      !images.some((each) => isBlocked({ image: getRunningReference(each) })),
  )
  return { ...pod, verdict: { ...verdict, findings, passed, imageResults, warnings } }
}
