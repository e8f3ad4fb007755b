import { AdmissionError } from '../../errors.ts'

/** A part of the trust material, as messages name it. */
export type TrustField =
  | 'trusted root'
  | 'ctlog'
  | `ctlog.${'rekorPubKey' | 'ctLogPubKey' | 'tsaCertChain'}`
  | 'keyless.roots'
  | 'certificate'
  | `certificate.${'cert' | 'certChain'}`

/** `CONFIG_INVALID` for one part of the trust material. */
export class TrustError extends AdmissionError {
  readonly field: TrustField

  constructor(field: TrustField, found: string, cause?: unknown) {
    super('CONFIG_INVALID', `${field}: ${found}`, { cause })
    this.field = field
  }
}
