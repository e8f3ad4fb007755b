import { sha256, toHex, utf8 } from '../../bytes.ts'
import { contradiction } from '../../policy/document/unmatchable.ts'
import {
  type Labels,
  matchesLabels,
  mergeSelectors,
  NAMESPACE_NAME_LABEL,
  withoutEmptyParts,
} from '../../policy/selector.ts'
import type { CompiledPolicy, LabelSelector } from '../../policy/types.ts'
import { PLATFORMS, type PlatformName } from './platforms.ts'

/** This label exempts a namespace from verification. An admission policy limits who may add it. */
export const BREAK_GLASS_LABEL = 'countersign.dev/break-glass'
/** The name of that policy, and of its binding. */
export const BREAK_GLASS_POLICY = 'countersign-break-glass'
/** The names of the policies that write its use into the audit log, and of their bindings. */
export const BREAK_GLASS_RECORDERS = {
  label: 'countersign-break-glass-label',
  pods: 'countersign-break-glass-pods',
}
export const UNVERIFIED_NAMESPACES = ['kube-node-lease', 'kube-system']

/** Excludes the namespaces that must keep working while the functions are down. */
export const SAFE_NAMESPACES: LabelSelector = {
  matchExpressions: [
    { key: 'kubernetes.io/metadata.name', operator: 'NotIn', values: UNVERIFIED_NAMESPACES },
    { key: BREAK_GLASS_LABEL, operator: 'DoesNotExist' },
  ],
}

/** Also excludes the namespaces that a platform keeps for itself. */
export function getSafeSelector(platform: PlatformName | undefined): LabelSelector {
  const exclusion = platform && PLATFORMS[platform].exclusion
  if (exclusion === undefined) return SAFE_NAMESPACES
  return { matchExpressions: [...(SAFE_NAMESPACES.matchExpressions ?? []), exclusion] }
}

/** One exclusion is enough: removing the other by hand must not look like `--no-safe-selectors`. */
export function hasSafeSelector({ matchExpressions = [] }: LabelSelector = {}): boolean {
  return matchExpressions.some(
    ({ key, operator, values = [] }) =>
      key === BREAK_GLASS_LABEL ||
      (operator === 'NotIn' && UNVERIFIED_NAMESPACES.every((name) => values.includes(name))),
  )
}

/** The selectors of one webhook; undefined is none at all. */
export interface Selectors {
  namespaceSelector: LabelSelector | undefined
  objectSelector: LabelSelector | undefined
}

/**
 * Merges a policy's selectors with the configured ones. As in Kyverno, a namespaced policy's
 * webhook selects only its namespace. The function applies that policy's own namespace selector.
 */
export function resolveSelectors(
  { namespace, matchConstraints }: CompiledPolicy,
  configured: Partial<Selectors>,
): Selectors {
  const own =
    namespace === undefined
      ? matchConstraints.namespaceSelector
      : {
          matchExpressions: [
            { key: NAMESPACE_NAME_LABEL, operator: 'In' as const, values: [namespace] },
          ],
        }
  return {
    namespaceSelector: mergeSelectors(own, configured.namespaceSelector),
    objectSelector: mergeSelectors(matchConstraints.objectSelector, configured.objectSelector),
  }
}

/** Why no object can match both selectors; undefined when some can. */
export function selectsNothing({
  namespaceSelector,
  objectSelector,
}: Selectors): string | undefined {
  const namespaces = contradiction(namespaceSelector)
  if (namespaces !== undefined) return `namespaceSelector: ${namespaces}`
  const objects = contradiction(objectSelector)
  return objects === undefined ? undefined : `objectSelector: ${objects}`
}

/** False only if no object matches the selectors of both webhooks. */
export function maySelectBoth(one: Selectors, other: Selectors): boolean {
  const both = {
    namespaceSelector: mergeSelectors(one.namespaceSelector, other.namespaceSelector),
    objectSelector: mergeSelectors(one.objectSelector, other.objectSelector),
  }
  return selectsNothing(both) === undefined
}

/**
 * The key that groups policies by selectors: SHA-256 hex of both as JSON, with fields in the order
 * of the Go structs that Kyverno hashes.
 */
export async function selectorHash({
  namespaceSelector,
  objectSelector,
}: Selectors): Promise<string> {
  const text = JSON.stringify([
    withoutEmptyParts(namespaceSelector) ?? null,
    withoutEmptyParts(objectSelector) ?? null,
  ])
  return toHex(await sha256(utf8(text)))
}

/** True if both selectors of a webhook match an object with these labels. */
export function matchesSelectors(
  selectors: Partial<Record<'namespaceSelector' | 'objectSelector', LabelSelector | undefined>>,
  namespaceLabels: Labels,
  objectLabels: Labels,
): boolean {
  const { namespaceSelector = {}, objectSelector = {} } = selectors
  return (
    matchesLabels(namespaceSelector, namespaceLabels) && matchesLabels(objectSelector, objectLabels)
  )
}
