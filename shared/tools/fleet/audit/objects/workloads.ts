import type { Owner } from '../../../../admission/owner.ts'
import { grouped } from '../../../grouped.ts'
import type { PodVerdict } from '../evaluate-pod.ts'
import type { AuditedWorkload, AuditFinding } from '../report.ts'
import { type EvaluatedPod, groupByOwner, WorkloadIndex } from '../workloads.ts'
import type { StoredObject } from './stored.ts'

export interface EvaluatedObject {
  object: StoredObject
  verdict: PodVerdict
}

/**
 * Adds what ValidatingPolicies say about Pods and other objects to the workloads of the image
 * policies. A ReplicaSet or Job counts for its controller, and any other object for itself.
 */
export function addObjects(
  workloads: readonly AuditedWorkload[],
  pods: readonly EvaluatedPod[],
  objects: readonly EvaluatedObject[],
): AuditedWorkload[] {
  const index = new WorkloadIndex(workloads)
  const add = (namespace: string, owner: Owner, { passed, findings }: Result) => {
    if (passed.length + findings.length > 0 || index.has(namespace, owner))
      index.update(namespace, owner, (before) => merge(before, passed, findings))
  }
  for (const each of groupByOwner(pods)) add(each.namespace, each, each)
  for (const { object, verdict } of objects) {
    const { self, namespace, controller } = object
    const owner = controller ?? self
    const findings = verdict.findings.map((each) => ({
      ...each,
      message: owner === self ? each.message : `${self.kind} ${self.name}: ${each.message}`,
      pods: [],
    }))
    add(namespace, owner, { passed: verdict.passed, findings })
  }
  return index.toList()
}

type Result = Pick<AuditedWorkload, 'passed' | 'findings'>

/** A policy's finding about the Pods is not repeated for their template. */
function merge(
  workload: AuditedWorkload,
  passed: readonly string[],
  added: readonly AuditFinding[],
): AuditedWorkload {
  const identify = ({ type, policy, policyKind, isNew }: AuditFinding) =>
    JSON.stringify([type, policy, policyKind, isNew])
  const known = grouped(workload.findings, identify)
  const findings = [...workload.findings, ...added.filter((each) => !known.has(identify(each)))]
  const hasFinding = (key: string) =>
    findings.some((each) => each.policyKind && each.policy === key)
  const keys = new Set([...(workload.passedValidating ?? []), ...passed])
  return {
    ...workload,
    findings,
    passedValidating: [...keys].filter((key) => !hasFinding(key)).sort(),
  }
}
