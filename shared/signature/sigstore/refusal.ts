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
