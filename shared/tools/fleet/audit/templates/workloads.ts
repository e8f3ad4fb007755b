import { withoutDigest } from '../../../../image/pin.ts'
import { isMutatingKind } from '../../../../policy/types.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import type { AuditedWorkload, AuditFinding, PodFinding } from '../report.ts'
import { WorkloadIndex } from '../workloads.ts'
import type { Template } from './list.ts'

export interface EvaluatedTemplate {
  template: Pick<Template, 'self' | 'owner' | 'namespace'>
  /** Of the image policies about its Pod. */
  verdict: PodVerdict
  /** Of the other kinds of policy about its Pod, and of all policies about its ReplicaSet or Job. */
  validated: readonly { kind: string; verdict: PodVerdict }[]
}

/** Adds what policies say about the Pods that templates would make, unless it is known already. */
export function addTemplates(
  workloads: readonly AuditedWorkload[],
  templates: readonly EvaluatedTemplate[],
): AuditedWorkload[] {
  const index = new WorkloadIndex(workloads)
  for (const evaluated of templates) {
    const { namespace, owner } = evaluated.template
    index.update(namespace, owner, (workload) => merge(workload, evaluated))
  }
  return index.toList()
}

function merge(workload: AuditedWorkload, evaluated: EvaluatedTemplate): AuditedWorkload {
  const { template, verdict, validated } = evaluated
  const isIdle = workload.pods.length === 0
  const findings = [...workload.findings]
  for (const made of [{ kind: 'Pod', verdict }, ...validated]) {
    for (const finding of made.verdict.findings) {
      if (finding.type === 'not-covered' && !isIdle) continue
      if (findings.some((known) => covers(known, finding))) continue
      findings.push(attribute(finding, made.kind, template, isIdle))
    }
  }
  const listPassed = (keys: readonly string[], isValidating: boolean) =>
    [...new Set(keys)]
      .filter((key) =>
        findings.every(
          (each) =>
            each.policy !== key ||
            isMutatingKind(each.policyKind) ||
            Boolean(each.policyKind) !== isValidating,
        ),
      )
      .sort()
  const { passedValidating = [] } = workload
  const validatedKeys = validated.flatMap((each) => each.verdict.passed)
  return {
    ...workload,
    ...(isIdle && { isIdle }),
    passed: listPassed([...workload.passed, ...verdict.passed], false),
    ...(passedValidating.length + validatedKeys.length > 0 && {
      passedValidating: listPassed([...passedValidating, ...validatedKeys], true),
    }),
    findings,
  }
}

/** Beside Pods that run, a template that fails means that they cannot be replaced. */
function attribute(
  finding: PodFinding,
  made: string,
  { self, owner }: EvaluatedTemplate['template'],
  isIdle: boolean,
): AuditFinding {
  const attributed = { ...finding, pods: [], template: { kind: self.kind, name: self.name } }
  if (finding.type !== 'fail') return attributed
  const subject = self === owner ? made : `${made} of ${self.kind} ${self.name}`
  const message = `a new ${subject} would fail: ${finding.message}`
  return { ...attributed, type: isIdle ? 'fail' : 'cannot-restart', message }
}

/** True if fixing the known finding is the next step for the other one too. */
function covers(known: AuditFinding, finding: PodFinding): boolean {
  const identify = ({ type, policy, policyKind, exceptions }: PodFinding) =>
    JSON.stringify([type === 'cannot-restart' ? 'fail' : type, policy, policyKind, exceptions])
  const images = known.images.map(({ image }) => withoutDigest(image))
  return (
    identify(known) === identify(finding) &&
    (known.isNew === true || finding.isNew !== true) &&
    (finding.policy === undefined ||
      finding.images.every(({ image }) => images.includes(withoutDigest(image))))
  )
}
