import type { SignatureCheck } from '../check.ts'
import type { Subject } from '../content.ts'
import { SIGN_PREDICATE } from '../statement.ts'
import { signatureTag } from './cosign.ts'
import type { Finder } from './discover.ts'
import { examineLayout, type LayoutResult } from './examine.ts'

/** The searches of both places where cosign stores signatures. Neither rejects. */
export type CosignLayouts = Readonly<Record<'tag' | 'bundle', () => Promise<LayoutResult>>>

export interface CosignSearch {
  finder: Finder
  check: SignatureCheck
  thorough: boolean
}

/**
 * The searches for the signatures of a manifest. Statements of the `predicateTypes` count as
 * signatures too.
 */
export function createCosignLayouts(
  subject: Subject,
  { finder, check, thorough }: CosignSearch,
  predicateTypes: readonly string[] = [],
): CosignLayouts {
  const { digest, tagPrefix } = subject
  const expected = [SIGN_PREDICATE, ...predicateTypes]
  const common = { check, prepare: check.prepare, fitsAttestor: check.fitsAttestor }
  return {
    tag: () =>
      examineLayout(
        {
          source: 'tag',
          where: signatureTag(digest, tagPrefix),
          find: () => finder.underTag(subject),
          ...common,
        },
        thorough,
      ),
    bundle: () =>
      examineLayout(
        {
          source: 'bundle',
          where: `referrers of ${digest}`,
          find: () => finder.amongReferrers(subject, expected),
          ...common,
        },
        thorough,
      ),
  }
}
