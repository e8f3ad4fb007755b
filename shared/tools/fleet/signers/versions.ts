import type { CosignSpec } from '../../../policy/document/attestors.ts'
import { extensionId } from '../../../signature/sigstore/fulcio.ts'
import { isCommit, isMainBranch, toPattern } from './refs.ts'

/** The extensions whose values are a ref or a commit, or end with one. */
const VERSIONED = [
  'githubWorkflowRef',
  'githubWorkflowSha',
  'sourceRepositoryRef',
  'sourceRepositoryDigest',
  'buildConfigURI',
].map(extensionId)

/**
 * The one tag, commit or short-lived branch that a keyless attestor accepts, or undefined if it may
 * accept the signer's next release. `seen` has subjects that it is known to accept.
 */
export function findOnlyVersion(
  { keyless }: CosignSpec,
  seen: readonly string[],
): string | undefined {
  const [identity, ...others] = keyless?.identities ?? []
  const exact =
    identity?.subject ?? seen.find((each) => identity?.subjectRegExp === `^${toPattern(each)}$`)
  const values = Object.entries(keyless?.additionalExtensions ?? {})
    .filter(([name]) => VERSIONED.includes(extensionId(name)))
    .map(([, value]) => value)
  return [...values, ...(exact !== undefined && others.length === 0 ? [exact] : [])]
    .map((value) => value.replace(/^https:\/\/[^@]+@/, ''))
    .find((ref) => isCommit(ref) || (ref.startsWith('refs/') && !isMainBranch(ref)))
}
