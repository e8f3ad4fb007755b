import { equal } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import type { Descriptor } from '../../registry/types.ts'
import { ecdsaSignatureToDer } from '../der.ts'
import { importVerifyingKey, type Scheme } from '../keys/key.ts'
import type { RevocationStatus } from '../revocation/types.ts'
import type { HashAlgorithm } from '../types.ts'
import { type Certificate, underNotaryProfile } from '../x509/certificate.ts'
import { areValidAt } from '../x509/chain.ts'
import { printName } from '../x509/name.ts'
import { checkTimestamp } from '../x509/timestamp.ts'
import { isTrustedIdentity } from './identity.ts'
import { whyNotTarget } from './payload.ts'
import { whyNotSigningChain } from './profile.ts'
import type { NotaryAlgorithm, NotaryEnvelope, NotaryPolicy, RevocationPolicy } from './types.ts'

/** The Notary Project ties each algorithm to one key type; the header must agree with the key. */
const ALGORITHMS: Readonly<
  Record<NotaryAlgorithm, { key: string; hash: HashAlgorithm; scalarBytes?: number }>
> = {
  PS256: { key: 'RSA 2048', hash: 'sha256' },
  PS384: { key: 'RSA 3072', hash: 'sha384' },
  PS512: { key: 'RSA 4096', hash: 'sha512' },
  ES256: { key: 'ECDSA P-256', hash: 'sha256', scalarBytes: 32 },
  ES384: { key: 'ECDSA P-384', hash: 'sha384', scalarBytes: 48 },
  ES512: { key: 'ECDSA P-521', hash: 'sha512', scalarBytes: 66 },
}

/** Why a check failed, or the detail of its success. */
export type NotaryCheckResult = { failure: string } | { passed: string }

/** State shared by the checks of one signature. */
export interface NotaryExamination {
  envelope: NotaryEnvelope
  policy: NotaryPolicy
  now: number
  /** The verified TSA chain and the upper bound of its timestamp, epoch milliseconds. */
  stamped?: { chain: readonly Certificate[]; at: number }
}

/** Integrity, which no level relaxes: algorithm, signature, target artifact and chain profile. */
export async function integrityFailure(
  envelope: NotaryEnvelope,
  artifact: Descriptor,
): Promise<string | undefined> {
  const [leaf] = envelope.certificates
  if (leaf === undefined) return 'there is no certificate'
  const { key: keyName, hash, scalarBytes } = ALGORITHMS[envelope.algorithm]
  const scheme: Scheme = scalarBytes === undefined ? 'RSASSA_PSS' : 'ECDSA'
  const key = await importVerifyingKey(leaf.spki, scheme === 'ECDSA' ? undefined : scheme)
  if (key.name !== keyName) return `the algorithm is ${envelope.algorithm}, the key is ${key.name}`
  const signature =
    scalarBytes === undefined
      ? envelope.signature
      : ecdsaSignatureToDer(envelope.signature, scalarBytes)
  const verified = signature && (await key.verify(envelope.message, signature, hash))
  if (verified?.scheme !== scheme)
    return 'the signature does not match the certificate in the envelope'
  const chain = envelope.certificates.map(underNotaryProfile)
  return whyNotTarget(envelope.payload, artifact) ?? (await whyNotSigningChain(chain))
}

/** Why no certificate of the chain is in the trust store of the scheme, byte for byte, or undefined when one is. */
export function whyNotAnchored(
  { certificates, scheme }: NotaryEnvelope,
  { trustStores }: NotaryPolicy,
): string | undefined {
  const store = scheme === 'notary.x509' ? 'ca' : 'signingAuthority'
  const anchored = certificates.some(({ der }) =>
    trustStores[store].some((each) => equal(each.der, der)),
  )
  return anchored ? undefined : `no certificate of the chain is in the ${store} store`
}

/** The chain is anchored in the trust store and the leaf is one of the identities. */
export async function checkAuthenticity({
  envelope,
  policy,
}: NotaryExamination): Promise<NotaryCheckResult> {
  const failure = whyNotAnchored(envelope, policy)
  if (failure !== undefined) return { failure }
  const [leaf] = envelope.certificates
  return leaf !== undefined && isTrustedIdentity(leaf.subject, policy.trustedIdentities)
    ? { passed: `${signerOf(envelope)} is trusted` }
    : { failure: `${signerOf(envelope)} is not a trusted identity` }
}

