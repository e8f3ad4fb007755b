import { compareTexts, URL_HASH_SUFFIX } from '../types.ts'

/**
 * The webhooks of MutatingPolicies divide all names among them: each has those from its own first
 * policy up to that of the next webhook. So a policy that no URL names belongs to exactly one.
 */
export interface UrlRange {
  /** The range also has all names before its first policy. */
  isFirst: boolean
  /** Absent in the last webhook. */
  next: string | undefined
  isReinvoked: boolean
  /** A hash of `describeNames` of the policies in the other webhooks. */
  others: string
}

const RANGE = /^(?:[0-9a-f]+-){3}([0-9a-f]+)-([01])([01])(?:\.(.+))?$/

/** Adds the range to the segment with the hashes. */
export function withUrlRange(
  segment: string,
  { others, isFirst, isReinvoked, next }: UrlRange,
): string {
  const range = `-${others}-${Number(isFirst)}${Number(isReinvoked)}${next ? `.${next}` : ''}`
  return segment.slice(0, -URL_HASH_SUFFIX.length) + range + URL_HASH_SUFFIX
}

export function parseUrlRange(segment: string): UrlRange | undefined {
  const [, others, first, again, next] = RANGE.exec(segment.slice(0, -URL_HASH_SUFFIX.length)) ?? []
  return others === undefined
    ? undefined
    : { others, isFirst: first === '1', isReinvoked: again === '1', next }
}

export function describeNames(names: readonly string[]): string {
  return [...new Set(names)].sort(compareTexts).join('/')
}
