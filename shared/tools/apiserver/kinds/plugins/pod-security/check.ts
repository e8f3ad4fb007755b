import { fieldAt, stringAt } from '../../../../../json/fields.ts'
import type { JsonObject, JsonValue } from '../../../../../json.ts'

/** A Pod or pod template, and the version of the Pod Security Standards that it is held to. */
export interface CheckedPod {
  spec: JsonObject
  annotations: JsonObject
  /** Init, regular and ephemeral, in that order. */
  containers: JsonObject[]
  minor: number
}

/** Printed as `reason (detail)`. */
export type PodViolation = readonly [reason: string, detail: string]

export type PodCheck = (pod: CheckedPod) => PodViolation | undefined

/** The version of the standards from which a user namespace excuses some violations. */
export const USER_NAMESPACES_SINCE = 35

/** Skips a check for a Pod whose root user has no privileges on the node. */
export function unlessUserNamespace(check: PodCheck): PodCheck {
  return (pod) =>
    pod.minor >= USER_NAMESPACES_SINCE && pod.spec.hostUsers === false ? undefined : check(pod)
}

/** A field of the security context of a container or a Pod's spec. */
export function setting(holder: JsonObject, ...path: string[]): JsonValue | undefined {
  return fieldAt(holder, 'securityContext', ...path)
}

/** Those of the holders in which `find` finds something, and all that it found: sorted, each once. */
export function offending(
  holders: JsonObject[],
  find: (holder: JsonObject) => JsonValue[],
): { holders: JsonObject[]; values: string[] } {
  const guilty = holders.filter((holder) => find(holder).length > 0)
  return { holders: guilty, values: [...new Set(guilty.flatMap(find).map(String))].sort() }
}

export function unlisted(
  values: (JsonValue | undefined)[],
  allowed: readonly JsonValue[],
): JsonValue[] {
  return values.filter((value) => value !== undefined).filter((value) => !allowed.includes(value))
}

export function plural(noun: string, items: readonly unknown[]): string {
  return items.length === 1 ? noun : `${noun}s`
}

export function uses(subjects: readonly unknown[]): string {
  return subjects.length === 1 ? 'uses' : 'use'
}

export function quoted(values: readonly string[]): string {
  return `"${values.join('", "')}"`
}

/** `container "a"` or `containers "a", "b"`; empty for none. */
export function named(items: JsonObject[], noun = 'container'): string {
  if (items.length === 0) return ''
  return `${plural(noun, items)} ${quoted(items.map((item) => stringAt(item, 'name')))}`
}

/** `pod and container "a"`, where the spec stands for the Pod; empty for none. */
export function setters(holders: JsonObject[], spec: JsonObject): string {
  const containers = named(holders.filter((holder) => holder !== spec))
  return [holders.includes(spec) && 'pod', containers].filter(Boolean).join(' and ')
}

/** Returns a violation, unless `who` is empty. */
export function toViolation(reason: string, who: string, what: string): PodViolation | undefined {
  return who === '' ? undefined : [reason, `${who} ${what}`]
}
