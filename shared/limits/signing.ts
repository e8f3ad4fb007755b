import { KIB, MIB } from './units.ts'

/** Tries of a signer's call to a registry or a Sigstore service, the first included. */
export const SIGNING_TRIES = 3

/** One call to KMS, a credential helper or Sigstore, milliseconds. Rekor v2 needs 20 s. */
export const SIGNING_CALL_MS = 30_000

/** A password, token, private key or helper output, bytes. An 8192-bit RSA key has 7 KiB. */
export const MAX_SECRET_BYTES = 64 * KIB

/** A signing config, or a Sigstore service's response, bytes: real ones have a few KiB. */
export const MAX_SERVICE_BYTES = MIB

/** Memory for the password of a cosign key file, bytes: its strongest setting takes 128 MiB. */
export const MAX_SCRYPT_BYTES = 256 * MIB

/**
 * A tag that signers share is read again after this long at least, milliseconds: by then a signer
 * that read it before our write has written too.
 */
export const MIN_SETTLE_MS = 500

/** Attempts to reread and repair a shared tag. At least one signer succeeds per round. */
export const MAX_SETTLE_ROUNDS = 20
