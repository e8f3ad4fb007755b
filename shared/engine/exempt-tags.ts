import { isPod } from '../admission/workloads.ts'
import { isReference } from '../image/reference.ts'
import type { ImagePlace } from '../image/types.ts'
import { namesSigner } from '../policy/analysis/signers.ts'
import { listBlockedDigests } from '../policy/block.ts'
import { denies } from '../policy/decide.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import type { Exemption } from '../policy/exemption.ts'
import { mayMatchImage } from '../policy/images.ts'
import { hasNamedDigests } from '../policy/may-pin.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { findTags, isNewAt } from '../policy/tags.ts'
import { type Applied, listMatched } from './apply-policies.ts'
import { listNeededImages } from './exempt-signers.ts'
import { ofAllWebhooks } from './existing/unchanged.ts'
import { learnNamespace } from './host-calls/namespace.ts'
import type { EngineRun } from './instance.ts'
import { sealsExemptTags } from './on-missing.ts'
import type { Pin } from './pins.ts'

// An exempt tag stays as it is written, apart from the three cases in this file.

interface Plan {
  applied: Applied
  keeping: readonly PreparedPolicy[]
  view: RequestView
  run: EngineRun
}

/** The part of `planPins` that is about exceptions. */
export async function pinExemptTags(
  applied: Applied,
  keeping: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<Pin[]> {
  const plan = { applied, keeping, view, run }
  return [...(await pinNeeded(plan)), ...pinNamed(plan), ...(await pinBlocked(plan))]
}

/**
 * Pins the tags that another policy needs with their digests, and does not pin itself. Default deny
 * has a signer's policy verify an image in spite of an exception, and a verified tag proves nothing.
 *
 * A template keeps such a tag: its exception covers a digest only while the tag points to it, so the
 * workload would make no more Pods once the tag is pushed again.
 */
async function pinNeeded({ applied, keeping, view, run }: Plan): Promise<Pin[]> {
  const isOfPod = isPod(view.request)
  if (!isOfPod && !sealsExemptTags(view, run)) return []
  const exempting = listMatched(applied)
    .filter(({ policy }) => policy.mutateDigest)
    .map((prepared) => {
      const isSkipped = !applied.policies.includes(prepared)
      const exemption = isSkipped ? SKIPPED : applied.exemptions.get(prepared)
      return { prepared, tags: listExemptTags(prepared, exemption, view) }
    })
    .filter(({ tags }) => tags.length > 0)
  if (exempting.length === 0) return []
  const denying = (await ofAllWebhooks(view.request, run)).filter(({ policy }) => denies(policy))
  const onTrial = isOfPod ? applied.policies.filter(({ policy }) => !denies(policy)) : []
  const listUnsigned = (some: readonly PreparedPolicy[]) =>
    listNeededImages(
      some.filter(({ policy }) => isDefaultDeny(policy)),
      view,
      run,
    )
  const wanting = denying.filter(({ policy }) => policy.verifyDigest && !policy.mutateDigest)
  const wanted = isOfPod ? await listNeededImages(wanting, view, run) : []
  const [signed, tried] = [await listUnsigned(denying), await listUnsigned(onTrial)]
  return exempting.flatMap(({ prepared, tags }) =>
    tags.flatMap((place): Pin[] => {
      const { image, pointer } = place
      const { policy } = prepared
      const isNeeded = wanted.includes(image) || (signed.includes(image) && namesSigner(policy))
      if (!isNeeded && !(tried.includes(image) && namesSigner(policy))) return []
      const isWritten = isNeeded && isOfPod && !keeping.includes(prepared)
      if (isWritten && !isNewAt(prepared, view, place)) return []
      const needsOrigin = applied.policies.includes(prepared) || !isOfPod
      return [{ image, pointer, policy, isWritten, needsOrigin }]
    }),
  )
}

/** Pins a tag if it points to a digest that one of its policy's exceptions names. */
function pinNamed({ applied, keeping, view, run: { call, instance } }: Plan): Pin[] {
  return listMatched(applied).flatMap((prepared) => {
    const { policy, exceptions } = prepared
    // Users turn off the pinning of a signer's images for operators that cannot handle a digest.
    if (!hasNamedDigests(policy) || (!policy.mutateDigest && namesSigner(policy))) return []
    const isWritten = !keeping.includes(prepared)
    const isSkipped = !applied.policies.includes(prepared)
    const exemption = isSkipped ? SKIPPED : applied.exemptions.get(prepared)
    return findTags(prepared, view).flatMap((place): Pin[] => {
      const { image, pointer } = place
      if (!isReference(image) || (isWritten && !isNewAt(prepared, view, place))) return []
      const isExempt = exempts(exemption, image)
      if (policy.mutateDigest && !isExempt) return []
      const now = instance.options.now()
      const named = exceptions?.listNamedDigests(image, view, now, call.exceptions)
      // A condition can also name a digest in order to leave it out.
      const onlyTo = [...(named?.inConditions ?? []), ...((!isExempt && named?.inImages) || [])]
      return onlyTo.length > 0
        ? [{ image, pointer, policy, isWritten, needsOrigin: isExempt, onlyTo }]
        : []
    })
  })
}

/** Pins an exempt tag if it points to a blocked digest. A block pins the tags of its own repositories. */
async function pinBlocked({ applied, keeping, view, run }: Plan): Promise<Pin[]> {
  const blocks = applied.policies.filter(({ policy }) => policy.isBlock)
  if (blocks.length === 0) return []
  const { call, instance, resolver } = run
  const exempting = (await ofAllWebhooks(view.request, run)).filter(
    (each) => each.exceptions && denies(each.policy) && findTags(each, view).length > 0,
  )
  await learnNamespace(exempting, view, resolver, 'match')
  return exempting.flatMap((prepared) => {
    const exemption = prepared.exceptions?.about(view, instance.options.now(), call.exceptions)
    return listExemptTags(prepared, exemption, view)
      .filter((place) => isReference(place.image) && isNewAt(prepared, view, place))
      .flatMap(({ image, pointer }) =>
        blocks
          .filter((block) => !mayMatchImage(block, view, image))
          .map((block): Pin => {
            const onlyTo = listBlockedDigests(block.policy)
            const about = { image, pointer, policy: prepared.policy, needsOrigin: true }
            return { ...about, isWritten: !keeping.includes(block), onlyTo, isForBlock: true }
          }),
      )
  })
}

type Exempting = Exemption | typeof SKIPPED | undefined

const SKIPPED = { status: 'skipped' } as const

function exempts(exemption: Exempting, tag: string): boolean {
  if (exemption?.status === 'partial') return exemption.exemptsTag(tag)
  return exemption?.status === 'skipped'
}

function listExemptTags(
  prepared: PreparedPolicy,
  exemption: Exempting,
  view: RequestView,
): ImagePlace[] {
  return findTags(prepared, view).filter(({ image }) => exempts(exemption, image))
}
