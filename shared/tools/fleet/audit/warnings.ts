import type { Owner } from '../../../admission/owner.ts'
import { compareTexts } from '../../../policy/types.ts'
import type { AuditedWorkload, AuditWarning, ClusterAudit } from './report.ts'
import { WorkloadIndex } from './workloads.ts'

/** A warning, and the top owner that it is about. */
export interface OwnedWarning {
  namespace: string
  owner: Owner
  warning: AuditWarning
}

/** Adds each distinct warning to its workload, in an order that does not depend on the Pods. */
export function addWarnings(
  workloads: readonly AuditedWorkload[],
  owned: readonly OwnedWarning[],
): AuditedWorkload[] {
  const index = new WorkloadIndex(workloads)
  for (const { namespace, owner, warning } of owned) {
    index.update(namespace, owner, (workload) => {
      const others = workload.warnings?.filter(({ message }) => message !== warning.message) ?? []
      const warnings = [...others, warning].sort((a, b) => compareTexts(a.message, b.message))
      return { ...workload, warnings }
    })
  }
  return index.toList()
}

/** What is wrong and what to do, as one sentence. */
export function describeWarning({ message, fix }: AuditWarning): string {
  return `${message}; to fix it, ${fix}`
}

/** A sentence for each warning of a cluster, which starts with the workload. */
export function describeWarnings({ workloads }: ClusterAudit): string[] {
  return workloads.flatMap(({ namespace, kind, name, warnings = [] }) =>
    warnings.map((each) => `${namespace}/${kind}/${name}: ${describeWarning(each)}`),
  )
}
