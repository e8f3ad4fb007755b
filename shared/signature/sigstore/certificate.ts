import type { Certificate } from '../x509/certificate.ts'
import { allows, areValidAt, buildChain, isSelfIssued } from '../x509/chain.ts'
import { CODE_SIGNING } from '../x509/leaf.ts'
import { printName } from '../x509/name.ts'
import { chainOf } from './authority.ts'
import { identityOf } from './fulcio.ts'
import { Refusal } from './refusal.ts'
import { sctFault } from './sct.ts'
import { refuseUnsupportedKey } from './signer.ts'
import type { Expectation, SigstoreSigner, Trust } from './types.ts'

/**
 * Verifies the certificate's profile, then that it and its chain to a trust anchor were valid at
 * all signing times (epoch milliseconds, at least one). `untrusted` are the intermediates that came
 * with the signature. Returns the chain, leaf first. Throws `Refusal`.
 */
export async function verifyCertificateChain(
  certificate: Certificate,
  untrusted: readonly Certificate[],
  times: readonly number[],
  expected: Expectation,
): Promise<readonly Certificate[]> {
  const fault = profileFault(certificate, 'identity' in expected.signer)
  if (fault !== undefined) throw new Refusal(`certificate ${fault}`)
  if (!times.every((at) => areValidAt([certificate], at))) {
    throw new Refusal('certificate was not valid when the signature was made')
  }
  const chain = await trustedChain(certificate, untrusted, times, expected).catch(
    refuseUnsupportedKey,
  )
  if (typeof chain === 'string') throw new Refusal(`certificate is not trusted: ${chain}`)
  return chain
}

/** Verifies that enough trusted CT logs issued an SCT for the certificate. Throws `Refusal`. */
export async function verifyScts(
  certificate: Certificate,
  chain: readonly Certificate[],
  { certificateLogs, thresholds }: Trust,
): Promise<void> {
  const [, issuer = certificate] = chain
  const fault = await sctFault(certificate, issuer, certificateLogs, thresholds.certificateLogs)
  if (fault !== undefined) throw new Refusal(`certificate is not trusted: ${fault}`)
}

/**
 * Matches the certificate against the keyless identities, if the signer has any, and returns its
 * names and issuer for display. Throws `Refusal`.
 */
export function verifyIdentity(certificate: Certificate, signer: SigstoreSigner): string {
  const identity = identityOf(certificate)
  const { issuer, names } = identity
  if (!('identity' in signer)) {
    return `${[printName(certificate.subject), ...names].filter(Boolean).join(', ')} (${printName(certificate.issuer)})`
  }
  if (issuer === undefined) throw new Refusal('certificate names no issuer')
  if (!signer.identity(identity)) {
    throw new Refusal(
      `signed by ${JSON.stringify(names)} of ${JSON.stringify(issuer)}, expected another identity`,
    )
  }
  return `${names.join(', ')} (${issuer})`
}

function profileFault(certificate: Certificate, isIdentity: boolean): string | undefined {
  const { basicConstraints, keyUsage, extendedKeyUsage, unhandled } = certificate
  if (isSelfIssued(certificate)) return 'is a root, expected one of a signer'
  if (basicConstraints?.ca === true) return 'is one of an authority, expected one of a signer'
  if (keyUsage?.usages.has('digitalSignature') === false) return 'is not for digital signatures'
  // Fulcio always sets the extended key usage; a private CA may omit it.
  const isForCode = isIdentity
    ? extendedKeyUsage?.purposes.includes(CODE_SIGNING) === true
    : allows(certificate, CODE_SIGNING)
  if (!isForCode) return 'is not for code signing'
  return unhandled.length > 0 ? `has extension ${unhandled[0]}, not supported` : undefined
}

async function trustedChain(
  certificate: Certificate,
  untrusted: readonly Certificate[],
  times: readonly number[],
  { signer, trust }: Expectation,
): Promise<readonly Certificate[] | string> {
  if (!('certificate' in signer)) {
    return chainOf(certificate, trust.issuers, { times, untrusted })
  }
  const { anchors, chain: known } = signer.certificate
  const intermediates = [...signer.certificate.intermediates, ...untrusted]
  const pool = { anchors, intermediates, purpose: CODE_SIGNING }
  const chain = known ?? (await buildChain(certificate, pool))
  if (chain === undefined) return 'it does not chain to a certificate of the policy'
  return times.every((at) => areValidAt(chain, at))
    ? chain
    : 'its authority was not valid when the signature was made'
}
