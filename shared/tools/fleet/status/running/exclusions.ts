import { pinnedDigest } from '../../../../image/pin.ts'
import { listSome } from '../../../../listing.ts'
import { counted } from '../../../../numbers.ts'
import { listBlockedDigests } from '../../../../policy/block.ts'
import { policyId } from '../../../../policy/types.ts'
import { type Commands, note, type Problem } from '../../inspect/problems.ts'
import type { Exclusion, Survey, SurveyedPod } from './survey.ts'

/**
 * Notes webhook selectors that match no Pod, and images that a policy matches but that run
 * unverified because a selector excludes their Pods. `central` is the config's `exceptions.central`.
 */
export function noteExclusions(
  survey: Survey,
  { update }: Commands,
  central: string | undefined,
): Problem[] {
  const pods = survey.pods.filter(({ isSystem }) => !isSystem)
  const where = survey.seen === 'all' ? 'running Pods' : 'Pods that were read'
  const noteUnused = (field: Exclusion, some: readonly SurveyedPod[]) =>
    some.length > 0 && some.every(({ exclusion }) => exclusion === field)
      ? note(
          'unused-selector',
          `webhooks.${field} matches none of the ${where}, so none of them is checked`,
          `correct it in the config or add the labels, and ${update}`,
        )
      : undefined
  const inCovered = pods.filter(({ exclusion }) => !exclusion || exclusion === 'objectSelector')
  const byLabels = noteUnused('objectSelector', inCovered)
  const outsideSafe = pods.filter(({ exclusion }) => exclusion !== 'safeSelectors')
  // A block verifies nothing, and an exception to it would admit the blocked image.
  const blocks = new Set(survey.policies.filter(({ isBlock }) => isBlock).map(policyId))
  const noteLeftOut = (exclusion: Exclusion, who: string, fix: string) => {
    const found = survey.pods
      .filter((each) => each.exclusion === exclusion)
      .flatMap((each) => listLostImages(each, survey))
      .filter(({ policy }) => !blocks.has(policy))
    const [first] = found
    if (first === undefined) return undefined
    const namespaces = found.map(({ pod }) => pod.namespace.name)
    const images = counted(new Set(found.map(({ image }) => image)).size, 'image')
    // An exception loads only if its condition names the namespace that it is in, or it is central.
    const { name } = first.pod.namespace
    const others = new Set(namespaces).size > 1 ? ', do the same in each other namespace' : ''
    const policies = [...new Set(found.map(({ policy }) => policy))].sort().join(', ')
    return note(
      'excluded-images',
      `${who} ${new Set(namespaces).size > 1 ? 'namespaces' : 'namespace'} ${listSome(namespaces)}, so ${images} that a policy matches can run there unverified, such as ${first.image} of Pod ${first.pod.name} (policy ${first.policy})`,
      `${fix}; if that is intended, add a PolicyException in namespace ${central ?? name} with its images in spec.images, ${policies} in policyRefs and the match condition request.namespace in ['${name}']${others}, and deploy. It applies in every cluster that has it`,
    )
  }
  const widen = `let the selector match them, and ${update}`
  // Namespaces under break-glass are reported separately.
  return [
    noteUnused('namespaceSelector', outsideSafe),
    noteLeftOut('namespaceSelector', 'webhooks.namespaceSelector leaves out', widen),
    byLabels ?? noteLeftOut('objectSelector', 'webhooks.objectSelector leaves out Pods of', widen),
    noteLeftOut('safeSelectors', 'the webhooks leave out the system', 'move those workloads'),
    noteBlocked(survey),
  ].filter((problem) => problem !== undefined)
}

function noteBlocked({ pods, policies }: Survey): Problem | undefined {
  const blocked = new Set(policies.flatMap(listBlockedDigests))
  const [first] = pods
    .filter(({ exclusion }) => exclusion !== undefined)
    .flatMap(({ pod }) => pod.images.map((image) => ({ pod, image })))
    .filter(({ image }) => blocked.has(pinnedDigest(image) ?? ''))
  if (first === undefined) return undefined
  return note(
    'excluded-images',
    `the webhooks leave out Pod ${first.pod.name}, so nothing stops its blocked image ${first.image}`,
    'give each workload that `countersign audit` lists another release',
  )
}

/**
 * Lists the images of an excluded Pod that a policy would have verified. For system Pods, which are
 * excluded on purpose, policies that match every image are ignored.
 */
function listLostImages({ pod, covered, isSystem }: SurveyedPod, survey: Survey) {
  const verifying = covered.filter(({ images }) => images.length > 0)
  const catchAll = isSystem && verifying.length > 0 ? survey.listCatchAll(pod) : []
  return verifying
    .filter(({ policy }) => !catchAll.includes(policy))
    .flatMap(({ policy, images }) => images.map((image) => ({ pod, policy, image })))
}