/** The chain was valid at a trusted time: the signing authority's, a timestamp's, or now. */
export async function checkAuthenticTimestamp(
  examination: NotaryExamination,
): Promise<NotaryCheckResult> {
  const { envelope, policy, now } = examination
  const { certificates, scheme, signingTime } = envelope
  if (scheme === 'notary.x509.signingAuthority') {
    return areValidAt(certificates, signingTime)
      ? { passed: 'certificates were valid at the authentic signing time' }
      : { failure: 'a certificate was not valid at the authentic signing time' }
  }
  const validNow = areValidAt(certificates, now)
  const { tsa } = policy.trustStores
  if (tsa === undefined || (policy.verifyTimestamp === 'afterCertExpiry' && validNow)) {
    return validNow
      ? { passed: 'certificates are valid now' }
      : { failure: 'a certificate is not valid now, and the signature has no trusted timestamp' }
  }
  return checkCountersignature(examination, tsa)
}

async function checkCountersignature(
  examination: NotaryExamination,
  anchors: readonly Certificate[],
): Promise<NotaryCheckResult> {
  const { envelope } = examination
  const { timestampToken, signature, certificates } = envelope
  if (timestampToken === undefined) return { failure: 'there is no timestamp' }
  const timestamp = await checkTimestamp(timestampToken, signature, anchors)
  if (!timestamp.valid) return { failure: `the timestamp: ${timestamp.reason}` }
  const { earliest, latest, chain } = timestamp
  if (!areValidAt(certificates, earliest) || !areValidAt(certificates, latest)) {
    return { failure: 'a certificate was not valid at the time of the timestamp' }
  }
  examination.stamped = { chain, at: latest }
  return { passed: `certificates were valid at ${new Date(latest).toISOString()}` }
}

/** The signature's own expiry, if it has one, has not passed. */
export async function checkExpiry({
  envelope: { expiry },
  now,
}: NotaryExamination): Promise<NotaryCheckResult> {
  if (expiry === undefined) return { passed: 'the signature does not expire' }
  const at = new Date(expiry).toISOString()
  return now <= expiry ? { passed: `it expires ${at}` } : { failure: `it expired ${at}` }
}

/**
 * Neither the signer's chain nor the TSA's is revoked. A signature stays valid if a trusted
 * timestamp predates the certificate's invalidity date. A signing authority's own time is not
 * enough, since the holder of a stolen key chooses it.
 */
export async function checkRevocation({
  envelope,
  policy,
  stamped,
}: NotaryExamination): Promise<NotaryCheckResult> {
  const { revocation } = policy
  if (revocation.mode === 'skip') return { passed: 'revocation checking is off' }
  // Lookups follow URLs in the certificates, so never those of an untrusted chain.
  if (whyNotAnchored(envelope, policy))
    return { failure: 'revocation was not checked, because the chain is not trusted' }
  const statuses = await Promise.all([
    statusOf(revocation, envelope.certificates, stamped?.at),
    ...(stamped ? [statusOf(revocation, stamped.chain)] : []),
  ])
  const by = (wanted: RevocationStatus['status']) =>
    statuses.find(({ status }) => status === wanted)?.detail
  const revoked = by('revoked')
  if (revoked !== undefined) return { failure: revoked }
  const cutShort = statuses.find((each) => each.status === 'unknown' && each.isCutShort)
  const doubt = cutShort?.detail ?? by('unknown')
  if (doubt === undefined) return { passed: by('good') ?? '' }
  const detail = `revocation status is unknown: ${doubt}`
  if (revocation.mode === 'strict' || cutShort !== undefined) {
    throw new AdmissionError('REVOCATION_UNKNOWN', detail)
  }
  return { passed: `${detail}, which the policy allows` }
}

/** A failing source gives `unknown` under `softfail`; under `strict` its error propagates. */
async function statusOf(
  { mode, source }: Exclude<RevocationPolicy, { mode: 'skip' }>,
  chain: readonly Certificate[],
  signedAt?: number,
): Promise<RevocationStatus> {
  try {
    return await source.status(chain, signedAt)
  } catch (thrown) {
    if (mode === 'strict' || !(thrown instanceof AdmissionError)) throw thrown
    return { status: 'unknown', detail: thrown.message }
  }
}

/** The subject of the signing certificate, for display. */
export function signerOf({ certificates: [leaf] }: NotaryEnvelope): string {
  return leaf === undefined ? 'nobody' : printName(leaf.subject)
}
