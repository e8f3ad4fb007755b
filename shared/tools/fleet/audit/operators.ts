import pLimit from 'p-limit'
import type { AdmissionRequest } from '../../../admission/types.ts'
import { applyPolicies } from '../../../engine/apply-policies.ts'
import type { InstanceState } from '../../../engine/instance.ts'
import { takesDigest } from '../../../engine/pins.ts'
import type { AppliedPolicy } from '../../../engine/types.ts'
import { createValidate } from '../../../engine/validate.ts'
import { toAdmissionError } from '../../../errors.ts'
import { isPinned, pinnedDigest } from '../../../image/pin.ts'
import { withDigest } from '../../../image/reference.ts'
import { denies } from '../../../policy/decide.ts'
import { STAND_IN_DIGEST } from '../../../policy/digest-reads.ts'
import { createView } from '../../../policy/request-view.ts'
import { policyKey } from '../../../policy/types.ts'
import { grouped, groupsOf } from '../../grouped.ts'
import {
  CONCURRENT_PODS,
  createAuditInstance,
  type EvaluationPorts,
  POD_TIMEOUT_MS,
} from './evaluate-pod.ts'
import type { Listing } from './listing.ts'
import { getOwnerKey } from './owners.ts'
import { withWorkTimeout } from './pauses.ts'
import { createPinner, listAdmitting } from './pinning/pinner.ts'
import { dropDebugContainers, type RunningPod, toCreateRequest } from './pod.ts'
import type { PodGroup } from './pod-groups.ts'
import { listCalls } from './policies.ts'
import { isEvaluatedAs, listEvaluatedImages, Replay } from './replay.ts'
import type { AuditWarning } from './report.ts'
import type { OwnedWarning } from './warnings.ts'

interface OperatorAudit
  extends Pick<Listing, 'shared'>,
    Pick<EvaluationPorts, 'signal' | 'pauses'> {
  instance: InstanceState
}

/**
 * Warns of each tag in the Pods of a custom controller that the proposed policies would pin. Some
 * operators replace every Pod whose image is not the one that they asked for.
 */
export async function warnOfOperators(
  { cluster, shared, contents }: Listing,
  ports: EvaluationPorts,
): Promise<OwnedWarning[]> {
  const policies = listAdmitting(shared.plan)
  const { signal, pauses } = ports
  const run = { shared, signal, pauses, instance: createAuditInstance(policies, ports) }
  const limit = pLimit(CONCURRENT_PODS)
  const known = new Map<PodGroup, Promise<AuditWarning[]>>()
  const examine = (group: PodGroup) => {
    const warnings =
      known.get(group) ?? limit(() => examinePod(dropDebugContainers(group.first), run))
    known.set(group, warnings)
    return warnings
  }
  const covered = contents.pods.filter(({ namespace, group, isSelected }) => {
    if (!group.hasCustomController || !isSelected) return false
    const exclusion = contents.namespaces.findExclusion(namespace, cluster)
    return exclusion === undefined || exclusion.isBreakGlass
  })
  const byOwner = groupsOf(covered, ({ namespace, owner }) => getOwnerKey(namespace, owner))
  const found = byOwner.map(async (pods) => {
    const [{ namespace, owner }] = pods
    const groups = [...new Set(pods.map(({ group }) => group))]
    const running = groups.flatMap(({ images }) => images.map(({ image }) => image))
    // No warning is needed if a Pod already runs the tag with a digest, because the operator has
    // then already been exposed to pinning.
    const isTried = ({ image }: { image: string }) =>
      running.some((each) => each.startsWith(`${image}@`))
    return (await Promise.all(groups.map(examine)))
      .flat()
      .filter(({ images }) => !images.some(isTried))
      .map((warning) => ({ namespace, owner, warning }))
  })
  return (await Promise.all(found)).flat()
}

