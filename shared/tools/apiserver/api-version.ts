import type { GroupVersionKind } from '../../admission/types.ts'

type GroupVersion = Pick<GroupVersionKind, 'group' | 'version'>

export const ADMISSION_GROUP = 'admissionregistration.k8s.io'

/** Objects of these groups change the chain itself. */
export const CONFIGURING_GROUPS = [ADMISSION_GROUP, 'apiextensions.k8s.io']

/** `apps/v1`, or `v1` in the core group. */
export function formatApiVersion({ group, version }: GroupVersion): string {
  return group === '' ? version : `${group}/${version}`
}

export function parseGroupVersion(apiVersion: string): GroupVersion {
  const slash = apiVersion.indexOf('/')
  return { group: apiVersion.slice(0, Math.max(slash, 0)), version: apiVersion.slice(slash + 1) }
}

/** `kind` and `apiVersion` as an object has them. */
export function getTypeMeta(gvk: GroupVersionKind) {
  return { kind: gvk.kind, apiVersion: formatApiVersion(gvk) }
}
