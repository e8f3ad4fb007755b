import type { Bytes } from '../bytes.ts'
import type { Descriptor, Repository } from '../registry/types.ts'
import type { Artifact, OpenedBundle } from './sigstore/types.ts'
import type { Candidate } from './types.ts'

/** The image a signature has to be about: where it is and its digest, settled once per request. */
export interface Subject {
  repository: Repository
  /** `sha256:<64 hex>`. */
  digest: string
  /** Where its signatures and attestations are, when not beside it. */
  store?: Repository
  /** Stands before the tags of its signatures and attestations. */
  tagPrefix?: string
}

/** The repository that holds the signatures of the image. */
export function storeOf({ repository, store }: Subject): Repository {
  return store ?? repository
}

/** The bytes that were signed and the signature over them. */
export interface SignedContent {
  message: Bytes
  signature: Bytes
  /** The in-toto statement inside the message; undefined for a payload or a message signature. */
  statement?: Bytes
  /** The blob that holds the statement. */
  blob?: Descriptor
  /** What a payload calls `optional` and a statement its subject's `annotations`: signed, unlike annotations of a layer. */
  annotations?: Readonly<Record<string, string>>
  /** The Sigstore bundle it is from, for attestors that are more than a key. */
  bundle?: SignedBundle
  /** What the layer it is from says beside it, for attestors that are more than a key. */
  layer?: LayerEvidence
}

/**
 * What the annotations of a `.sig` or `.att` layer bring along (specs/signatures.md 1.1 and 1.2), as they stand there: nothing of it is
 * parsed, and all of it is anybody's who may push.
 */
export interface LayerEvidence {
  /** `dev.sigstore.cosign/certificate`: PEM. */
  certificate?: string
  /** `dev.sigstore.cosign/chain`: a PEM bundle. */
  chain?: string
  /** `dev.sigstore.cosign/bundle`: JSON of the log's promise. */
  bundle?: string
  /** `dev.sigstore.cosign/rfc3161timestamp`: JSON. */
  timestamp?: string
  /** What a timestamp has to be over: the signature of a payload, the JSON of an envelope. */
  stamped: Bytes
}

/** A Sigstore bundle about an image. */
export interface SignedBundle extends OpenedBundle {
  /** What it has to be about: the image's digest for a statement, its manifest for a message signature. */
  artifact: Artifact
}

/** A signature found beside an image and not read yet. `Content` is what a check of its kind takes. */
export interface FoundSignature<Content = SignedContent> {
  /** `sha256:… layer 2`. */
  location: string
  /** Of another kind than its layout. */
  source?: Candidate['source']
  /** Those that this holds, when it turns out to be a list of several; undefined when it is one. Throws as `read` does. */
  nested?(): Promise<FoundSignatures<Content> | undefined>
  /**
   * What was signed, once everything it says has been compared with the image; undefined when this turns out to be
   * another kind of artifact. Throws AdmissionError; `isContentFault` tells a "no" from "could not tell".
   */
  read(): Promise<Content | undefined>
}

/** What one layout holds for an image. */
export interface FoundSignatures<Content = SignedContent> {
  signatures: readonly FoundSignature<Content>[]
  /** How many more there are beyond the bound, at least. */
  omitted: number
}
