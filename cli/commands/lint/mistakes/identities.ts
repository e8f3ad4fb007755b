import {
  explainDeadPattern,
  explainIssuer,
  explainMissingAnchor,
  explainOpenClusters,
  explainSubject,
  explainWideIssuer,
  explainWidePattern,
  listPublicIssuers,
} from '#cli/common/identities/mistakes.ts'
import { extensionId } from '#shared/signature/sigstore/fulcio.ts'
import type { Identity } from '#shared/signature/types.ts'
import { toPattern } from '#shared/tools/fleet/signers/refs.ts'

const PATTERN_FIELD = 'subjectRegExp:'

/** How the policy uses the identity. */
interface Use {
  isTrusted: boolean
  hasOwnRoots: boolean
}

/** The certificate extensions that name the repository of a run, or its owner. */
export const SOURCE_EXTENSIONS = [
  'githubWorkflowRepository',
  'sourceRepositoryURI',
  'sourceRepositoryIdentifier',
  'sourceRepositoryOwnerURI',
  'sourceRepositoryOwnerIdentifier',
  'buildConfigURI',
  'tokenSubject',
].map(extensionId)

/** The certificate extensions that tie an identity to its owner, whatever its subject is. */
const OWNER_EXTENSIONS = [...SOURCE_EXTENSIONS, extensionId('buildSignerURI')]

/**
 * Explains the fields of an identity that can never match. If the policy trusts the identity, it
 * also explains those that match too much, which in a block list only denies more. The certificates
 * of a company's own roots have no issuer, so only a pattern for every issuer matches them.
 */
export function explainIdentity(
  { issuer, issuerRegExp, subject, subjectRegExp, extensions = {} }: Identity,
  { isTrusted, hasOwnRoots }: Use,
): { field: string; message: string }[] {
  const hasOwner = Object.keys(extensions).some((name) =>
    OWNER_EXTENSIONS.includes(extensionId(name)),
  )
  const anyIssuer = isTrusted && issuerRegExp && explainWideIssuer(issuerRegExp)
  const subjects = subjectRegExp ?? `^${toPattern(subject ?? '')}$`
  const anyCluster = isTrusted && issuerRegExp && explainOpenClusters(issuerRegExp, subjects)
  const issuers = issuer
    ? [issuer]
    : issuerRegExp && !anyIssuer
      ? listPublicIssuers(issuerRegExp)
      : []
  const explainWide = (pattern: string) => {
    if (!isTrusted || hasOwner) return undefined
    return explainWidePattern(issuers, pattern, PATTERN_FIELD) || explainMissingAnchor(pattern)
  }
  const messages = {
    issuer: issuer && explainIssuer(issuer),
    issuerRegExp: !hasOwnRoots && (anyIssuer || anyCluster),
    // The loader warns of a `*`.
    subject: subject && !subject.includes('*') && explainSubject(issuer, subject, PATTERN_FIELD),
    subjectRegExp:
      subjectRegExp &&
      (explainDeadPattern(issuer, subjectRegExp, PATTERN_FIELD) ?? explainWide(subjectRegExp)),
  }
  return Object.entries(messages).flatMap(([field, message]) => (message ? { field, message } : []))
}
