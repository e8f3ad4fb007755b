import type { Certificate } from '../x509/certificate.ts'

/** Whether revocation is checked, and whether an unknown status passes (`softfail`) or not. */
export type RevocationMode = 'skip' | 'softfail' | 'strict'

interface UnknownStatus {
  status: 'unknown'
  detail: string
  /** The review ran out of time or bytes, through no error of a responder. No mode forgives that. */
  isCutShort?: true
}

/** One certificate's revocation status. `good` and `revoked` come from signed responses only. */
export type CertificateStatus =
  | { status: 'good'; until: number }
  | {
      status: 'revoked'
      /** A CRLReason of RFC 5280 section 5.3.1, such as `keyCompromise`. */
      reason: string
      /** When the certificate became invalid, as the issuer says; epoch milliseconds. */
      invalidFrom?: number
      /** The response's `nextUpdate`, epoch milliseconds. */
      until: number
    }
  | UnknownStatus

/** The revocation status of a whole chain. An unreachable responder gives `unknown`. */
export type RevocationStatus =
  { status: 'good'; detail: string } | { status: 'revoked'; detail: string } | UnknownStatus

/** Looks up the certificates of a chain by OCSP, falling back to CRLs. */
export interface RevocationSource {
  /**
   * The status of a chain, given leaf first; the root is not looked up. `signedAt` is a trusted
   * timestamp of the signature in epoch milliseconds: a certificate whose invalidity date is later
   * is treated as good. Rejects with AdmissionError only.
   */
  status(chain: readonly Certificate[], signedAt?: number): Promise<RevocationStatus>
}
