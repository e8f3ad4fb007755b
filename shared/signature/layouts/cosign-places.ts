import { SIGNATURE_BATCH } from '../../limits/signature.ts'
import type { SignatureCheck } from '../check.ts'
import type { FoundSignature, FoundSignatures, ImageSubject } from '../content.ts'
import { SIGN_PREDICATE } from '../statement.ts'
import { attestationTag, signatureTag } from './cosign.ts'
import type { Finder } from './discover.ts'
import { examineLayout, type LayoutResult } from './examine.ts'

/** The places where cosign stores signatures, in the order in which their results are reported. */
export const PLACES = ['tag', 'attestationTag', 'bundle'] as const

/** The search of each place. None rejects. */
export interface CosignLayouts {
  tag(): Promise<LayoutResult>
  /** Absent unless some attestations count as signatures. */
  attestationTag?(): Promise<LayoutResult>
  bundle(): Promise<LayoutResult>
}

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
  subject: ImageSubject,
  { finder, check, thorough }: CosignSearch,
  predicateTypes: readonly string[] = [],
): CosignLayouts {
  const { digest, tagPrefix } = subject
  const expected = [SIGN_PREDICATE, ...predicateTypes]
  const examine = (source: 'tag' | 'bundle', where: string, find: () => Promise<FoundSignatures>) =>
    examineLayout(
      { source, where, find, check, prepare: check.prepare, fitsAttestor: check.fitsAttestor },
      thorough,
    )
  return {
    tag: () => examine('tag', signatureTag(digest, tagPrefix), () => finder.underTag(subject)),
    ...(predicateTypes.length > 0 && {
      attestationTag: () =>
        examine('tag', attestationTag(digest, tagPrefix), () =>
          finder.underAttestationTag(subject, predicateTypes),
        ),
    }),
    bundle: () =>
      examine('bundle', `referrers of ${digest}`, async () =>
        sortLikelyFirst(await finder.amongReferrers(subject, expected)),
      ),
  }
}

/** The tags that the searches of `createCosignLayouts` read. */
export function listSignatureTags(
  { digest, tagPrefix }: ImageSubject,
  predicateTypes: readonly string[] = [],
): string[] {
  const tag = signatureTag(digest, tagPrefix)
  return predicateTypes.length > 0 ? [tag, attestationTag(digest, tagPrefix)] : [tag]
}

/**
 * The fallback tag does not say which of its entries are signatures, and may list a year of daily
 * attestations. Those have manifests of the same few sizes, so the rarest sizes are read first. The
 * order decides only how soon a good signature is found: no entry is left out.
 */
function sortLikelyFirst(found: FoundSignatures): FoundSignatures {
  const { signatures } = found
  if (signatures.length <= SIGNATURE_BATCH) return found
  const counts = new Map<number | undefined, number>()
  for (const { unlabelledSize: size } of signatures)
    if (size !== undefined) counts.set(size, (counts.get(size) ?? 0) + 1)
  const count = ({ unlabelledSize }: FoundSignature) => counts.get(unlabelledSize) ?? 0
  const sorted = signatures.toSorted((a, b) => count(a) - count(b))
  const [rarest = 0] = sorted.map(count)
  const likely = sorted.filter((each) => count(each) === rarest).length
  return { ...found, signatures: sorted, likely }
}
