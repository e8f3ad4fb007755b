import type { Bytes } from '../../bytes.ts'
import type { AdmissionError } from '../../errors.ts'
import type { JsonValue } from '../../json.ts'
import type { Envelope } from '../dsse.ts'
import type { VerifyingKey } from '../keys/key.ts'
import type { CheckStep, HashAlgorithm, SignerIdentity } from '../types.ts'
import type { Certificate } from '../x509/certificate.ts'
import type { Authority, Issuer, Validity } from './authority.ts'
import type { IdentityMatcher } from './identity.ts'
import type { CertificateLog } from './sct.ts'
import type { TimestampAuthority } from './tsa.ts'

/** The expected signer. */
export type SigstoreSigner =
  /** Keyless: a certificate with a matching identity, from Fulcio or from the attestor's own roots. */
  | { identity: IdentityMatcher; hasOwnRoots?: boolean }
  /** One public key. Without `hashAlgorithm` the key's default hashes are tried. */
  | { key: VerifyingKey; spki: Bytes; hashAlgorithm?: HashAlgorithm }
  /** A pinned certificate, or one issued by a private CA. */
  | { certificate: CertificateSigner }

/** `cosign.certificate` of a policy: `createCertificateSigner` reads it. */
export interface CertificateSigner {
  /** The pinned certificate. Without anchors only its public key is used. */
  leaf?: Certificate
  /** From `leaf` to an anchor, verified except for time. Absent if no chain is valid. */
  chain?: readonly Certificate[]
  anchors: readonly Certificate[]
  intermediates: readonly Certificate[]
}

/**
 * How many distinct services must attest a signature. Set by the trusted root, never by a Sigstore
 * bundle.
 */
export interface Thresholds {
  /** Entries of known transparency logs. */
  logs: number
  /** Signing times from a SET or a TSA. With zero, the current time is the fallback. */
  times: number
  /** Signed certificate timestamps. */
  certificateLogs: number
}

/** A Sigstore bundle's parsed JSON, shared by attestors because large ones are slow to parse. */
export interface OpenedBundle {
  json: JsonValue
  /** Its decoded DSSE envelope; undefined for a message signature. */
  envelope?: Envelope
}

/**
 * The signed artifact. A digest is enough for an in-toto statement; a message signature needs the
 * bytes or `verifyDigest`.
 */
export type Artifact =
  | { bytes: Bytes }
  | {
      digest: { algorithm: HashAlgorithm; value: Bytes }
      /** True when the signature is one over a message with this digest. */
      verifyDigest?: (
        publicKey: Bytes,
        algorithm: HashAlgorithm,
        digest: Bytes,
        signature: Bytes,
      ) => boolean
    }

/**
 * The verdict on a signature. `rejected` is definite; `inconclusive` means an error prevented one.
 */
export type BundleVerdict =
  | {
      status: 'verified'
      /** The name and issuer of the certificate, or the fingerprint of the key. */
      signer: string
      /** The in-toto statement that was signed, for DSSE. */
      statement?: Bytes
      /** The signing times that were used, epoch milliseconds. */
      times: readonly number[]
      /** The earliest of them, unless the current time had to do. */
      witnessedAt?: number
      /** From the certificate, where that was verified. */
      identity?: SignerIdentity
    }
  | { status: 'rejected'; reason: string; identity?: SignerIdentity }
  | { status: 'inconclusive'; error: AdmissionError }

/** A trusted transparency log (Rekor). */
export interface TransparencyLog extends Validity {
  id: Bytes
  /** The four-byte key hint that starts its checkpoint signatures. */
  hint: Bytes
  /** Its URL without the scheme. Undefined for a log that is configured by its key alone. */
  name: string | undefined
  key: VerifyingKey
  /** SubjectPublicKeyInfo. */
  spki: Bytes
}

/** The trusted logs and authorities, and how many of each a signature needs. */
export interface Trust {
  logs: readonly TransparencyLog[]
  issuers: readonly Issuer[]
  /** Every CA that is listed, usable as an issuer or not. */
  authorities: readonly Authority[]
  certificateLogs: readonly CertificateLog[]
  timestampAuthorities: readonly TimestampAuthority[]
  thresholds: Thresholds
}

/** The trust and signer to verify against. None of it comes from the evidence. */
export interface Expectation {
  /** One for each trusted root. All that vouches for a signature must come from the same one. */
  trust: readonly Trust[]
  signer: SigstoreSigner
  /** Epoch milliseconds. Used as the signing time only when none is required or available. */
  now: number
  /** Called with each check in order. Only the last one can have failed. */
  note?: ((step: CheckStep) => void) | undefined
}

/** An `Expectation` under one of its trusted roots. */
export interface RootExpectation extends Pick<Expectation, 'signer' | 'now'> {
  trust: Trust
  /**
   * All trusted roots. Only `trust` is used to verify. The others are consulted so that a log which
   * they list is not reported as unknown.
   */
  roots: readonly Trust[]
}
