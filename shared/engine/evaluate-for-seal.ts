import type { RequestView } from '../policy/request-view.ts'
import type { IncomingSeal } from '../seal/incoming.ts'
import { type Applied, applyPolicies } from './apply-policies.ts'
import { evaluateAll } from './evaluation.ts'
import { addSigners, isReported } from './evidence-only.ts'
import { isPass } from './excuses.ts'
import type { Finding } from './finding.ts'
import type { CallCache } from './host-calls/call-cache.ts'
import type { EngineRun } from './instance.ts'
import { withFirstOutageMessage, withPinningFailures } from './messages/explain.ts'
import { withFailingImages } from './messages/failing-images.ts'
import { withOtherImages } from './messages/other-images.ts'
import type { Pinning } from './pinning.ts'
import { selectMatching } from './policies-to-evaluate.ts'
import { requireEvidence, selectExempting } from './required.ts'
import type { SealingOptions } from './sealing.ts'

/** What mutate has found out, and seals. */
export interface Evaluation {
  findings: readonly Finding[]
  ofExempt: SealingOptions['ofExempt']
  callCache: CallCache
}

/** Evaluates the policies in the mutate phase, on the object with its digests. */
export async function evaluateForSeal(
  own: Applied,
  { view, failures }: Pinning & { view: RequestView },
  incoming: IncomingSeal,
  sent: EngineRun & { callCache: CallCache },
): Promise<Evaluation> {
  const run = { ...sent, call: addSigners(sent.call) }
  const { call, instance, resolver, callCache } = run
  const { policies, exemptions, findings: settled } = await addEvidenceOnly(own, view, run)
  const evaluated = await evaluateAll(policies, view, { callCache, resolver, exemptions })
  const all = [...settled, ...evaluated]
  const scope = { view, callCache, signers: call.signers }
  const unconditionally = { callCache, resolver, exemptions: new Map() }
  const ofExempt = await evaluateAll(selectExempting(all, scope), view, unconditionally)
  const found = requireEvidence(all, scope)
  const known = { view, callCache, exemptions, resolver }
  const named = withFailingImages(withPinningFailures(found, failures), known)
  const explained = await Promise.all(named.map((each) => withOtherImages(each, known)))
  const worded = withFirstOutageMessage(incoming, explained, instance.options)
  const findings = worded.every(isPass)
    ? worded
    : await (await import('./messages/by-name.ts')).withFinalWording({
        ...run,
        ...known,
        findings: worded,
      })
  // The signers' own webhooks pin and seal for them.
  const isOwn = ({ prepared }: Finding) => isReported(prepared.policy, call)
  return { findings: findings.filter(isOwn), ofExempt: ofExempt.filter(isOwn), callCache }
}

async function addEvidenceOnly(own: Applied, view: RequestView, run: EngineRun): Promise<Applied> {
  if (!run.call.evidenceOnly?.length || own.policies.length === 0) return own
  const matching = await selectMatching(view, run)
  const signers = matching.filter(({ policy }) => !isReported(policy, run.call))
  const added = await applyPolicies(signers, view, run)
  return {
    policies: [...own.policies, ...added.policies],
    exemptions: new Map([...own.exemptions, ...added.exemptions]),
    findings: [...own.findings, ...added.findings],
  }
}
