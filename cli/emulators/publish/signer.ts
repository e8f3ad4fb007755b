import type { KeySigner } from '#cli/signing/keys.ts'
import type { Document, LogSubmission } from '../sigstore/log.ts'

export { type KmsSigningKey, kmsSigner, localSigner } from '#cli/signing/keys.ts'

/** A key with the verification material to attach to its signatures. */
export interface Signer extends KeySigner {
  readonly evidence?: EvidenceSource
}

/** Supplies a signature's verification material: certificates, log entry and timestamp. */
export interface EvidenceSource {
  /** The DER certificate chain, leaf first. */
  certificates?: readonly Uint8Array[]
  /** Creates the transparency log entry for a signature. */
  entry?: (about: LogSubmission, content: 'message' | 'dsse') => Document
  /** An RFC 3161 response over the bytes. */
  timestamp?: (bytes: Uint8Array) => Uint8Array
}
