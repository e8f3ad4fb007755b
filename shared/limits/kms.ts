import { KIB, MIB } from './units.ts'

/** A message that KMS verifies as it is (`MessageType: RAW`), bytes: its own limit. */
export const MAX_KMS_MESSAGE_BYTES = 4096

/** Vault's response about a key, bytes. It lists every version, even after years of rotation. */
export const MAX_VAULT_RESPONSE_BYTES = MIB

/** Timeout of one KMS request, milliseconds. */
export const KMS_CALL_TIMEOUT_MS = 1500

/** An AWS KMS response, bytes: the largest public key takes under 4 KiB. */
export const MAX_KMS_RESPONSE_BYTES = 64 * KIB
