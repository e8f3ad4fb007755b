import { CONTAINER_LISTS } from '#shared/admission/workloads.ts'
import { isRecord } from '#shared/json.ts'

/** Kyverno's anchors by their prefix: `(key)` is `condition`, `<(key)` is `global`, and so on. */
const ANCHORS = {
  '': 'condition',
  '<': 'global',
  '=': 'equality',
  X: 'negation',
  '^': 'existence',
  '+': 'addition',
} as const

export type Anchor = (typeof ANCHORS)[keyof typeof ANCHORS]

/** One entry of a map in a pattern. */
export interface PatternKey {
  written: string
  anchor: Anchor | undefined
  name: string
  pattern: unknown
}

export function listKeys(map: Readonly<Record<string, unknown>>): PatternKey[] {
  return Object.entries(map).map(([written, pattern]) => {
    const [, mark, name = written] = /^([+<=X^]?)\((.+)\)$/.exec(written.trim()) ?? []
    const anchor = Object.entries(ANCHORS).find(([each]) => each === mark)?.[1]
    return { written, anchor, name, pattern }
  })
}

export function hasAnchor(pattern: unknown, ...anchors: readonly Anchor[]): boolean {
  if (Array.isArray(pattern)) return pattern.some((each) => hasAnchor(each, ...anchors))
  return (
    isRecord(pattern) &&
    listKeys(pattern).some(
      (key) => (key.anchor && anchors.includes(key.anchor)) || hasAnchor(key.pattern, ...anchors),
    )
  )
}

/** True if an anchor can make Kyverno skip the rest of the pattern. */
export function canSkip(pattern: unknown): boolean {
  return hasAnchor(pattern, 'condition', 'global')
}

/** Groups the container lists that have the same pattern. Every other key is a group of its own. */
export function groupKeys(keys: readonly PatternKey[]): PatternKey[][] {
  const isContainers = ({ anchor, name, pattern }: PatternKey) =>
    CONTAINER_LISTS.some((each) => each === name) &&
    (anchor === 'equality' || (anchor === undefined && name === 'containers')) &&
    Array.isArray(pattern)
  const groups: PatternKey[][] = []
  for (const key of keys) {
    const same = groups.find(
      ([first]) =>
        first && isContainers(first) && isContainers(key) && isAlike(first.pattern, key.pattern),
    )
    if (same) same.push(key)
    else groups.push([key])
  }
  return groups
}

function isAlike(one: unknown, other: unknown): boolean {
  return JSON.stringify(one) === JSON.stringify(other)
}

/** A pattern for one field, and the path of that field. */
export interface PatternPart {
  pattern: unknown
  path: readonly string[]
}

/**
 * Splits a pattern into one pattern for each field, which together are equivalent to it. Keys that
 * depend on each other through an anchor stay together.
 */
export function splitPattern(pattern: unknown, path: readonly string[] = []): PatternPart[] {
  const [item] = Array.isArray(pattern) ? pattern : []
  if (canSkip(pattern)) return [{ pattern, path }]
  if (isRecord(item)) {
    const inList = [...path.slice(0, -1), `${path.at(-1) ?? ''}[]`]
    return splitPattern(item, inList).map((part) => ({ ...part, pattern: [part.pattern] }))
  }
  const groups = isRecord(pattern) ? groupKeys(listKeys(pattern)) : []
  if (groups.length === 0) return [{ pattern, path }]
  return groups.flatMap((group) => {
    const [key] = group
    if (key === undefined) return []
    const at = group.length > 1 ? ['containers'] : [...path, key.name]
    const isWhole = key.anchor === 'negation' || key.anchor === 'existence'
    const parts = isWhole ? [{ pattern: key.pattern, path: at }] : splitPattern(key.pattern, at)
    return parts.map((part) => ({
      ...part,
      pattern: Object.fromEntries(group.map(({ written }) => [written, part.pattern])),
    }))
  })
}
