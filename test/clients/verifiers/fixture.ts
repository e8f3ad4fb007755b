import type { BundleVerdict, Thresholds } from '#shared/signature/sigstore/types.ts'
import type { HashAlgorithm, Identity } from '#shared/signature/types.ts'
import type { Json } from '#test/fakes/sigstore.ts'

/** One signature that a test gave to our verifier, with all that another verifier needs. Bytes are in base64. */
export interface Fixture {
  /** The test's file below `test/shared/signature/`, and its name. */
  test: string
  signed: BundleFixture | LayerFixture
  signer: Signer
  /** A signature is valid if it is valid under one of these. */
  roots: Root[]
  /** The test's current time, in epoch milliseconds. */
  now: number
  ours: { status: BundleVerdict['status']; reason?: string }
}

export interface BundleFixture {
  bundle: string
  artifact: { bytes: string } | { algorithm: HashAlgorithm; hex: string }
}

/** A layer of cosign's tag layout. */
export interface LayerFixture {
  /** The payload of a signature, or the envelope of an attestation. */
  layer: string
  /** An attestation has its signature in the envelope instead. */
  signature?: string
  annotations: { certificate?: string; chain?: string; bundle?: string; timestamp?: string }
}

export type Signer =
  /** A key, which is that of a pinned certificate if `isPinned` is set. */
  | { key: string; hashAlgorithm?: HashAlgorithm | undefined; isPinned?: true }
  | { identities: readonly Identity[] }
  /** A company's CA, which is in the trusted root, and perhaps one pinned certificate. */
  | { pinned: string | null }

export interface Root {
  /** The trusted root as the test wrote it, not as our verifier read it. */
  json: Json
  thresholds: Thresholds
}

/** What another verifier said. */
export type Answer = { accepts: true } | { accepts: false; error: string }
