import type { Bytes } from '../../bytes.ts'
import type { SignatureAlgorithm, VerifyingKey } from './key.ts'

/** A signature that verified with the public key. */
export interface ConfirmCall {
  message: Bytes
  signature: Bytes
  algorithm: SignatureAlgorithm
}

/** A handle to a key in a key service. */
export interface ServiceKey {
  /** The cache key: the service and everything that identifies the key in it. */
  id: string
  /** For messages. */
  name: string
  /** Throws `KMS_REFUSED`, `KMS_UNAVAILABLE`, `DEADLINE_EXCEEDED`, or `KEY_INVALID` for a key that is not for verifying. */
  fetch(signal: AbortSignal): Promise<FetchedKey>
}

/** A public key, and a call that has its service verify a signature. */
export interface FetchedKey {
  key: VerifyingKey
  /** Absent for AWS KMS, whose signing keys have no versions. */
  version?: string
  /** Epoch milliseconds. */
  expiresAt?: number
  /**
   * Verifies remotely. Throws as `fetch` does, and `CONFIG_INVALID` for input that the service
   * cannot take.
   */
  verify(call: ConfirmCall, signal: AbortSignal): Promise<boolean>
}
