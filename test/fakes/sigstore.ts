import {
  type SigstoreBundleOptions as AnyBundle,
  LocalSigstore,
} from '#cli/emulators/sigstore/authority.ts'
import type { LogSubmission } from '#cli/emulators/sigstore/log.ts'

/** The Sigstore of `cli/emulators`, at a fixed time and with documents that tests change at will. */

export { ARTIFACT, ISSUER, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
export type { LeafOptions, Names } from '#cli/emulators/sigstore/certificate.ts'
export { generatePair } from '#cli/emulators/sigstore/keys.ts'

/** Seconds: when everything here is signed. */
export const SIGNED_AT = 1_750_000_000

// biome-ignore lint/suspicious/noExplicitAny: documents that tests change at will
export type Json = any

/** Options for a Sigstore bundle. */
export interface BundleOptions extends AnyBundle {
  /** Changes the entry's body before the log signs it: an entry that is really in the log, about something else. */
  changeBody?: (body: Json) => void
}

/** A local Sigstore instance: its keys and its trusted root. */
export class SigstoreWorld extends LocalSigstore {
  constructor() {
    super(SIGNED_AT)
  }

  override trustedRoot(): Json {
    return super.trustedRoot()
  }

  override bundle(options: BundleOptions = {}): Json {
    return super.bundle(options)
  }

  override entry(about: LogSubmission, options: BundleOptions): Json {
    return super.entry(about, options)
  }
}
