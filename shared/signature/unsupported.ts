import type { Bytes } from '../bytes.ts'
import { AdmissionError } from '../errors.ts'
import { once } from '../lazy.ts'

// A block list admits an image whose signatures are all rejected. So a signature that Countersign
// cannot verify must not be rejected if it could be the attestor's. Anybody else's is rejected, or
// whatever other tools attach to an image would change the verdict on it.

/** What a signature in an unsupported form says about its signer. None of it is verified. */
export interface Claim {
  /** Undefined if the form does not show which bytes were signed, or how. */
  signed?: { message: Bytes; signature: Bytes } | undefined
  /** A Sigstore bundle's name for the key, which cosign makes of the key's SHA-256. */
  keyHint?: string | undefined
  /** DER, with the signer's certificate first. */
  certificates: readonly Bytes[]
  /** The SHA-256 of each certificate, in hexadecimal, as a Notary signature's manifest has them. */
  thumbprints?: readonly string[]
}

/**
 * Thrown for a signature that may be valid, but whose form Countersign does not support. It counts
 * as malformed unless one of its claims fits the attestor.
 */
export class UnsupportedForm extends AdmissionError {
  /** Gives one claim for each signature that may be about the image. It throws registry errors. */
  readonly readClaims: () => Promise<readonly Claim[]>

  constructor(reason: string, readClaims: UnsupportedForm['readClaims'] = async () => []) {
    super('SIGNATURE_MALFORMED', reason)
    this.readClaims = once(readClaims)
  }
}

/**
 * Adds claims to an `UnsupportedForm`, whose thrower has seen only a part of the signature. Signed
 * JSON that our parser refuses counts too, since Go's accepts duplicate keys and invalid UTF-8.
 */
export function addClaims(thrown: unknown, readClaims: UnsupportedForm['readClaims']): unknown {
  const isBadJson = thrown instanceof AdmissionError && thrown.code === 'JSON_INVALID'
  return thrown instanceof UnsupportedForm || isBadJson
    ? new UnsupportedForm(thrown.message, readClaims)
    : thrown
}

/** The error of the inconclusive verdict on an unsupported signature that could be the attestor's. */
export function toUnsupportedError(
  reason: string,
  advice = 'sign the image again in a supported form, or upgrade Countersign',
): AdmissionError {
  return new AdmissionError('SIGNATURE_UNSUPPORTED', `${reason}; ${advice}`)
}
