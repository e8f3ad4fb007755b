import { withoutDigest } from '../../../../image/pin.ts'
import { isMutatingKind } from '../../../../policy/types.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import type { AuditedWorkload, AuditFinding, PodFinding } from '../report.ts'
import { WorkloadIndex } from '../workloads.ts'
import type { Template } from './list.ts'

export interface EvaluatedTemplate {
  template: Pick<Template, 'self' | 'owner' | 'namespace'>
  /** The verdict of the image policies on the template's Pod. */
  verdict: PodVerdict
  /**
   * The verdicts of ValidatingPolicies and MutatingPolicies on the template's Pod, and of all
   * policies on its ReplicaSet or Job.
   */
  validated: readonly { kind: string; verdict: PodVerdict }[]
}

/**
 * Adds the findings about the Pods that templates would create, unless a workload has them already.
 */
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
      findings.push(attributeToTemplate(finding, made.kind, template, isIdle))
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

/**
 * Attributes a finding to a template. If the workload has running Pods, a failure becomes
 * `cannot-restart`.
 */
function attributeToTemplate(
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

/** True if `finding` would only repeat `known`. */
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
