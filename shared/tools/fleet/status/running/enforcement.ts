import { listCheckResults } from '../../../../admission/dry-run/checks.ts'
import { withoutDigest } from '../../../../image/pin.ts'
import { denies } from '../../../../policy/decide.ts'
import { isImagePolicy, isMutatingKind, policyId } from '../../../../policy/types.ts'
import { groupsOf } from '../../../grouped.ts'
import { withContainerImages } from '../../../pod-images.ts'
import { selectPolicies } from '../../../webhook/cluster-options.ts'
import { type AskedPod, createCheckPod, createTestPod } from '../../inspect/check/question.ts'
import { getRegistry, type SampledPod } from '../../inspect/check/sampled-pod.ts'
import { DRY_RUN_IMAGE } from '../../inspect/dry-run/pod.ts'
import type { DeployedCluster } from '../../inspect/wanted.ts'
import { pickTestImage } from '../../test-image.ts'
import { listWideExceptions } from '../gaps.ts'
import type { Coverage, Enforcement } from '../report.ts'
import type { createAskOptions } from '../verdicts.ts'
import type { Survey, SurveyedPod } from './survey.ts'

/** The most Pods that are tried. Each counts towards the functions' rate limit on checks. */
const MAX_TRIED_PODS = 4

/** No manifest has this digest, so nobody has signed it. */
const UNSIGNED_DIGEST = `sha256:${'0'.repeat(64)}`

/**
 * Counts the running images that a policy would not pass without a signature. The Pods in `missed`
 * count as uncovered, because the webhooks miss them. In audit mode, no policy denies.
 */
export function countCoverage(
  survey: Survey,
  missed: ReadonlySet<SampledPod>,
  isAuditMode: boolean,
): Coverage {
  const denying = new Set(isAuditMode ? [] : survey.policies.filter(denies).map(policyId))
  const uses = survey.pods
    .filter(({ isSystem }) => !isSystem)
    .flatMap(({ pod, exclusion, covered }) =>
      pod.images.map((image) => {
        const applied = exclusion || missed.has(pod) ? [] : covered
        const wanting = applied.filter(({ needSignature }) => needSignature.includes(image))
        return {
          running: pod.rewrites?.find(({ to }) => to === image)?.running ?? image,
          isCovered: wanting.length > 0,
          isDenied: wanting.some(({ policy }) => denying.has(policy)),
        }
      }),
    )
  const counts = { denying: 0, partly: 0, auditing: 0 }
  const images = groupsOf(uses, ({ running }) => running)
  for (const same of images) {
    if (same.every(({ isDenied }) => isDenied)) counts.denying++
    else if (same.some(({ isDenied }) => isDenied)) counts.partly++
    else if (same.every(({ isCovered }) => isCovered)) counts.auditing++
  }
  return { images: images.length, ...counts, isSample: survey.seen === 'some' }
}

/** Returns the enforcement of a cluster whose functions run the files' policies in enforce mode. */
export function getEnforcement(
  subject: DeployedCluster & { now: number },
  { policies }: Survey,
  coverage: Coverage | undefined,
): Enforcement {
  const { deployment, cluster, hash } = subject
  const all = selectPolicies(deployment, cluster, hash).filter(({ kind }) => !isMutatingKind(kind))
  if (all.length > 0 && !all.some(denies)) return 'audits'
  const canDeny = policies.some(
    (each) => isImagePolicy(each) && denies(each) && listWideExceptions(each, subject).length === 0,
  )
  const coversNone = coverage && coverage.images > 0 && coverage.denying + coverage.partly === 0
  return canDeny && !coversNone ? 'denies' : 'covers-nothing'
}

/**
 * Asks the functions whether they would deny a running Pod if its images had digests that nobody
 * has signed. This is for functions whose policies differ from the files, so that the answer cannot
 * be computed locally.
 */
export async function deniesUnsignedImage(
  subject: DeployedCluster,
  survey: Survey,
  { send, isOwn, fallback }: ReturnType<typeof createAskOptions>,
): Promise<boolean> {
  for (const pod of listCandidates(subject, survey, fallback).slice(0, MAX_TRIED_PODS)) {
    const unsign = (image: string) => `${withoutDigest(image)}@${UNSIGNED_DIGEST}`
    const asked = {
      ...pod,
      object: withContainerImages(pod.object, unsign),
      images: pod.images.map(unsign),
    }
    for (const namespace of new Set([pod.namespace.name, fallback ?? pod.namespace.name])) {
      const results = listCheckResults(
        (await send(createCheckPod(asked, namespace))).warnings,
        isOwn,
      )
      // Only the validate phase denies, so without its result the next namespace is tried. An image
      // policy is recognized by its ID, which has no prefix such as `mpol:`.
      if (!results.some(({ phase }) => phase === 'validate')) continue
      if (results.some(({ name, effect }) => effect === 'deny' && !name.includes(':'))) return true
      break
    }
  }
  return false
}

/**
 * Lists the Pods to try, starting with one for each set of registries. If no Pod is known to run,
 * it lists test Pods instead.
 */
function listCandidates(
  subject: DeployedCluster,
  survey: Survey,
  fallback: string | undefined,
): AskedPod[] {
  const pods = survey.pods.filter(({ isSystem }) => !isSystem)
  const isCovered = ({ covered }: SurveyedPod) => covered.some(({ images }) => images.length > 0)
  const getKey = (each: SurveyedPod) => `${isCovered(each)} ${each.pod.images.map(getRegistry)}`
  if (pods.length > 0)
    return groupsOf(pods, getKey)
      .flatMap((same) => same.map((each, rank) => ({ each, rank })))
      .sort((a, b) => a.rank - b.rank || Number(isCovered(b.each)) - Number(isCovered(a.each)))
      .map(({ each }) => each.pod)
  const namespaces = survey.namespaces.toSorted(
    (a, b) => Number(b.name === fallback) - Number(a.name === fallback),
  )
  return survey.policies.filter(isImagePolicy).map((policy) => {
    const pod = createTestPod(policy, namespaces, subject.cluster)
    const image = pickTestImage([policy]) ?? DRY_RUN_IMAGE
    return { ...pod, object: withContainerImages(pod.object, () => image), images: [image] }
  })
}
