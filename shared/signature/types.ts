import type { Bytes } from '../bytes.ts'
import type { AdmissionError } from '../errors.ts'
import type { ImageReference } from '../image/types.ts'
import type { RegistryCopy } from '../registry/copies.ts'
import type { LocatedImage, RegistrySession } from '../registry/types.ts'
import type { RevocationMode } from './revocation/types.ts'

export type HashAlgorithm = 'sha256' | 'sha384' | 'sha512'

/** An attestor of a policy, resolved and serialisable. */
export type Attestor =
  CosignKeyAttestor | CosignKeylessAttestor | CosignCertificateAttestor | NotaryAttestor

/** An attestor before it is checked and has its hash. */
export type AttestorDraft = Draft<Attestor>
type Draft<A> = A extends Attestor ? Omit<A, 'hash'> : never

/** The attestors whose signatures cosign makes. */
export type CosignAttestor = CosignKeyAttestor | CosignKeylessAttestor | CosignCertificateAttestor

/** The fields that all kinds of Kyverno's `attestors[].cosign` share. */
interface CosignFields {
  name: string
  /** Required signed annotations: in `optional` of a payload, or on a statement's subject. */
  annotations?: Readonly<Record<string, string>>
  /** Where signatures and attestations are, when not beside the image. */
  source?: SignatureSource
  /** Predicate types accepted as a signature of the image, in addition to cosign's own. */
  predicateTypes?: readonly string[]
  /** Trusted logs and authorities. When undefined, no log entry, SCT or timestamp is required. */
  trust?: SigstoreTrust
  /** SHA-256 hex of everything but the name: part of cache keys. */
  hash: string
}

/** `cosign.source` of a policy. */
export interface SignatureSource {
  /** `registry.example.com/signatures`; that of the image when absent. */
  repository?: string
  /** Prefix of the tag `sha256-<hex>.sig`. */
  tagPrefix?: string
  /** Names of credentials in the operator's config, used instead of the image's. */
  pullSecrets?: readonly string[]
}

/**
 * `cosign.trustedRoot`, `tuf` and `ctlog` of a policy, resolved to keys and certificates so that
 * verification fetches nothing. Each explicit field replaces that part of the trusted root.
 */
export interface SigstoreTrust {
  /** JSON of a trusted root. */
  root?: string
  /** Certificate authorities for signers, a PEM bundle (`keyless.roots`). */
  roots?: string
  /** Key of the transparency log, PEM (`ctlog.rekorPubKey`). */
  rekorPubKey?: string
  /** Key of the certificate transparency log, PEM (`ctlog.ctLogPubKey`). */
  ctLogPubKey?: string
  /** Chain of a timestamp authority, a PEM bundle (`ctlog.tsaCertChain`). */
  tsaCertChain?: string
  /** No log entry is required (`ctlog.insecureIgnoreTlog`). */
  ignoreTlog?: boolean
  /** No signed certificate timestamp is required (`ctlog.insecureIgnoreSCT`). */
  ignoreSct?: boolean
}

/** `attestors[].cosign.key`: signatures by one key. */
export interface CosignKeyAttestor extends CosignFields {
  kind: 'cosign-key'
  /** PEM public key, or a reference of a key service, such as `awskms://…`. */
  key: { data: string } | { kms: string }
  hashAlgorithm?: HashAlgorithm
  /** Every enabled version of the key is trusted, and not just the latest. */
  allVersions?: true
}

/** The version of a key in Vault, Azure or Google Cloud that verified a signature. */
export interface KeyVersion {
  name: string
  /** How many trusted versions are newer. */
  rank: number
}

/** `attestors[].cosign.keyless`: signatures by one of these identities. */
export interface CosignKeylessAttestor extends CosignFields {
  kind: 'cosign-keyless'
  identities: readonly Identity[]
  trust: SigstoreTrust
}

/** `attestors[].cosign.certificate`: the holder of one certificate, or of any that chains to these roots. */
export interface CosignCertificateAttestor extends CosignFields {
  kind: 'cosign-certificate'
  /** PEM. Without `chain` only its public key is used; with it, the chain is validated too. */
  certificate?: string
  /** A PEM bundle. Without `certificate`, the signature's own certificate must chain to it. */
  chain?: string
}

