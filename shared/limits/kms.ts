import { KIB, MIB } from './units.ts'

/** A message that KMS verifies as it is (`MessageType: RAW`), bytes: its own limit. */
export const MAX_KMS_MESSAGE_BYTES = 4096

/** The answer of Vault about a key, bytes: every version of it with its public key; one that was rotated daily for years takes some. */
export const MAX_VAULT_ANSWER_BYTES = MIB

/** One KMS request without an answer, milliseconds. */
export const KMS_CALL_TIMEOUT_MS = 1500

/** An answer of AWS KMS, bytes: the largest public key takes under 4 KiB. */
export const MAX_KMS_ANSWER_BYTES = 64 * KIB
