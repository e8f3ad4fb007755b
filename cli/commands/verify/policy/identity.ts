import { badInput } from '#cli/common/errors.ts'
import {
  explainDeadPattern,
  explainSubject,
  explainWideIssuer,
  explainWidePattern,
  isAnchored,
} from '#cli/common/identities/mistakes.ts'
import { quoteForShell } from '#cli/common/output/shell.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import type { CosignSpec } from '#shared/policy/document/attestors.ts'
import type { SignerIdentity } from '#shared/signature/types.ts'
import { printable } from '#shared/text.ts'
import { toPattern, toReleasesPattern } from '#shared/tools/fleet/signers/refs.ts'
import { findOnlyVersion } from '#shared/tools/fleet/signers/versions.ts'

export type Keyless = NonNullable<CosignSpec['keyless']>

const PATTERN = '--certificate-identity-regexp'

/**
 * Throws `CommandError` for an identity that strangers can match, or that `lint` would warn of.
 * `seen` is the identity that has signed the image.
 */
export function checkIdentity(keyless: Keyless, seen: SignerIdentity): void {
  const { issuer, issuerRegExp, subject, subjectRegExp } = keyless.identities[0] ?? {}
  if (issuerRegExp && (!isAnchored(issuerRegExp) || explainWideIssuer(issuerRegExp))) {
    throw refusal(
      `--certificate-oidc-issuer-regexp also matches other issuers, each of which could vouch for this identity. If the vendor signs with this issuer, use --certificate-oidc-issuer ${quote(seen.issuer ?? '')}`,
    )
  }
  const mistake = subject && explainSubject(issuer, subject, PATTERN)
  if (mistake) throw refusal(`--certificate-identity: ${mistake}`)
  if (!subjectRegExp) return
  // No stranger's run has the vendor's repository, whatever its subject is.
  const hasOwner = keyless.additionalExtensions?.githubWorkflowRepository !== undefined
  const flaw = findFlaw(subjectRegExp, seen, hasOwner)
  if (flaw === undefined) return
  const advised = quote(advisePattern(subjectRegExp, seen))
  throw refusal(
    `${PATTERN} ${flaw}. The image is signed by ${printable(seen.signer)}. If that is the vendor, use ${PATTERN} ${advised}`,
  )
}

function findFlaw(pattern: string, { issuer = '' }: SignerIdentity, hasOwner = false) {
  if (explainDeadPattern(issuer, pattern, PATTERN))
    return 'is written like a glob, but in a regular expression * only repeats the character before it'
  if (hasOwner) return undefined
  if (explainWidePattern([issuer], pattern, PATTERN))
    return 'would trust strangers, because it also matches their identities'
  return isAnchored(pattern)
    ? undefined
    : 'is not anchored with ^ and $, so it may also match the identities of strangers'
}

/** Anchors the vendor's own pattern if that is enough, and otherwise describes the signer that was seen. */
function advisePattern(pattern: string, seen: SignerIdentity): string {
  const bare = pattern.replace(/^\^/, '').replace(/(?<!\\)\$$/, '')
  // Without a delimiter, `acme/shop` would also stand for `acme/shop-fork`.
  const ends = ['', '/.*', '@.*', ...(/[/@]$|@refs\//.test(bare) ? ['.*'] : [])]
  const anchored = [
    ...ends.map((end) => `^${bare}${end}$`),
    ...(bare[0] === '@' ? [`^.+${bare}$`] : []),
  ]
  const fitting = anchored.find((each) => matches(each, seen.signer) && !findFlaw(each, seen))
  return fitting ?? findReleasesPattern(seen.signer) ?? `^${toPattern(seen.signer)}$`
}

function matches(pattern: string, text: string): boolean {
  try {
    return compileRegex(pattern).test(text)
  } catch {
    // Anchors can make a valid pattern invalid, as before `(?i)`.
    return false
  }
}

/** The pattern for the workflow of this subject at any release. */
function findReleasesPattern(subject: string): string | undefined {
  const [, workflow = '', ref = ''] = /^(https:\/\/[^@]+@)(.+)$/s.exec(subject) ?? []
  const releases = toReleasesPattern(ref)
  return releases && `^${toPattern(workflow)}${releases}$`
}

/** Warns of an identity that the vendor's next release will not have. */
export function describeOnlyVersion(keyless: Keyless, seen: SignerIdentity): string | undefined {
  const version = findOnlyVersion({ keyless }, [seen.signer])
  if (version === undefined) return undefined
  const isBySubject = findOnlyVersion({ keyless: { identities: keyless.identities } }, [
    seen.signer,
  ])
  const pattern = isBySubject && findReleasesPattern(seen.signer)
  const { githubWorkflowRef: ref, githubWorkflowSha: sha } = keyless.additionalExtensions ?? {}
  const steps = [
    ...(isBySubject
      ? [`name the identity with ${PATTERN}${pattern ? ` ${quote(pattern)}` : ''}`]
      : []),
    ...(ref === undefined ? [] : ['leave out --certificate-github-workflow-ref']),
    ...(sha === undefined ? [] : ['leave out --certificate-github-workflow-sha']),
  ]
  return `the policy accepts only what was signed at ${version}. For other releases too, ${steps.join(', and ')}`
}

function quote(text: string): string {
  return printable(quoteForShell(text))
}

function refusal(reason: string) {
  return badInput(`the image is verified, but no policy is printed: ${reason}`)
}
