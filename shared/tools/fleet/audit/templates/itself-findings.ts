import { withoutDigest } from '../../../../image/pin.ts'
import { describeSkip } from '../exceptions.ts'
import type { AuditedWorkload, AuditFinding, PodFinding } from '../report.ts'
import { WorkloadIndex } from '../workloads.ts'
import type { EvaluatedWorkload } from './itself.ts'

/** Adds the findings about workloads themselves, as far as those about their Pods do not say the same. */
export function addWorkloadFindings(
  workloads: readonly AuditedWorkload[],
  all: readonly EvaluatedWorkload[],
): AuditedWorkload[] {
  const index = new WorkloadIndex(workloads)
  for (const evaluated of all.filter(({ verdict }) => verdict.findings.length > 0)) {
    const { namespace, owner } = evaluated.template
    index.update(namespace, owner, (workload) => merge(workload, evaluated))
  }
  return index.toList()
}

function merge(workload: AuditedWorkload, evaluated: EvaluatedWorkload): AuditedWorkload {
  const added = evaluated.verdict.findings.flatMap((finding) => {
    const known = workload.findings.filter((each) => mayRepeat(each, finding))
    const rest = known.length === 0 ? finding : dropKnown(finding, known)
    return rest ? attribute(rest, evaluated, workload) : []
  })
  const stillPasses = (key: string) =>
    !added.some(({ policy, policyKind }) => policy === key && policyKind === undefined)
  return {
    ...workload,
    passed: workload.passed.filter(stillPasses),
    findings: [...workload.findings, ...added],
  }
}

/** In a what-if, an old finding must not hide a new one, which changes the exit code. */
function mayRepeat(known: AuditFinding, finding: PodFinding): boolean {
  return (
    known.policy === finding.policy &&
    known.policyKind === finding.policyKind &&
    known.type !== 'not-covered' &&
    (known.type === 'skip') === (finding.type === 'skip') &&
    !(known.passesByTag && known.isNew === false) &&
    (known.isNew === true || finding.isNew !== true)
  )
}

/** Returns the part of a finding that is about other images or exceptions than the known ones. */
function dropKnown(finding: PodFinding, known: readonly AuditFinding[]): PodFinding | undefined {
  const names = known.flatMap(({ images }) => images.map(({ image }) => withoutDigest(image)))
  const isOther = ({ image }: { image: string }) => !names.includes(withoutDigest(image))
  const images = finding.images.filter(isOther)
  if (finding.type !== 'skip')
    return images.length === 0
      ? undefined
      : { ...finding, images, reasons: finding.reasons.filter(isOther) }
  const exceptions = (finding.exceptions ?? []).filter(
    (name) => !known.some((each) => each.exceptions?.includes(name)),
  )
  if (exceptions.length === 0) return undefined
  const rest = images.length > 0 ? images : finding.images
  return { ...finding, message: describeSkip(exceptions), images: rest, exceptions }
}

function attribute(
  finding: PodFinding,
  { template: { self }, operation }: EvaluatedWorkload,
  { pods }: AuditedWorkload,
): AuditFinding {
  const { kind, name } = self
  const attributed = { ...finding, pods: [], template: { kind, name }, isOfWorkload: true as const }
  if (finding.type !== 'fail') return attributed
  const when = operation === 'create' ? 'it is applied' : 'its template changes, as in a restart'
  const message = `the ${kind} itself would fail when ${when}: ${finding.message}`
  return { ...attributed, type: pods.length === 0 ? 'fail' : 'cannot-restart', message }
}