/** A Pod that would be denied, or that cannot be evaluated, has a finding and needs no warning. */
async function examinePod(pod: RunningPod, run: OperatorAudit): Promise<AuditWarning[]> {
  const examine = async (signal: AbortSignal) => {
    const images = pod.containers.map(({ image }) => image)
    const {
      shared: { plan },
      instance,
    } = run
    const sent = toCreateRequest(pod, images)
    const { request, digests, ...pinned } = await createPinner(plan, instance)(sent, signal)
    const pins = pinned.pins.filter(
      (pin) => pin.isWritten && (!pin.onlyTo || takesDigest(pin, digests)),
    )
    if (pins.length === 0) return []
    const next = pinned.failures.length === 0 ? { images, request } : undefined
    const results = await new Replay(pod, plan, createValidate(instance), signal, { next }).run(
      images,
    )
    const exemptions = await listExemptions(sent, { ...run, signal })
    return [...grouped(pins, ({ image }) => image)].flatMap(([tag, same]) => {
      const own = same.flatMap(({ policy }) => results.get(policyKey(policy)) ?? [])
      const isDenied = own.some(
        (result) => !['pass', 'skip'].includes(result.status) && denies(result),
      )
      // Such an exception covers a digest only while the tag points to it.
      const exempting = exemptions.flatMap(([{ policy }, { exemptsTag }]) =>
        exemptsTag(tag) && !exemptsTag(withDigest(tag, STAND_IN_DIGEST))
          ? (results.get(policyKey(policy)) ?? [])
          : [],
      )
      return isDenied || own.length === 0 ? [] : toWarning(tag, { pinning: own, exempting }, pod)
    })
  }
  try {
    return await withWorkTimeout(run, POD_TIMEOUT_MS, 'resolving the tags', examine)
  } catch (thrown) {
    const { message } = toAdmissionError(thrown, 'resolving the tags')
    const tags = pod.containers.filter(({ image }) => !isPinned(image))
    if (tags.length === 0) return []
    return [
      {
        type: 'operator-tag',
        message: `could not tell whether the operator's tags would be pinned: ${message}`,
        images: tags.map(({ image }) => ({ image })),
        fix: 'run the audit again',
      },
    ]
  }
}

/** The exceptions for single images that apply to a request, with their policies. */
async function listExemptions(
  request: AdmissionRequest,
  { shared: { plan }, instance, signal }: OperatorAudit,
) {
  const view = createView(request)
  const lists = listCalls(plan, request.namespace, signal).map(async (call) => {
    const run = { call, instance, resolver: instance.createResolver(call, request) }
    return [...(await applyPolicies(await instance.select(request, call), view, run)).exemptions]
  })
  return (await Promise.all(lists)).flat()
}

function toWarning(
  tag: string,
  { pinning, exempting }: Record<'pinning' | 'exempting', readonly AppliedPolicy[]>,
  pod: RunningPod,
): AuditWarning {
  const isOfTag = (reference: string) => isEvaluatedAs({ image: tag }, reference)
  const references = pinning.flatMap((result) => [
    ...listEvaluatedImages(result),
    ...(result.exempted?.keys() ?? []),
  ])
  // The running digest is the fallback, because the audit's login may be unable to resolve an
  // exempt tag that the functions can resolve.
  const running = pod.containers.find(({ image }) => image === tag)?.digest
  const digest = references.filter(isOfTag).map(pinnedDigest).find(Boolean) ?? running
  const upgrade =
    running === undefined || running === digest
      ? ''
      : `; this may be an upgrade, because the tag points to that digest now and the Pod runs ${running}`
  const exceptions = new Set(
    exempting
      .flatMap(({ exempted = [] }) => [...exempted])
      .flatMap(([image, exception]) => (isOfTag(image) ? exception : [])),
  )
  const names = [...exceptions].sort()
  const steps = [
    `write ${tag}@${digest ?? 'DIGEST'} into the custom resource, or wherever the operator takes the image from`,
    ...names.map(
      (name) =>
        `add that reference to spec.images of exception ${name}, which otherwise stops covering that digest when the tag moves`,
    ),
  ]
  return {
    type: 'operator-tag',
    policy: pinning[0]?.policy,
    message: `the operator asks for ${tag}, and admission would add a digest to that tag in new Pods. If the operator compares images, it will replace those Pods endlessly`,
    images: [{ image: tag, digest }],
    fix: steps.join(', and ') + upgrade,
    ...(names.length > 0 && { exceptions: names }),
  }
}
