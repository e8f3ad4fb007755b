import { type Bytes, equal } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { getOwn, isJsonObject, type JsonValue } from '../../json.ts'
import type { Descriptor } from '../../registry/types.ts'
import { quote } from '../../truncate.ts'
import { ecdsaSignatureToDer } from '../der.ts'
import { importVerifyingKey, type Scheme } from '../keys/key.ts'
import type { RevocationStatus } from '../revocation/types.ts'
import type { HashAlgorithm } from '../types.ts'
import { malformed } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import { areValidAt } from '../x509/chain.ts'
import { printName } from '../x509/name.ts'
import { checkTimestamp } from '../x509/timestamp.ts'
import { findSigningProfile, toRevocationQuery } from './aws-signer.ts'
import { isTrustedIdentity, listSigningProfiles } from './identity.ts'
import { parseObject } from './json.ts'
import { whyNotSigningChain } from './signing-chain.ts'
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

/** True when the Notary Project has an algorithm for the key with this name, such as `RSA 3072`. */
export function canSignEnvelopes(keyName: string): boolean {
  return Object.values(ALGORITHMS).some(({ key }) => key === keyName)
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
  const chain = envelope.certificates
  return whyNotTarget(envelope.payload, artifact) ?? (await whyNotSigningChain(chain))
}

/** Why no certificate of the chain is in the trust store of the scheme, byte for byte, or undefined when one is. */
export function whyNotAnchored(
  { certificates, scheme, signingJob }: NotaryEnvelope,
  { trustStores }: NotaryPolicy,
): string | undefined {
  const store = scheme === 'notary.x509' ? 'ca' : 'signingAuthority'
  const anchored = certificates.some(({ der }) =>
    trustStores[store].some((each) => equal(each.der, der)),
  )
  if (anchored) return undefined
  return signingJob === undefined
    ? `no certificate of the chain is in the ${store} store`
    : 'it claims to be from AWS Signer, but the attestor does not trust its root with a signing profile'
}

/** The chain is anchored in the trust store and the signer is one of the identities. */
export async function checkAuthenticity({
  envelope,
  policy,
}: NotaryExamination): Promise<NotaryCheckResult> {
  const failure = whyNotAnchored(envelope, policy)
  if (failure !== undefined) return { failure }
  const [leaf] = envelope.certificates
  const { signingJob } = envelope
  // All of AWS Signer's leaves have one subject, so neither a subject nor `*` can stand for a profile.
  const isTrusted =
    signingJob === undefined
      ? leaf !== undefined && isTrustedIdentity(leaf.subject, policy.trustedIdentities)
      : findSigningProfile(signingJob, listSigningProfiles(policy.trustedIdentities)) !== undefined
  return isTrusted
    ? { passed: `${describeSigner(envelope)} is trusted` }
    : { failure: `${describeSigner(envelope)} is not a trusted identity` }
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
  if (revocation.mode === 'aws-signer') return checkWithAwsSigner(envelope, policy, revocation)
  const statuses = await Promise.all([
    statusOf(revocation, envelope.certificates, stamped?.at),
    ...(stamped ? [statusOf(revocation, stamped.chain)] : []),
  ])
  const by = (expected: RevocationStatus['status']) =>
    statuses.find(({ status }) => status === expected)?.detail
  const revoked = by('revoked')
  if (revoked !== undefined) return { failure: revoked }
  const cutShort = statuses.find((each) => each.status === 'unknown' && each.isCutShort)
  const unknownReason = cutShort?.detail ?? by('unknown')
  if (unknownReason === undefined) return { passed: by('good') ?? '' }
  const detail = `revocation status is unknown: ${unknownReason}`
  if (revocation.mode === 'strict' || cutShort !== undefined) {
    throw new AdmissionError('REVOCATION_UNKNOWN', detail)
  }
  return { passed: `${detail}, which the policy allows` }
}

/** The region that is asked comes from the policy's profile, and never from the envelope. */
async function checkWithAwsSigner(
  { signingJob, certificates, signingTime }: NotaryEnvelope,
  { trustedIdentities }: NotaryPolicy,
  { listRevoked }: Extract<RevocationPolicy, { mode: 'aws-signer' }>,
): Promise<NotaryCheckResult> {
  const profile =
    signingJob && findSigningProfile(signingJob, listSigningProfiles(trustedIdentities))
  if (signingJob === undefined || profile === undefined) {
    return { failure: 'revocation was not checked, because the signer is not trusted' }
  }
  const query = await toRevocationQuery(signingJob, profile, certificates, signingTime)
  const revoked = await listRevoked(query).catch((cause: unknown) => {
    if (!(cause instanceof AdmissionError)) throw cause
    const message = `revocation status is unknown: ${cause.message}`
    throw new AdmissionError('REVOCATION_UNKNOWN', message, { cause })
  })
  if (revoked.length === 0) return { passed: 'AWS Signer has revoked no part of it' }
  // Only what was asked about is repeated, so no text of the response reaches a message.
  const describe = (entity: string) => {
    if (entity === query.jobArn) return `signing job ${entity}`
    if (!entity.startsWith('arn')) return 'a certificate of the chain'
    return query.profileVersionArn.startsWith(entity)
      ? `signing profile ${entity}`
      : 'its signing profile or job'
  }
  return { failure: `AWS Signer has revoked ${[...new Set(revoked.map(describe))].join(' and ')}` }
}

/** Under `softfail`, a failing source gives `unknown`, unless the config is at fault. */
async function statusOf(
  { mode, source }: Extract<RevocationPolicy, { source: unknown }>,
  chain: readonly Certificate[],
  signedAt?: number,
): Promise<RevocationStatus> {
  try {
    return await source.status(chain, signedAt)
  } catch (thrown) {
    if (mode === 'strict' || !(thrown instanceof AdmissionError)) throw thrown
    if (thrown.code === 'CONFIG_INVALID') throw thrown
    return { status: 'unknown', detail: thrown.message }
  }
}

/** The signing profile, or else the subject of the signing certificate, for display. */
export function describeSigner({ certificates: [leaf], signingJob }: NotaryEnvelope): string {
  if (signingJob !== undefined) return signingJob.profileVersionArn
  return leaf === undefined ? 'nobody' : printName(leaf.subject)
}

/**
 * Why the signed payload is not about this artifact, or undefined when media type, digest and size
 * are all the artifact's. Annotations in it are the signer's notes and decide nothing. Throws
 * `SIGNATURE_MALFORMED` when it cannot be read.
 */
function whyNotTarget(payload: Bytes, artifact: Descriptor): string | undefined {
  const target = getOwn(parseObject(payload, 'the payload'), 'targetArtifact')
  if (!isJsonObject(target)) throw malformed('the payload has no target artifact')
  for (const key of ['digest', 'mediaType', 'size'] as const) {
    if (getOwn(target, key) !== artifact[key]) {
      return `it signs a different artifact: ${key} ${show(getOwn(target, key))}, expected ${artifact[key]}`
    }
  }
  return undefined
}

function show(value: JsonValue | undefined): string {
  if (typeof value === 'string') return quote(value)
  return typeof value === 'number' ? String(value) : 'of another type'
}
