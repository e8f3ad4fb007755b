import type { Bytes } from '../../bytes.ts'
import type { AdmissionError } from '../../errors.ts'
import type { HashAlgorithm, KeyVersion } from '../types.ts'
import type { SignatureAlgorithm, VerifyingKey } from './key.ts'

/** The policy annotation that names the attestors which trust every enabled version of their key. */
export const ALL_KEY_VERSIONS = 'countersign.dev/all-key-versions'

export const TRUST_OLDER = `to trust older versions (all that are enabled), name the attestor in the policy's annotation ${ALL_KEY_VERSIONS}`

/** A signature that verified with the public key. */
export interface ConfirmCall {
  message: Bytes
  signature: Bytes
  algorithm: SignatureAlgorithm
}

/** A signature that has yet to be verified, and the hash that its attestor demands. */
export interface Signed {
  message: Bytes
  signature: Bytes
  hashAlgorithm?: HashAlgorithm | undefined
}

/** A request to a key service whose answer is cached. */
export interface ServiceCall<T> {
  /** The cache key: the service and everything that identifies the key in it. */
  id: string
  /** For messages. */
  name: string
  /** Throws `KMS_REFUSED`, `KMS_UNAVAILABLE`, `DEADLINE_EXCEEDED`, or `KEY_INVALID` for a key that is not for verifying. */
  fetch(signal: AbortSignal): Promise<T>
}

/** A handle to a key in a key service. */
export type ServiceKey = ServiceCall<FetchedKey>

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
  /** Explains, without a call, that an older version made this signature or may have. */
  explain?(signed: Signed): Promise<string | undefined>
}

/** The enabled versions of a key, newest first. Each throws as `ServiceCall.fetch` does. */
export interface VersionList {
  versions: readonly ((signal: AbortSignal) => Promise<FetchedKey>)[]
  /** The list as a whole never expires; each version does. */
  expiresAt?: never
}

/** The key to check one signature with. */
export interface ChosenKey extends Pick<FetchedKey, 'key' | 'explain'> {
  version?: KeyVersion | undefined
  /** The signature does not match `key`, and may be by a version that could not be tried. */
  untried?: AdmissionError | undefined
  /** Set while the key cannot be fetched again: it may have a newer version by now. */
  outage?: AdmissionError | undefined
  /** As `KmsKeys.confirm`, for this version. */
  confirm(call: ConfirmCall): Promise<boolean>
}
