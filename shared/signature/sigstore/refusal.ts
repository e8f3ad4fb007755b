import { type Bytes, toHex } from '../../bytes.ts'
import type { SignerIdentity } from '../types.ts'

/** Thrown by a step to end verification with a `rejected` verdict. It never leaves this folder. */
export class Refusal extends Error {
  /** The signer, if the signature is valid but from another identity. */
  readonly identity: SignerIdentity | undefined

  constructor(reason: string, identity?: SignerIdentity) {
    super(reason)
    this.identity = identity
  }
}

/** The bytes of a log's ID that a message shows: as many as `countersign trust` prints. */
const SHOWN_ID_BYTES = 8

/**
 * Thrown for evidence from a log that no trusted root lists. The log may be newer than the roots, so
 * this rejects only a signature that is by somebody else anyway.
 */
export class UnknownLog extends Refusal {
  constructor(signed: 'signature' | 'certificate', id: Bytes) {
    const kind = signed === 'signature' ? 'transparency log' : 'certificate transparency log'
    super(
      `the ${signed} is in an unknown ${kind}, with ID ${toHex(id.subarray(0, SHOWN_ID_BYTES))}`,
    )
  }
}
