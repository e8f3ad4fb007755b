import { matchConditions } from '../../policy/evaluate.ts'
import type { PreparedPolicy } from '../../policy/prepare.ts'
import { type RequestView, viewOf } from '../../policy/request-view.ts'
import { matchesObject } from '../../policy/selector.ts'
import { changesVerdict } from '../../policy/update/affected.ts'
import { mayBringUnlisted } from '../../policy/update/unlisted-images.ts'
import { applyConditions, evaluateAll, type Finding } from '../evaluation.ts'
import type { Inquiry } from '../facts/inquiry.ts'
import type { CallLedger } from '../facts/ledger.ts'
import { requireEvidence } from '../required.ts'

/** What the old object is asked about with. The ledger is that of the request, so that both are judged by the same facts. */
export interface StandingOptions {
  ledger: CallLedger
  inquiry: Inquiry
  now: () => number
  counting: ReadonlySet<string> | undefined
}

/**
 * The findings, with those marked as standing that were true of the object before an UPDATE without a new image: whoever scales it, labels it
 * or takes a finalizer off did not bring them about. An old object that cannot be judged for want of an answer excuses only an
 * update on which no answer could have had any bearing.
 */
export async function markStanding(
  findings: readonly Finding[],
  subject: RequestView,
  options: StandingOptions,
): Promise<Finding[]> {
  if (subject.update === undefined) return [...findings]
  const { unchanged } = subject.update
  const bad = findings.filter(
    (each) => isBad(each) && !mayBringUnlisted(each.prepared, subject, unchanged),
  )
  const before = await judgeBefore(
    bad.map(({ prepared }) => prepared),
    unchanged,
    options,
  )
  return findings.map((finding) => {
    const old = before.get(finding.prepared)
    const isStanding =
      bad.includes(finding) && old !== undefined && stands(old, finding, subject, options)
    return isStanding ? { ...finding, standing: true } : finding
  })
}

function stands(
  old: Finding,
  found: Finding,
  subject: RequestView,
  { inquiry: { isInDoubt }, ledger }: StandingOptions,
): boolean {
  // A failure that names an image is one for want of evidence: that is a breach only where somebody looked and could tell.
  const isSure =
    old.image === undefined || (ledger.evidence(old.image) === 'attempted' && !isInDoubt)
  if (old.status === 'fail' && isSure) return true
  if (old.status !== found.status || old.message !== found.message) return false
  if (!isInDoubt) return true
  // Without its namespace it is not even known whether the policy was about the old object.
  return subject.namespace.state.status !== 'unknown' && !changesVerdict(found.prepared, subject)
}

/** What the policies find of the object as it was; nothing where they were not about it. */
async function judgeBefore(
  policies: readonly PreparedPolicy[],
  unchanged: RequestView,
  { ledger, inquiry, now, counting }: StandingOptions,
): Promise<Map<PreparedPolicy, Finding>> {
  const created = viewOf({ ...unchanged.request, operation: 'CREATE', oldObject: null }, unchanged)
  const applied = policies
    .filter(({ policy }) => matchesObject(policy.matchConstraints.objectSelector, created.request))
    .map((each) => applyConditions([each], askedOf(each, created, unchanged), now, counting))
  const evaluated = await evaluateAll(
    applied.flatMap((each) => each.policies),
    unchanged,
    { ledger, inquiry, exemptions: new Map(applied.flatMap((each) => [...each.exemptions])) },
  )
  const settled = applied.flatMap((each) => each.findings)
  const found = requireEvidence([...settled, ...evaluated], unchanged, ledger)
  return new Map(found.map((finding) => [finding.prepared, finding]))
}

/**
 * Whether a policy was about an object is asked as on its creation: conditions often let pass what an update leaves alone. Those that cannot
 * do without an old object are asked about an update that changes nothing.
 */
function askedOf(
  prepared: PreparedPolicy,
  created: RequestView,
  unchanged: RequestView,
): RequestView {
  return matchConditions(prepared, created).status === 'error' ? unchanged : created
}

function isBad({ status, failedOpen }: Finding): boolean {
  return (status === 'fail' || status === 'error') && failedOpen === undefined
}
