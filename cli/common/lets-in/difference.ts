import type { PolicySnapshot } from '#shared/deployment/snapshot/policy.ts'
import type { ListedChange } from '#shared/tools/fleet/audit/lets-in.ts'

/** A difference that by itself can only deny more. Beside other policies, it may still let in more. */
export interface Tightening {
  type: 'tightening'
  /**
   * - `new`: the policy is new, or begins to deny.
   * - `images`: it matches more images.
   * - `exception`: it exempts less.
   * - `other`: it matches more requests, or asks for more.
   */
  by: 'new' | 'images' | 'exception' | 'other'
}

export type Difference = ListedChange | Tightening

export const loosening = (message: string): ListedChange => ({ type: 'loosening', message })

export const unclassified = (message: string): ListedChange => ({ type: 'unclassified', message })

export const tightening = (by: Tightening['by']): Tightening => ({ type: 'tightening', by })

export function isListed(difference: Difference): difference is ListedChange {
  return difference.type !== 'tightening'
}

/** The items of `list` that `other` lacks. */
export function without<Item>(
  list: readonly Item[],
  other: readonly Item[],
  getKey: (item: Item) => unknown = (item) => item,
): Item[] {
  const known = new Set(other.map(getKey))
  return list.filter((item) => !known.has(getKey(item)))
}

/** A policy on trial is compared too, or else a change could wait in it unseen until it denies. */
export function namePolicy({ key, denies }: Pick<PolicySnapshot, 'key' | 'denies'>): string {
  return `policy ${key}${denies ? '' : ' (on trial)'}`
}

/** Names the widest globs first, so that a long list cannot hide one. */
export function nameImages(globs: readonly string[]): string {
  const measure = (glob: string) => /[*?[{]/.exec(glob)?.index ?? Number.MAX_SAFE_INTEGER
  return globs.toSorted((a, b) => measure(a) - measure(b)).join(', ')
}

export function toOneLine(expression: string): string {
  return expression.replaceAll(/\s+/g, ' ')
}