/** `attestors[].notary`: signatures that chain to `certs`, verified at level `strict`. */
export interface NotaryAttestor {
  kind: 'notary'
  name: string
  /** Trusted certificates, a PEM bundle. */
  certs: string
  /** Roots of timestamp authorities, a PEM bundle: with them every signature needs a timestamp. */
  tsaCerts?: string
  /** `x509.subject: …`, or ARNs of AWS Signer's signing profiles. Defaults to every identity. */
  trustedIdentities?: readonly string[]
  /** Whether OCSP and CRLs, or for signing profiles AWS Signer, are asked. Defaults to `skip`. */
  revocation?: RevocationMode
  /** Set at run time if a missing signature can pass the policy. A revoked one is then inconclusive. */
  isAbsenceTrusted?: true
  /** SHA-256 hex of everything above but the name: part of cache keys. */
  hash: string
}

/** The signer of a signature. Reported in `thorough` mode only. */
export interface SignerIdentity {
  /** The names in the certificate, or the key. */
  signer: string
  /** The OIDC issuer of a keyless signer, else the CA of the certificate; none for a key. */
  issuer?: string
  /** What the certificate of a keyless signer says of its run, such as `buildTrigger`. */
  extensions?: Readonly<Record<string, string>>
}

/** One examined signature, as `countersign verify` prints it. */
export interface Candidate extends Partial<SignerIdentity> {
  /**
   * `tag` for the `.sig` scheme; found by referrers, `bundle` for a Sigstore bundle, `referrer` for
   * the `.sig` scheme as a referrer or a referrer that cosign has signed, and `notary` for a Notary
   * Project envelope.
   */
  source: 'tag' | 'bundle' | 'referrer' | 'notary'
  /** Where it is: `sha256:… layer 2`. */
  location: string
  verified: boolean
  /** Which check failed, or which passed last. */
  detail: string
  /** The checks in order, in `thorough` mode only. Only the last one can have failed. */
  checks?: readonly CheckStep[]
}

/** One check of a signature. */
export interface CheckStep {
  /**
   * `content` (it refers to the image), `signature`, `log`, `time`, `certificate`, `annotations`,
   * `kms` or an attestation's `age`; for the Notary Project, the names of its own checks.
   */
  check: string
  passed: boolean
  /** The result of the check, or the reason why it failed. */
  detail: string
}

interface Rejection {
  status: 'rejected'
  reason: string
  /** The reason without the image and the places that were searched, for a denial. */
  summary?: string | undefined
  candidates: readonly Candidate[]
}

/** The verdict on an image. `rejected` is definite; `inconclusive` means an error prevented one. */
export type Verification =
  | {
      status: 'verified'
      signer: string
      /** The newest among the signatures that were examined. */
      keyVersion?: KeyVersion
      candidates: readonly Candidate[]
    }
  | Rejection
  | { status: 'inconclusive'; error: AdmissionError; candidates: readonly Candidate[] }

/** `attestations[]` of a policy: in-toto statements by their predicate type, or referrers by their artifact type. */
export type Attestation = {
  name: string
  /** Set at run time if nothing reads the payload, so that an older one is as good as the newest. */
  isOnlyCounted?: boolean
  /** Set at run time before a denial: a cached success may then be only as old as a rejection. */
  isRechecked?: boolean | undefined
} & ({ intoto: string } | { referrer: string })

/** What a verifier is asked for. `needsHistory` is set if no date orders a copy and its origin. */
export type AttestationQuery = Attestation & { needsHistory?: boolean }

/** A blob of a registry that held a verified attestation. */
export interface AttestedBlob {
  /** `sha256:…`. */
  digest: string
  /** Bytes. */
  size: number
}

/** The complete payload of a verified attestation. */
export interface VerifiedPayload {
  /** JSON: the in-toto statement, or the layer of the referrer. Caches drop large ones. */
  bytes?: Bytes
  /**
   * The source blob. Its digest allows exactly these bytes to be fetched again. It is the image's
   * index itself if each platform has a payload of its own, and none can be read then.
   */
  blob: AttestedBlob
}

/** The dates of an attestation, in epoch milliseconds. */
export interface Dates {
  /** The time in the signed content, and its field there. */
  stated?: { at: number; field: string } | undefined
  /** The earliest time by a trusted log or timestamp authority. */
  witnessedAt?: number | undefined
  /** The annotation of its referrer, which anyone with push access can set. */
  createdAt?: number | undefined
}

