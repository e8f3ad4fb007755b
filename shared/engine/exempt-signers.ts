import { isPinned } from '../image/pin.ts'
import { denies } from '../policy/decide.ts'
import { isDefaultDeny } from '../policy/default-deny.ts'
import { getImages } from '../policy/images.ts'
import type { PreparedPolicy } from '../policy/prepare.ts'
import type { RequestView } from '../policy/request-view.ts'
import { applyPolicies } from './apply-policies.ts'
import { ofAllWebhooks } from './existing/unchanged.ts'
import { acceptTags, type Finding, isExcepted, splitValidations } from './finding.ts'
import type { EngineRun } from './instance.ts'

// A signer's policy seals for default deny too, even where an exception exempts an image
// from it. The default-deny policy is usually not among the policies of that mutate call.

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
