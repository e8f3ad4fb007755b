import { KIB, MIB } from './units.ts'

/** A message that KMS verifies as it is (`MessageType: RAW`), bytes: its own limit. */
export const MAX_KMS_MESSAGE_BYTES = 4096

/** Vault's response about a key, bytes. It lists every version, even after years of rotation. */
export const MAX_VAULT_RESPONSE_BYTES = MIB

/** Timeout of one KMS request, milliseconds. */
export const KMS_CALL_TIMEOUT_MS = 1500

/** An AWS KMS response, bytes: the largest public key takes under 4 KiB. */
export const MAX_KMS_RESPONSE_BYTES = 64 * KIB

/**
 * The most versions of one key that an attestor trusts: each costs a call for every instance, and a
 * verification for every signature by someone else.
 */
export const MAX_KEY_VERSIONS = 10
