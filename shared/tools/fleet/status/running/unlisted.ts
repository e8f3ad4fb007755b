import { counted } from '../../../../numbers.ts'
import { isDefaultDeny } from '../../../../policy/default-deny.ts'
import { isImagePolicy, policyId } from '../../../../policy/types.ts'
import { groupsOf } from '../../../grouped.ts'
import { createCoverage } from '../../inspect/check/sampled-pod.ts'
import { note, type Problem } from '../../inspect/problems.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { adviseListing, listUnlistedPolicies } from '../gaps.ts'
import { type Survey, withUnknownImages } from './survey.ts'

/**
 * Notes the project's policies that `clusters[].policies` omits, although they match running images
 * that no policy of the cluster covers.
 */
export async function noteUnlistedPolicies(
  subject: DeployedCluster & { now: number },
  { pods, policies }: Survey,
): Promise<Problem[]> {
  const unlisted = listUnlistedPolicies(subject)
  // A cluster without any image policy is reported separately.
  if (unlisted.length === 0 || !policies.some(isImagePolicy)) return []
  const cover = await createCoverage(unlisted, { now: subject.now, exceptions: undefined })
  // Default deny needs a signature of every image, but only a listed signer's policy can verify one.
  const defaultDeny = new Set(policies.filter(isDefaultDeny).map(policyId))
  const found = pods
    .filter(({ exclusion }) => exclusion === undefined)
    .flatMap(({ pod, covered }) => {
      // An image that an exception exempts is unverified on purpose, so it counts as covered.
      const isKnown = (image: string) =>
        covered.some(
          ({ policy, matched, images, needSignature }) =>
            (needSignature.includes(image) && !defaultDeny.has(policy)) ||
            (matched.includes(image) && !images.includes(image)),
        )
      // A policy for all images is ignored, because it is presumably meant for stricter clusters.
      const catchAll = cover(withUnknownImages(pod)).map(({ policy }) => policy)
      return cover(pod)
        .filter(({ policy }) => !catchAll.includes(policy))
        .flatMap(({ policy, images }) =>
          images.filter((each) => !isKnown(each)).map((image) => ({ pod, policy, image })),
        )
    })
  return groupsOf(found, ({ policy }) => policy).map((same) => {
    const [{ pod, policy, image }] = same
    const images = counted(new Set(same.map((each) => each.image)).size, 'running image')
    return note(
      'missing-policy',
      `clusters[].policies does not list ${policy}, which matches ${images} that no policy of the cluster covers, such as ${image} of Pod ${pod.name}`,
      adviseListing(subject),
    )
  })
}
