import type { Bytes } from '../../bytes.ts'
import type { AdmissionError } from '../../errors.ts'
import type { AwsSignerQuery } from '../../ports.ts'
import type { RevocationSource } from '../revocation/types.ts'
import type { Certificate } from '../x509/certificate.ts'
import type { SigningJob } from './aws-signer.ts'
import type { TrustedIdentity } from './identity.ts'

/** Signature algorithms of the Notary Project, by their JOSE names. */
export type NotaryAlgorithm = 'PS256' | 'PS384' | 'PS512' | 'ES256' | 'ES384' | 'ES512'

/** Under `notary.x509` only a timestamp proves the signing time; a signing authority attests it. */
export type SigningScheme = 'notary.x509' | 'notary.x509.signingAuthority'

/** An opened envelope. Nothing about it is verified yet. */
export interface NotaryEnvelope {
  format: 'JWS' | 'COSE'
  algorithm: NotaryAlgorithm
  payload: Bytes
  /** The signed bytes: the protected header as received, and the payload. */
  message: Bytes
  /** For ECDSA in the form `r || s`. A timestamp countersignature covers these bytes. */
  signature: Bytes
  scheme: SigningScheme
  /** Epoch milliseconds, claimed by the signer (`notary.x509`) or attested by the authority. */
  signingTime: number
  /** No longer valid after this, milliseconds since the epoch. */
  expiry?: number
  /** Set if the envelope names AWS Signer's plugin. */
  signingJob?: SigningJob
  /** Leaf first, as received. */
  certificates: readonly Certificate[]
  /** RFC 3161 TimeStampToken over the signature, DER. */
  timestampToken?: Bytes
}

/**
 * Which checks are enforced; failures of the others are only logged. `strict`: all. `permissive`:
 * integrity and authenticity. `audit`: integrity. `skip` verifies nothing.
 */
export type VerificationLevel = 'strict' | 'permissive' | 'audit' | 'skip'

/**
 * Whether revocation is checked, which puts requests to outside services into admission; `skip`
 * must be stated. An unknown status passes under `softfail` and is inconclusive under `strict`.
 */
export type RevocationPolicy =
  | { mode: 'skip' }
  | { mode: 'softfail' | 'strict'; source: RevocationSource }
  /** AWS Signer is asked instead of OCSP and CRLs, and an unknown status is inconclusive. */
  | { mode: 'aws-signer'; listRevoked(query: AwsSignerQuery): Promise<readonly string[]> }

/** A parsed Notary Project trust policy. */
export interface NotaryPolicy {
  level: VerificationLevel
  trustStores: {
    /** Trusted for `notary.x509`. */
    ca: readonly Certificate[]
    /** Trusted for `notary.x509.signingAuthority`. */
    signingAuthority: readonly Certificate[]
    /** Roots of timestamp authorities. Undefined: none are configured and certificates must be valid now. */
    tsa?: readonly Certificate[]
  }
  trustedIdentities: readonly TrustedIdentity[]
  /** With a `tsa` store: whether a countersignature is demanded always (the default), or only once a certificate is not valid now. */
  verifyTimestamp?: 'always' | 'afterCertExpiry'
  revocation: RevocationPolicy
}

export type NotaryCheck =
  'integrity' | 'authenticity' | 'authenticTimestamp' | 'expiry' | 'revocation'

/** The result of one check, for display. */
export interface NotaryOutcome {
  check: NotaryCheck
  /** `log`: at this level a failure is recorded but not enforced. */
  action: 'enforce' | 'log'
  passed: boolean
  detail: string
}

/** The verdict on one signature. `skipped` (level `skip`) must not be taken for a success. */
export type NotaryVerification =
  | { status: 'verified'; signer: string; issuer: string; outcomes: readonly NotaryOutcome[] }
  | { status: 'rejected'; reason: string; outcomes: readonly NotaryOutcome[] }
  | { status: 'inconclusive'; error: AdmissionError; outcomes: readonly NotaryOutcome[] }
  | { status: 'skipped' }
