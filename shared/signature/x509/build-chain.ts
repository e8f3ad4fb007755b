import { equal } from '../../bytes.ts'
import { MAX_CERTIFICATES } from '../../limits/signature.ts'
import { type Certificate, describeCertificate } from './certificate.ts'
import { isIssuedBy, isSelfIssued, whyNotAuthority, whyNotFor } from './chain.ts'
import { checkConstraints } from './constraints.ts'
import {
  type Failure,
  whyUnsupportedAnchor,
  whyUnsupportedExtension,
  whyUnsupportedKey,
  whyUnsupportedSignature,
} from './support.ts'

/** The most issuers to try for one chain. Cross-signed certificates could branch without end. */
const MAX_CHAIN_CHECKS = 30

/** The candidate certificates for building a chain, and the rules for it. */
export interface CertificatePool {
  /** Certificates that came with the signature: untrusted. */
  intermediates: readonly Certificate[]
  anchors: readonly Certificate[]
  /** Dotted object identifier of the extended key usage the leaf is used for. */
  purpose: string
  /** A further rule for each issuer, such as its validity period: why it fails, or undefined. */
  whyNotIssuer?: (issuer: Certificate) => string | undefined
  /**
   * The Notary Project evaluates basic constraints, key usage and extended key usage, and forbids
   * evaluating any other extension. Without this, the rules are those of RFC 5280.
   */
  profile?: 'notary'
}

/** A chain from the leaf to a trust anchor, both included, or why there is none. */
export type ChainResult =
  | { status: 'found'; chain: readonly Certificate[] }
  /** No names and signatures lead to an anchor. */
  | { status: 'unchained' }
  | Failure

/** The start of a chain. The signature between its last two certificates is not checked yet. */
interface Candidate {
  chain: readonly Certificate[]
  /** The first thing in it that cannot be evaluated. */
  unsupported: string | undefined
  /** False if that last signature cannot be checked. */
  isCheckable: boolean
}

/**
 * Looks for a chain in which names and signatures fit, issuers are authorities for their depth and
 * purpose, and all constraints are met. The result is `unsupported` only if no chain is valid, and
 * one reaches an anchor with nothing wrong in it that can be checked. The caller checks the leaf's
 * own profile and validity period.
 */
export async function buildChain(leaf: Certificate, pool: CertificatePool): Promise<ChainResult> {
  const issuers = listIssuers(pool)
  const unsupported = pool.profile === 'notary' ? undefined : whyUnsupportedExtension(leaf)
  const candidates: Candidate[] = [{ chain: [leaf], unsupported, isCheckable: false }]
  const failures: Failure[] = []
  for (let checks = 0; checks <= MAX_CHAIN_CHECKS; checks++) {
    const candidate = takeBest(candidates)
    if (candidate === undefined) break
    const { chain } = candidate
    const [below = leaf, tip = leaf] = chain.slice(-2)
    if (candidate.isCheckable && !(await isIssuedBy(below, tip))) continue
    if (pool.anchors.some(({ der }) => equal(der, tip.der))) {
      const failure = checkComplete(candidate, pool)
      if (failure === undefined) return { status: 'found', chain }
      // The failure of a complete chain is the most informative, so it is reported first.
      failures.unshift(failure)
      continue
    }
    const next = await Promise.all(
      issuers.filter((each) => mayFollow(chain, each)).map((each) => extend(candidate, each, pool)),
    )
    failures.push(...next.filter((each) => 'status' in each))
    candidates.unshift(...next.filter((each) => 'chain' in each))
  }
  if (candidates.length > 0) {
    const reason = `the chain of ${describeCertificate(leaf)} needs more than ${MAX_CHAIN_CHECKS} signature checks, which is the limit`
    failures.push({ status: 'unsupported', reason })
  }
  const decisive = failures.find(({ status }) => status === 'unsupported') ?? failures[0]
  return decisive ?? { status: 'unchained' }
}

/**
 * The anchors, then the intermediates whose issuers' names lead to one. The others can be in no
 * chain, so they must not use up a limit.
 */
function listIssuers({ anchors, intermediates }: CertificatePool): readonly Certificate[] {
  const issuers = [...anchors]
  for (const { subject } of issuers) {
    for (const each of intermediates) {
      if (!equal(each.issuer.der, subject.der)) continue
      if (!issuers.some(({ der }) => equal(der, each.der))) issuers.push(each)
    }
  }
  return issuers
}

/** Chains that can still be valid go first, so that the others cannot use up the limit. */
function takeBest(candidates: Candidate[]): Candidate | undefined {
  const at = candidates.findIndex(({ unsupported }) => unsupported === undefined)
  return candidates.splice(Math.max(at, 0), 1)[0]
}

/** True when the chain's last certificate names this issuer, and the chain has not passed it yet. */
function mayFollow(chain: readonly Certificate[], { subject, spki }: Certificate): boolean {
  const [tip] = chain.slice(-1)
  if (tip === undefined || !equal(tip.issuer.der, subject.der)) return false
  return !chain.some((each) => equal(each.subject.der, subject.der) && equal(each.spki, spki))
}

/** The candidate with this issuer on top, or why the issuer cannot be there. */
async function extend(
  { chain, unsupported }: Candidate,
  issuer: Certificate,
  { anchors, purpose, whyNotIssuer, profile }: CertificatePool,
): Promise<Candidate | Failure> {
  const [leaf = issuer, ...authorities] = chain
  const isNotary = profile === 'notary'
  const isAnchor = anchors.includes(issuer)
  // A self-issued certificate does not count towards a path length (RFC 5280 section 6.1.4).
  const depth = authorities.filter((each) => isNotary || !isSelfIssued(each)).length
  const unmarked = isAnchor && !isNotary ? whyUnsupportedAnchor(issuer) : undefined
  const refusal =
    (unmarked === undefined ? whyNotAuthority(issuer, depth) : undefined) ??
    (isAnchor ? undefined : whyNotFor(issuer, purpose)) ??
    whyNotIssuer?.(issuer)
  if (refusal !== undefined) return { status: 'refused', reason: refusal }
  if (chain.length >= MAX_CERTIFICATES) {
    const reason = `the chain of ${describeCertificate(leaf)} has more than ${MAX_CERTIFICATES} certificates, which is the limit`
    return { status: 'unsupported', reason }
  }
  const uncheckable =
    (await whyUnsupportedKey(issuer)) ?? whyUnsupportedSignature(authorities.at(-1) ?? leaf)
  const own =
    (isNotary ? undefined : whyUnsupportedExtension(issuer)) ??
    (isAnchor ? unmarked : whyUnsupportedSignature(issuer))
  return {
    chain: [...chain, issuer],
    unsupported: unsupported ?? uncheckable ?? own,
    isCheckable: uncheckable === undefined,
  }
}

/** A violated constraint is definite, whatever else in the chain cannot be evaluated. */
function checkComplete(
  { chain, unsupported }: Candidate,
  { profile }: CertificatePool,
): Failure | undefined {
  const failure = profile === 'notary' ? undefined : checkConstraints(chain)
  if (failure?.status === 'refused' || unsupported === undefined) return failure
  return { status: 'unsupported', reason: unsupported }
}
