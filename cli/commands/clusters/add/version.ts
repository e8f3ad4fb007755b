import { parseMinor } from '#shared/tools/webhook/version.ts'

/** From this version on, match conditions can have all list functions, such as `sort` and `flatten`. */
const LIST_FUNCTIONS_MINOR = 35

/** Says what Countersign cannot do on an older Kubernetes. Throws for a version that it does not support at all. */
export function warnOfOldVersion(kubernetes: string): string[] {
  if ((parseMinor(kubernetes) ?? LIST_FUNCTIONS_MINOR) >= LIST_FUNCTIONS_MINOR) return []
  return [
    `Kubernetes ${kubernetes} cannot load static webhooks, and lacks newer CEL functions: a match condition or a validation that uses one needs the functions, also during an outage (docs/reference/limits.md#kubernetes-versions)`,
  ]
}
