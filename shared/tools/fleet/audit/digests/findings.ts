import { withoutDigest } from '../../../../image/pin.ts'
import { toRunningImage } from '../replay.ts'
import type { AuditedWorkload, AuditFinding, AuditWarning } from '../report.ts'
import { withWarning } from '../warnings.ts'
import { WorkloadIndex } from '../workloads.ts'
import type { CheckedDigest } from './check.ts'
import { toKeepTag } from './state.ts'

/**
 * Adds a finding for each deleted digest, and a warning for each digest that is untagged or could
 * not be checked.
 */
export function addDigests(
  workloads: readonly AuditedWorkload[],
  checked: readonly CheckedDigest[],
  isWhatIf: boolean,
): AuditedWorkload[] {
  const index = new WorkloadIndex(workloads)
  for (const digest of checked) {
    if (digest.state.status === 'tagged') continue
    index.update(digest.namespace, digest.owner, (workload) => {
      if (digest.state.status === 'deleted')
        return addDeletedDigestFinding(workload, digest, isWhatIf)
      const warning = toWarning(digest, workload)
      return warning ? withWarning(workload, warning) : workload
    })
  }
  return index.toList()
}

/**
 * Reports a deleted digest. No policy can verify a deleted image, so this finding replaces the
 * policies' `unknown` findings about that image.
 */
function addDeletedDigestFinding(
  workload: AuditedWorkload,
  { image, template, mayBeTag, pods }: CheckedDigest,
  isWhatIf: boolean,
): AuditedWorkload {
  const gone = `the pinned digest of ${withoutDigest(image)} is no longer in the registry`
  const advice = 'push that image again, or change the workload to another image'
  const deleted = {
    type: mayBeTag ? ('unknown' as const) : ('cannot-restart' as const),
    message: mayBeTag
      ? `${gone}. If the Pod's operator asks for that digest, ${advice}. If the operator asks only for the tag, replace the Pod`
      : `${gone}, so a new Pod cannot pull it; ${advice}`,
    images: [toRunningImage(image)],
    reasons: [],
  }
  const unverified = workload.findings.filter((each) => isUnknownFor(each, image))
  const own: AuditFinding = {
    ...deleted,
    pods,
    ...(template && pods.length === 0 && { template }),
    ...(isWhatIf && { isNew: false }),
  }
  const added = unverified.length > 0 ? unverified.map((each) => ({ ...each, ...deleted })) : [own]
  const others = workload.findings.filter((each) => !unverified.includes(each))
  return { ...workload, findings: [...others, ...added] }
}

function isUnknownFor({ type, images }: AuditFinding, image: string): boolean {
  return type === 'unknown' && images.some((each) => each.image === image)
}

function toWarning(
  { image, state, mayBeTag }: CheckedDigest,
  { findings }: AuditedWorkload,
): AuditWarning | undefined {
  const images = [toRunningImage(image)]
  const tag = toKeepTag(images[0]?.digest ?? '')
  const addTag = `give the digest a tag, as with \`crane tag ${image.replace(/(:[^/@]*)?@/, '@')} ${tag}\``
  if (state.status !== 'unknown') {
    const condition = mayBeTag ? ' if the operator asks for that digest' : ''
    return {
      type: 'untagged-digest',
      message: `no tag points to ${image} any more, so a lifecycle rule of the registry may delete it, and then no new Pod can start${condition}`,
      images,
      fix: `${addTag}, or move the workload to a current image`,
    }
  }
  const { exists, error } = state
  // No warning is needed if the config forbids calling the registry, or a finding has the same
  // error.
  if (error.code === 'REGISTRY_FORBIDDEN_ADDRESS') return undefined
  if (!exists && findings.some((each) => isUnknownFor(each, image))) return undefined
  return {
    type: 'unchecked-digest',
    message: `could not tell whether ${exists ? 'a tag still points to' : 'the registry still has'} ${image}: ${error.message}`,
    images,
    fix: exists
      ? 'check that the digest has a tag or that no lifecycle rule deletes it, or move the workload to a current image'
      : 'run the audit again when the registry answers, with a login that may read the image',
  }
}
