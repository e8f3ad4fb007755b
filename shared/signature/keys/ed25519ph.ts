import { ed25519ph } from '@noble/curves/ed25519.js'

// A module of its own, because a dynamic import of the library would bundle all of its exports.

/** Verifies an Ed25519ph signature (RFC 8032 section 5.1) under a raw public key. */
export const verifyEd25519ph = ed25519ph.verify