/** The digests by which a verified attestation is recognised in another repository. */
export interface Fingerprint {
  /** That of its envelope or signed manifest, which only copying keeps. */
  stored: string
  /** That of what it says about the image, which attesting the same again keeps too. */
  content: string
}

/** The verdict on an attestation. When several verify, `payload` is that of the newest. */
export type AttestationVerification =
  | {
      status: 'verified'
      signer: string
      keyVersion?: KeyVersion
      /** That of the candidate which gave the payload. */
      location: string
      payload: VerifiedPayload
      dates?: Dates
      /** With `needsHistory`: the attestation that gave the payload, and the last ones before it. */
      history?: { newest: Fingerprint; older: readonly Fingerprint[] }
      /** Set when an attestation that might supersede `payload` could not be read. */
      unread?: AdmissionError
      candidates: readonly Candidate[]
    }
  | Rejection
  | { status: 'inconclusive'; error: AdmissionError; candidates: readonly Candidate[] }

/** The per-request inputs of a verification. */
export interface VerificationContext {
  /** The scope in which results are shared: a cluster, with its logins and the source that is read. */
  cluster: string
  /** The cluster alone, against whose share verdicts and the labels of referrers count. Without it no labels are kept. */
  clusterName?: string
  registry: RegistrySession
  signal: AbortSignal
  /** Examine every signature of an image even after one has verified. */
  thorough?: boolean
  /** Awaited when a first search has found no valid signature: see `searchWithSecondLook`. */
  beforeSecondLook?: (() => Promise<unknown>) | undefined
}

/** Verifies signatures and attestations. Never throws: errors become `inconclusive` verdicts. */
export interface Verifier {
  verifyImage(
    image: LocatedImage,
    attestor: Attestor,
    context: VerificationContext,
  ): Promise<Verification>
  /**
   * The image, if the attestor can be checked without a call to the image's own repository: the
   * reference has a digest, and the signatures are elsewhere.
   */
  locate(reference: ImageReference, attestor: Attestor): LocatedImage | undefined
  /**
   * The cached verdict for this repository and digest, without network access. Undefined for a
   * reference without a digest, whose tag may have moved.
   */
  recall(reference: ImageReference, attestor: Attestor, cluster: string): Verification | undefined
  /** Whether the attestor made an attestation of this type about the image. */
  verifyAttestation(
    image: LocatedImage,
    attestation: AttestationQuery,
    attestor: Attestor,
    context: VerificationContext,
  ): Promise<AttestationVerification>
  /** As `recall`, for attestations. */
  recallAttestation(
    reference: ImageReference,
    attestation: AttestationQuery,
    attestor: Attestor,
    cluster: string,
  ): AttestationVerification | undefined
  /**
   * Fetches the payload of an earlier verification again, by digest. Unlike the other methods it
   * throws: registry errors, and `SIGNATURE_MALFORMED` when the blob has no payload.
   */
  readPayload(
    reference: ImageReference,
    attestation: Attestation,
    attestor: Attestor,
    blob: AttestedBlob,
    registry: RegistrySession,
  ): Promise<Bytes>
  /** Set if it searches mirrors, where `Attestation.isOnlyCounted` matters. */
  readonly hasMirrors?: true
  /** Set if it asks the origins of these copies. `Attestation.isOnlyCounted` matters then too. */
  readonly copies?: readonly RegistryCopy[]
  /** KMS requests made so far by this instance. */
  readonly kmsCalls: number
}

/** A trusted keyless identity: an OIDC issuer AND a subject, each exact or as a RegExp. */
export interface Identity {
  /** Matched exactly. */
  issuer?: string
  /** RE2. As in Go and cosign it may match anywhere in the issuer: write `^…$` for all of it. */
  issuerRegExp?: string
  /** Matched exactly against each of the certificate's subject alternative names. */
  subject?: string
  /** RE2. As in Go and cosign it may match anywhere in a name: write `^…$` for all of it. */
  subjectRegExp?: string
  /**
   * Exact values of Fulcio's certificate extensions, by name (`githubWorkflowRepository`,
   * `sourceRepositoryURI`) or dotted object identifier (`1.3.6.1.4.1.57264.1.12`).
   */
  extensions?: Readonly<Record<string, string>>
}
