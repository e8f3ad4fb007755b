import { WORKLOADS } from '#shared/admission/workloads.ts'

/** The kinds whose images an image policy finds by itself. */
export const WORKLOAD_KINDS: readonly string[] = WORKLOADS.map(({ kind }) => kind)

/** CEL for a Pod, or for the Pod template of a controller. */
export function selectPod(object: string): string {
  return `${object}.spec.?jobTemplate.spec.template.orValue(${object}.spec.?template.orValue(${object}))`
}

/** Controllers are listed, since autogen leaves out ReplicationControllers and rewrites expressions. */
export function resourceRules(kinds: readonly string[]): object[] {
  const selected = WORKLOADS.filter(({ kind }) => kinds.includes(kind))
  return [...new Set(selected.map(({ group }) => group))].map((group) => ({
    apiGroups: [group],
    apiVersions: ['v1'],
    operations: ['CREATE', 'UPDATE'],
    resources: selected
      .filter((each) => each.group === group)
      .flatMap(({ resource }) =>
        resource === 'pods' ? [resource, 'pods/ephemeralcontainers'] : resource,
      ),
  }))
}
