import { getPodTemplate } from '../image/extract.ts'
import type { RequestView } from '../policy/request-view.ts'
import { showDigests } from '../policy/written-names.ts'
import type { IncomingSeal } from '../seal/incoming.ts'
import {
  type Applied,
  applyAgain,
  applyPolicies,
  type CachedRun,
  listMatched,
} from './apply-policies.ts'
import { evaluateWithEvidence } from './evaluate-with-evidence.ts'
import { evaluateAll } from './evaluation.ts'
import { isPass } from './excuses.ts'
import { selectSignersToSeal } from './exempt-signers.ts'
import { withFirstOutageMessage, withPinningFailures } from './failures/explain.ts'
import type { Finding } from './finding.ts'
import { withContainers } from './messages/containers.ts'
import { withFailingImages } from './messages/failing-images.ts'
import { withOtherImages } from './messages/other-images.ts'
import type { Pinning } from './pinning.ts'
import type { SealingOptions } from './sealing.ts'

/** What mutate has found out, and seals. */
export interface Evaluation extends Pick<SealingOptions, 'unreported'> {
  findings: readonly Finding[]
}

/** Evaluates the policies in the mutate phase, on the object with its digests. */
export async function evaluateForSeal(
  matched: Applied,
  { view, failures }: Pinning & { view: RequestView },
  incoming: IncomingSeal,
  run: CachedRun,
): Promise<Evaluation> {
  const { instance, resolver, callCache } = run
  const applied = await applyAgain(matched, view, run)
  const { findings, ofSigners, ofExempt, exemptions } = await evaluateWithEvidence(
    applied,
    view,
    run,
  )
  const toSeal = await selectSignersToSeal(findings, view, run)
  const sealed = await evaluateAll(toSeal, view, { callCache, resolver, exemptions: new Map() })
  const unreported = [
    ...ofSigners.filter(({ exempt, failedOpen }) => !exempt && !failedOpen),
    ...ofExempt,
    ...sealed,
    ...(await evaluatePodSpelling(applied, view, run)),
  ]
  if (findings.every(isPass)) return { findings, unreported }
  const known = { view, callCache, exemptions, resolver }
  const explain = async (some: readonly Finding[]) => {
    const named = withFailingImages(withPinningFailures(some, failures), known)
    const explained = await Promise.all(named.map((each) => withOtherImages(each, known)))
    return withFirstOutageMessage(incoming, explained, instance.options)
  }
  const { classifyFailures } = await import('./failures/classify.ts')
  const explained = { findings: await explain(findings), ofSigners: await explain(ofSigners) }
  // Validate words the denial itself, unless it may not verify.
  const isShown = instance.options.outcomes.onMissing === 'deny'
  const classified = await classifyFailures({ ...run, ...known, ...explained }, { isShown })
  return { findings: withContainers(classified, view), unreported }
}

/** Validate evaluates a pinned template as its Pods spell it too, and may not verify anything itself. */
async function evaluatePodSpelling(
  applied: Applied,
  view: RequestView,
  run: CachedRun,
): Promise<Finding[]> {
  const { request } = view
  const isNeeded = run.instance.options.outcomes.onMissing === 'deny' && getPodTemplate(request)
  if (!isNeeded || !request.addedDigests?.length) return []
  const pinned = showDigests(view)
  const again = await applyPolicies(listMatched(applied), pinned, run)
  const { findings, ofSigners, ofExempt } = await evaluateWithEvidence(again, pinned, run)
  return [...findings, ...ofSigners, ...ofExempt].filter((each) => !each.exempt && !each.failedOpen)
}
