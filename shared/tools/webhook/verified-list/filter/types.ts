import type { Starts } from '../../../../policy/analysis/glob-starts.ts'

/** A set of images for which one policy certainly requires no signature. */
export interface FilterTerm {
  /** The `policyId` of that policy. */
  policy: string
  /**
   * - `uncovered`: the images that do not match the pattern, and so are outside the policy.
   * - `exempt`: the images that match the pattern of an exception.
   * - `named`: one exempt image, which is far cheaper to test than a regular expression.
   */
  kind: 'uncovered' | 'exempt' | 'named'
  /** A regular expression for an image's full name or, for `named`, that name. */
  pattern: string
  /** Where its images can be. Absent for `uncovered`. */
  starts?: Starts
  /** Absent for all namespaces. */
  namespace?: string
  /** The term applies to Pods created before this time: epoch milliseconds, in whole seconds. */
  until?: number
}

/**
 * Decides which images are left out of the name of a verified list's entry. An image is left out if
 * each of `policies` has a term that matches it.
 */
export interface ImageFilter {
  /** All policies of the webhook, or else `anchor` and those that can overlap one of its terms. */
  policies: readonly string[]
  /** Only images that this policy exempts are left out, so most other policies need no term. */
  anchor?: string | undefined
  terms: readonly FilterTerm[]
  /** Valid terms that the condition lacks. An older webhook may use them. */
  unfit: readonly FilterTerm[]
  /** The terms in `unfit` that would leave out further images, but are past the budget. */
  overBudget: readonly FilterTerm[]
}
