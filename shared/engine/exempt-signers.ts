import { hasCustomController } from '../admission/owner.ts'
import { isPod } from '../admission/workloads.ts'
import { isPinned } from '../image/pin.ts'
import type { ImagePlace } from '../image/types.ts'
import { denies } from '../policy/decide.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import { getImages } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { findTags } from '../policy/tags.ts'
import type { CompiledPolicy } from '../policy/types.ts'
import { type Applied, applyPolicies } from './apply-policies.ts'
import { ofAllWebhooks } from './existing/unchanged.ts'
import { acceptTags, type Finding, isExcepted, splitValidations } from './finding.ts'
import type { EngineRun } from './instance.ts'
import { sealsExemptTags } from './on-missing.ts'
import { keepsTagsOnTrial } from './trial-tags.ts'

// A signer's policy pins and seals for default deny too, even where an exception exempts an image
// from it. The default-deny policy is usually not among the policies of that mutate call.

/**
 * Selects the policies that an exception skips, and that pin a Pod's tags all the same: a
 * default-deny policy still needs them verified, and a verified tag proves nothing. An operator's
 * Pod is left as it is, because such an exception is how an operator is kept from fighting a digest.
 * Those in `forTrial` are needed only by a default-deny policy on trial, and write no digest.
 */
export async function selectExemptSigners(
  { policies, findings }: Applied,
  view: RequestView,
  run: EngineRun,
): Promise<Record<'pinning' | 'forTrial', PreparedPolicy[]>> {
  const { request } = view
  const skipped = findings
    .filter(
      ({ exempt, prepared: { policy } }) => exempt && policy.mutateDigest && !policy.namespace,
    )
    .map(({ prepared }) => prepared)
    .filter((each) => findTags(each, view).length > 0)
  if (skipped.length === 0 || !isPod(request) || hasCustomController(request.object))
    return { pinning: [], forTrial: [] }
  const selectNeeded = async (defaultDeny: readonly PreparedPolicy[]) => {
    const needed = await listNeededImages(defaultDeny, view, run)
    return skipped.filter((each) =>
      findTags(each, view).some(({ image }) => needed.includes(image)),
    )
  }
  const keepsTags = ({ policy }: PreparedPolicy) =>
    isDefaultDeny(policy) && keepsTagsOnTrial(policy, view, run.call)
  const all = await selectDefaultDeny(view, run)
  const pinning = await selectNeeded(all.filter((each) => !keepsTags(each)))
  const forTrial = await selectNeeded(policies.filter(keepsTags))
  return { pinning, forTrial: forTrial.filter((each) => !pinning.includes(each)) }
}

/** Lists a workload's tags that stay as written because of an exception, and whose digests default deny needs. */
export async function listExemptTagsToSeal(
  { findings, exemptions }: Applied,
  view: RequestView,
  run: EngineRun,
): Promise<(ImagePlace & { policy: CompiledPolicy })[]> {
  if (!sealsExemptTags(view, run)) return []
  const skipped = findings.filter(({ exempt }) => exempt).map(({ prepared }) => prepared)
  const tags = [...skipped, ...exemptions.keys()]
    .filter(({ policy }) => policy.mutateDigest)
    .flatMap((each) =>
      findTags(each, view)
        .filter(({ image }) => exemptions.get(each)?.exemptsTag(image) ?? true)
        .map(({ image, pointer }) => ({ image, pointer, policy: each.policy })),
    )
  if (tags.length === 0) return []
  const denying = (await selectDefaultDeny(view, run)).filter(({ policy }) => denies(policy))
  const needed = await listNeededImages(denying, view, run)
  if (needed.length === 0) return []
  const { namesSigner } = await import('../policy/analysis/signers.ts')
  return tags.filter(({ image, policy }) => needed.includes(image) && namesSigner(policy))
}

/** Selects the signers' policies that mutate runs without their exceptions, to seal what they verify. */
export async function selectSignersToSeal(
  findings: readonly Finding[],
  view: RequestView,
  run: EngineRun,
): Promise<PreparedPolicy[]> {
  const excepted = findings.filter(isExcepted)
  if (excepted.length === 0) return []
  // A trial must not make this webhook wait for a registry that an exception spares it.
  const denying = (await selectDefaultDeny(view, run)).filter(({ policy }) => denies(policy))
  // A tag may move, so it gets no facts.
  const needed = (await listNeededImages(denying, view, run)).filter(isPinned)
  if (needed.length === 0) return []
  const { namesSigner } = await import('../policy/analysis/signers.ts')
  return excepted
    .filter(({ prepared }) => listImages(prepared, view).some((image) => needed.includes(image)))
    .filter(({ prepared }) => namesSigner(prepared.policy))
    .map(acceptTags)
    .flatMap(splitValidations)
}

async function selectDefaultDeny(
  { request }: RequestView,
  run: EngineRun,
): Promise<PreparedPolicy[]> {
  return (await ofAllWebhooks(request, run)).filter(({ policy }) => isDefaultDeny(policy))
}

/** The images that these policies match, and do not exempt. */
export async function listNeededImages(
  selected: readonly PreparedPolicy[],
  view: RequestView,
  run: EngineRun,
): Promise<string[]> {
  const { policies, exemptions, findings } = await applyPolicies(selected, view, run)
  // The labels of the namespace may be unknown here. An image too many is the safe side then.
  const undecided = findings
    .filter(({ status }) => status === 'error')
    .map(({ prepared }) => prepared)
  const now = run.instance.options.now()
  return [...policies, ...undecided].flatMap((each) => {
    const exemption = exemptions.get(each) ?? each.exceptions?.about(view, now, run.call.exceptions)
    if (exemption?.status === 'skipped') return []
    const isExempt = (image: string) =>
      exemption?.status === 'partial' && exemption.namesImage(image)
    return listImages(each, view).filter((image) => !isExempt(image))
  })
}

export function listImages(prepared: PreparedPolicy, view: RequestView): readonly string[] {
  const found = getImages(prepared, view)
  return found.status === 'ok' ? found.all : []
}
