import { type Bytes, equal } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import type { Certificate } from '../x509/certificate.ts'
import {
  allows,
  areValidAt,
  buildChain,
  getKey,
  isIssuedBy,
  whyNotAuthority,
} from '../x509/chain.ts'
import { CODE_SIGNING } from '../x509/leaf.ts'
import { printName } from '../x509/name.ts'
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

/** A CA certificate that may issue signing certificates. Its chain is verified except for time. */
export interface Issuer extends Validity {
  /** From the issuer to the trust anchor. */
  chain: readonly Certificate[]
}

/**
 * The usable issuers in a CA's chain, which is ordered with the trust anchor last. Each certificate
 * must be signed by the next. Those that may not issue code-signing certificates, or depend on an
 * unsupported key, are left out.
 */
export async function findIssuers(
  certificates: readonly Certificate[],
  validity: Validity,
): Promise<readonly Issuer[]> {
  let issuers: Issuer[] = []
  for (const [index, certificate] of certificates.entries()) {
    const below = certificates[index - 1]
    // A broken link cuts the certificates below it off from the anchor.
    if (below !== undefined && !(await isSignedBy(below, certificate))) issuers = []
    if (await hasUsableKey(certificate)) {
      issuers.push({ chain: certificates.slice(index), ...validity })
    }
  }
  return issuers.filter(({ chain }) => isAuthority(chain))
}

function isAuthority(chain: readonly Certificate[]): boolean {
  return chain.every(
    (each, depth) => whyNotAuthority(each, depth) === undefined && allows(each, CODE_SIGNING),
  )
}

/** Also false when the issuer's key is unsupported. */
async function isSignedBy(certificate: Certificate, issuer: Certificate): Promise<boolean> {
  return (await unlessUnsupportedKey(isIssuedBy(certificate, issuer))) === true
}

/** Importing the key also caches it for later verifications. */
async function hasUsableKey({ spki }: Certificate): Promise<boolean> {
  return (await unlessUnsupportedKey(getKey(spki))) !== undefined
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

/**
 * The chain from a signing certificate to a trusted CA that was valid at all these times, or why
 * there is none. Intermediates that came with the signature are tried only when the trusted ones do
 * not suffice. Throws `SIGNATURE_MALFORMED` when chain building exceeds its limit, and
 * `KEY_INVALID` for an unsupported key.
 */
export async function findChain(
  leaf: Certificate,
  { issuers, authorities }: { issuers: readonly Issuer[]; authorities: readonly Certificate[] },
  { signing, untrusted }: { signing: SigningTimes; untrusted: readonly Certificate[] },
): Promise<readonly Certificate[] | string> {
  const { times } = signing
  const isTimely = (issuer: Issuer) =>
    times.every((at) => isWithin(issuer, at) && areValidAt(issuer.chain, at))
  const timely = issuers.filter(isTimely)
  for (const { chain } of timely) {
    const [issuer] = chain
    if (issuer !== undefined && (await isIssuedBy(leaf, issuer))) return [leaf, ...chain]
  }
  if (untrusted.length > 0) {
    const anchors = timely.flatMap(({ chain }) => chain.slice(-1))
    const intermediates = [...timely.flatMap(({ chain }) => chain.slice(0, -1)), ...untrusted]
    const chain = await buildChain(leaf, { intermediates, anchors, purpose: CODE_SIGNING })
    if (chain !== undefined) {
      return times.every((at) => areValidAt(chain, at))
        ? chain
        : `its authority ${notValid(signing)}`
    }
  }
  const named = (issuer: Issuer) => issuer.chain.some(({ subject }) => isName(leaf, subject.der))
  if (issuers.some((issuer) => named(issuer) && !isTimely(issuer))) {
    return `its authority ${notValid(signing)}`
  }
  return (
    whyUnchained(leaf, [...authorities, ...untrusted], authorities) ??
    'no trusted authority issued it'
  )
}

/**
 * Follows the issuers' names from the leaf, and names the first that no known certificate bears.
 * Undefined if they lead to a trusted one, so that the error is another.
 */
export function whyUnchained(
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
