import type { Formula } from './cel/formula.ts'
import { or } from './cel/logic.ts'
import { fitsPattern, hasOwnWildcard, isAlwaysQuantity, isQuantity, matchesRegex } from './texts.ts'
import { compare, constant, type Data, type Value } from './values.ts'

// Kyverno also interprets wildcards, quantities and durations in the object's own values, which
// would take long CEL to reproduce. This file uses simpler comparisons. Where their result could
// differ from Kyverno's, they err towards denying the request.

/** Says in which direction a comparison may differ from Kyverno's. */
export interface Strictness {
  /** The result of the comparison that brings a request closer to a denial. */
  denyingResult: boolean
  note: (message: string) => void
}

const NOTES = {
  plain:
    "the policy is stricter than Kyverno, because * and ? in the object's value are not wildcards here",
  matching:
    'the policy is stricter than Kyverno. Kyverno reads * and ? in a value of the object as wildcards, so here every value with * or ? counts as a match',
  rbac: 'only the wildcards of RBAC, such as *, count as a match. Kyverno also matches a value such as g?t, but that grants nothing in RBAC',
  amounts:
    'the policy is stricter than Kyverno, because the values are compared as text, so 60s differs from 1m',
}

/** Returns the strictness for a comparison whose result is negated. */
export function invert(strictness: Strictness): Strictness {
  return { ...strictness, denyingResult: !strictness.denyingResult }
}

/** Lists the parts of a string that come from the request and may contain `*` or `?`. */
function listFreeTexts(text: Value): Data[] {
  if (text.kind !== 'data') return []
  if (text.parts) return text.parts.flatMap(listFreeTexts)
  return text.type.form === undefined ? [text] : []
}

/**
 * Adjusts `fits`, a comparison that ignores the wildcards which Kyverno would read in `texts`. If a
 * match leads to a denial, any text with a wildcard counts as a match.
 */
export function allowForWildcards(
  fits: Formula,
  texts: readonly Value[],
  { denyingResult, note }: Strictness,
): Formula {
  const free = texts.flatMap(listFreeTexts)
  if (fits === true || free.length === 0) return fits
  note(denyingResult ? NOTES.matching : NOTES.plain)
  return denyingResult ? or(fits, ...free.map((text) => matchesRegex(text, '[*?]'))) : fits
}

/** A string is one of the members, or fits one that has wildcards. */
export function isListed(text: Value, members: readonly string[], strictness: Strictness): Formula {
  const fits = or(...members.map((member) => fitsPattern(text, constant(member))))
  if (members.length === 0 || fits === true) return fits
  if (text.kind !== 'data' || !text.type.isRbacGrant || !strictness.denyingResult) {
    const coversMember =
      hasOwnWildcard(text) && or(...members.map((member) => fitsPattern(constant(member), text)))
    return allowForWildcards(or(fits, coversMember), [text], strictness)
  }
  // Many roles grant `*/scale`. Denying every wildcard would block them, so only the wildcards that
  // RBAC itself would match with a member count.
  strictness.note(NOTES.rbac)
  const wildcards = [
    '*',
    ...members.flatMap((member) => /\/.+/.exec(member) ?? []).map((end) => `*${end}`),
  ]
  return or(fits, ...wildcards.map((each) => compare(text, '==', constant(each))))
}

/**
 * Compares two strings of the request as plain text. Returns undefined if that could admit a
 * request which Kyverno denies.
 */
export function equalsAsText(a: Value, b: Value, strictness: Strictness): Formula | undefined {
  if (a.kind !== 'data' || b.kind !== 'data' || strictness.denyingResult) return undefined
  if (isAlwaysQuantity(a) || isAlwaysQuantity(b) || hasOwnWildcard(b)) return undefined
  if (isQuantity(a) !== false && isQuantity(b) !== false) strictness.note(NOTES.amounts)
  return allowForWildcards(compare(a, '==', b), [b], strictness)
}
