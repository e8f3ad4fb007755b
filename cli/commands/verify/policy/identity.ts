import {
  explainDeadPattern,
  explainSubject,
  explainWideIssuer,
  explainWidePattern,
  isAnchored,
} from '#cli/common/identities/mistakes.ts'
import { compileRegex } from '#shared/cel/regex/engine.ts'
import { parse } from '#shared/cel/regex/parse.ts'
import type { SignerIdentity } from '#shared/signature/types.ts'
import type { Keyless } from '#shared/tools/fleet/signers/github.ts'
import { widenSubject } from '#shared/tools/fleet/signers/refs.ts'
import { listOutlines } from '#shared/tools/pattern-outlines.ts'
import type { VerifyRun } from '../run.ts'
import { changeLine, Refusal } from './advice.ts'

export const PATTERN = '--certificate-identity-regexp'
const ISSUER = '--certificate-oidc-issuer'

/** The start of a pattern that spells out an owner on GitHub. No text after it makes it a stranger's. */
const WHOLE_OWNER = /^\^https:\/\/github\.com\/[\w-]+\//

/**
 * Throws `Refusal` for an identity that strangers can match, or that `lint` would warn of. `seen` is
 * the identity that has signed the image, and may therefore be such a stranger.
 */
export function checkIdentity(keyless: Keyless, seen: SignerIdentity, run: VerifyRun): void {
  const { issuer, issuerRegExp, subject, subjectRegExp } = keyless.identities[0] ?? {}
  const mistake = subject && explainSubject(issuer, subject, PATTERN)
  if (mistake) throw new Refusal(`--certificate-identity: ${mistake}`)
  // No stranger's run has the vendor's repository, whatever its subject is.
  const hasOwner = keyless.additionalExtensions?.githubWorkflowRepository !== undefined
  const flaw = subjectRegExp && findFlaw(subjectRegExp, seen, hasOwner)
  const isAnyIssuer = issuerRegExp && (!isAnchored(issuerRegExp) || explainWideIssuer(issuerRegExp))
  const fixes: { flag: string; reason: string; add: string[] }[] = []
  if (isAnyIssuer) {
    const reason = 'also matches other issuers, each of which could vouch for this identity'
    fixes.push({ flag: `${ISSUER}-regexp`, reason, add: [ISSUER, seen.issuer ?? ''] })
  }
  if (flaw) {
    const { pattern, dropped } = advisePattern(subjectRegExp, seen, hasOwner)
    const lost = dropped.length > 0 ? `. The line below does not keep ${dropped.join(' or ')}` : ''
    fixes.push({ flag: PATTERN, reason: flaw + lost, add: [PATTERN, pattern] })
  }
  if (fixes.length === 0) return
  throw new Refusal(
    fixes.map(({ flag, reason }) => `${flag} ${reason}`).join(', and '),
    `the image is signed by ${seen.signer}. If that is the vendor, run:`,
    changeLine(
      run,
      fixes.map(({ flag }) => flag),
      ...fixes.flatMap(({ add }) => add),
    ),
  )
}

function findFlaw(pattern: string, seen: SignerIdentity, hasOwner: boolean) {
  const { issuer = '', extensions } = seen
  if (explainDeadPattern(issuer, pattern, PATTERN))
    return 'is written like a glob, but in a regular expression * only repeats the character before it'
  if (hasOwner) return undefined
  if (explainWidePattern([issuer], pattern, PATTERN))
    return 'would trust strangers, because it also matches their identities'
  // With a dash for its last dot but one, an address is in a domain that anybody may register.
  const lookalike = seen.signer.replace(/^([^:/]+@[^@/]+)\.(?=[^.]+\.[^.]+$)/, '$1-')
  if (lookalike !== seen.signer && tryPattern(pattern, lookalike))
    return `also matches ${lookalike}, because a dot without a backslash is any character`
  if (splitAlternatives(pattern).every(isAnchored)) return undefined
  return extensions && listOutlines(parse(pattern).node).every((each) => WHOLE_OWNER.test(each))
    ? undefined
    : 'is not anchored with ^ and $, so it may also match the identities of strangers'
}

/**
 * Anchors each alternative of the vendor's pattern, since its next release may need another than
 * this one. If none that is safe matches the signer that was seen, that signer is added.
 */
function advisePattern(given: string, seen: SignerIdentity, hasOwner: boolean) {
  const [, flags = '', rest = ''] = /^(\(\?i\))?(.*)$/s.exec(given) ?? []
  const fits = (bare: string) => tryPattern(`^${flags}${bare}$`, seen.signer)
  const isSafe = (bare: string) =>
    fits(bare) !== undefined && !findFlaw(`^${flags}${bare}$`, seen, hasOwner)
  const kept: string[] = []
  const dropped: string[] = []
  for (const alternative of splitAlternatives(rest)) {
    const safe = listCompletions(alternative).filter(isSafe)
    const best = safe.find(fits) ?? safe[0]
    if (best !== undefined) kept.push(best)
    else if (given.includes('|')) dropped.push(alternative)
  }
  if (!kept.some(fits)) kept.push(widenSubject(seen.signer))
  return { pattern: `^${flags}${kept.length > 1 ? `(${kept.join('|')})` : kept[0]}$`, dropped }
}

/** What may stand between `^` and `$` for this pattern, the narrowest first. */
function listCompletions(pattern: string): string[] {
  const bare = pattern
    .replace(/^\^/, '')
    .replace(/^\.\*(?=https|github)/, '')
    .replace(/(?<!\\)\$$/, '')
    .replaceAll(/(?<=(?<!\\)[\w/@-]|\\\.)\*/g, '.*')
    .replace(/@[^@/]*$/, (domain) => domain.replaceAll(/(?<=[\w)])\.(?=[\w(])/g, '\\.'))
  const starts = bare[0] === '@' ? ['.+'] : ['', 'https://', String.raw`https://github\.com/`]
  // Without a delimiter, `acme/shop` would also stand for `acme/shop-fork`.
  const ends = ['', '/.*', '@.*', ...(/[/@]$|@refs\//.test(bare) ? ['.*'] : [])]
  // In `@refs/(heads/main|tags/v)`, a choice that was not seen needs the open end.
  if (ends.includes('.*') && /[/@]v?([|)].*)?$/.test(bare.replace(/^.*@refs/, '')))
    ends.unshift('.*')
  return starts.flatMap((start) => ends.map((end) => start + bare + end))
}

/** Splits a pattern at each `|` outside parentheses. */
function splitAlternatives(pattern: string): string[] {
  const parts = ['']
  let depth = 0
  for (const [token] of pattern.matchAll(/\\.|\[(?:\\.|[^\]])+\]|./gs)) {
    depth += Number(token === '(') - Number(token === ')')
    if (token === '|' && depth === 0) parts.push('')
    else parts[parts.length - 1] += token
  }
  return parts
}

/** Whether the pattern matches, or undefined if changing it has made it invalid. */
function tryPattern(pattern: string, text: string): boolean | undefined {
  try {
    return compileRegex(pattern).test(text)
  } catch {
    return undefined
  }
}
