import { type Bytes, equal } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { buildChain, type ChainResult } from '../x509/build-chain.ts'
import type { Certificate } from '../x509/certificate.ts'
import { allows, areValidAt, isIssuedBy, whyNotAuthority, whyNotFor } from '../x509/chain.ts'
import { checkConstraints } from '../x509/constraints.ts'
import { CODE_SIGNING } from '../x509/leaf.ts'
import { printName } from '../x509/name.ts'
import { whyUnsupportedKey } from '../x509/support.ts'
import { notValid, type SigningTimes } from './signing-times.ts'

/** A validity period in epoch milliseconds, both ends inclusive. */
export interface Validity {
  from: number
  until: number
}

/** An unbounded validity period. */
export const ALWAYS: Validity = { from: Number.NEGATIVE_INFINITY, until: Number.POSITIVE_INFINITY }

/** True when the instant is within the period. */
export function isWithin({ from, until }: Validity, at: number): boolean {
  return from <= at && at <= until
}

/** A CA as a trusted root lists it. Nothing about its chain is verified. */
export interface Authority extends Validity {
  /** From the issuer to the trust anchor. */
  chain: readonly Certificate[]
}

/** A CA that may issue signing certificates. Its chain is verified except for time and constraints. */
export type Issuer = Authority

/**
 * The usable issuers in a CA's chain, which is ordered with the trust anchor last. Each certificate
 * must be signed by the next. Those that may not issue code-signing certificates, or depend on
 * anything unsupported, are left out.
 */
export async function findIssuers({
  chain: certificates,
  ...validity
}: Authority): Promise<readonly Issuer[]> {
  let issuers: Issuer[] = []
  for (const [index, certificate] of certificates.entries()) {
    const below = certificates[index - 1]
    // A broken link cuts the certificates below it off from the anchor.
    if (below !== undefined && !(await isSignedBy(below, certificate))) issuers = []
    if ((await whyUnsupportedKey(certificate)) === undefined) {
      issuers.push({ chain: certificates.slice(index), ...validity })
    }
  }
  return issuers.filter(({ chain }) => isAuthority(chain))
}

function isAuthority(chain: readonly Certificate[]): boolean {
  return chain.every(
    (each, depth) =>
      whyNotAuthority(each, depth) === undefined &&
      allows(each, CODE_SIGNING) &&
      each.unhandled.length === 0,
  )
}

/** Also false when the issuer's key is unsupported. */
async function isSignedBy(certificate: Certificate, issuer: Certificate): Promise<boolean> {
  return (await unlessUnsupportedKey(isIssuedBy(certificate, issuer))) === true
}

/** The promise's value, or undefined when it rejects with `KEY_INVALID`. */
export async function unlessUnsupportedKey<T>(settling: Promise<T>): Promise<T | undefined> {
  try {
    return await settling
  } catch (thrown) {
    if (thrown instanceof AdmissionError && thrown.code === 'KEY_INVALID') return undefined
    throw thrown
  }
}

/** A signing certificate's chain, or why it has none. */
export type SigningChain = Exclude<ChainResult, { status: 'unchained' }>

/** When a signature was made, and the intermediates that came with it. */
interface Signed {
  signing: SigningTimes
  untrusted: readonly Certificate[]
}

/** The chain from a signing certificate to a CA of a trusted root that was valid at all these times. */
export async function findChain(
  leaf: Certificate,
  { issuers, authorities }: { issuers: readonly Issuer[]; authorities: readonly Authority[] },
  { signing, untrusted }: Signed,
): Promise<SigningChain> {
  const isTrusted = (authority: Authority) => signing.times.every((at) => isWithin(authority, at))
  // The issuers' own chains are verified already, so the usual case takes one signature check.
  for (const { chain: above } of leaf.unhandled.length === 0 ? issuers.filter(isTrusted) : []) {
    const [issuer] = above
    if (issuer === undefined || whyNotTimely(above, signing) !== undefined) continue
    const chain = [leaf, ...above]
    if ((await isIssuedBy(leaf, issuer)) && checkConstraints(chain) === undefined) {
      return { status: 'found', chain }
    }
  }
  const trusted = authorities.filter(isTrusted)
  const built = await buildChain(leaf, {
    anchors: trusted.flatMap(({ chain }) => chain.slice(-1)),
    intermediates: [...trusted.flatMap(({ chain }) => chain.slice(0, -1)), ...untrusted],
    purpose: CODE_SIGNING,
    whyNotIssuer: (issuer) => whyNotFor(issuer, CODE_SIGNING) ?? whyNotTimely([issuer], signing),
  })
  if (built.status !== 'unchained') return built
  const isNamed = ({ chain }: Authority) => chain.some(({ subject }) => isName(leaf, subject.der))
  const listed = authorities.flatMap(({ chain }) => chain)
  const reason = authorities.some((each) => isNamed(each) && !isTrusted(each))
    ? `its authority ${notValid(signing)}`
    : whyUnchained(leaf, [...listed, ...untrusted], listed)
  return { status: 'refused', reason: reason ?? 'no trusted authority issued it' }
}

/** The chain from a signing certificate to a CA of a policy's `certChain`, valid at all these times. */
export async function findPolicyChain(
  leaf: Certificate,
  { anchors, intermediates: own, chain }: CertificateChain,
  { signing, untrusted }: Signed,
): Promise<SigningChain> {
  if (chain !== undefined && whyNotTimely(chain, signing) === undefined) {
    return { status: 'found', chain }
  }
  const intermediates = [...own, ...untrusted]
  const whyNotIssuer = (issuer: Certificate) => whyNotTimely([issuer], signing)
  const built = await buildChain(leaf, {
    anchors,
    intermediates,
    purpose: CODE_SIGNING,
    whyNotIssuer,
  })
  if (built.status !== 'unchained') return built
  const missing = whyUnchained(leaf, [...intermediates, ...anchors], anchors)
  return {
    status: 'refused',
    reason: missing ?? 'it does not chain to a certificate of the policy',
  }
}

/** The CAs of a policy, and the verified chain of its pinned certificate if it has one. */
interface CertificateChain {
  anchors: readonly Certificate[]
  intermediates: readonly Certificate[]
  chain?: readonly Certificate[]
}

function whyNotTimely(chain: readonly Certificate[], signing: SigningTimes): string | undefined {
  const isTimely = signing.times.every((at) => areValidAt(chain, at))
  return isTimely ? undefined : `its authority ${notValid(signing)}`
}

/**
 * Follows the issuers' names from the leaf, and names the first that no known certificate bears.
 * Undefined if they lead to a trusted one, so that the error is another.
 */
function whyUnchained(
  leaf: Certificate,
  known: readonly Certificate[],
  trusted: readonly Certificate[],
): string | undefined {
  const path = [leaf]
  for (const tip of path) {
    const issuers = known.filter(({ subject }) => isName(tip, subject.der))
    if (issuers.length === 0) {
      return `its issuer ${printName(tip.issuer)} is unknown: an intermediate certificate is missing, or it is from another authority`
    }
    if (issuers.some((each) => trusted.includes(each))) return undefined
    path.push(...issuers.filter((each) => !path.includes(each)))
  }
  return undefined
}

const isName = (leaf: Certificate, name: Bytes) => equal(leaf.issuer.der, name)
