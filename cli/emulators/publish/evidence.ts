import { generateKeyPairSync, type KeyObject } from 'node:crypto'
import { toPem } from '#cli/crypto/pem.ts'
import { evidenceAnnotations, type PromisedEntry } from '#cli/signing/formats.ts'
import type { KeySigner } from '#cli/signing/keys.ts'
import { localSigner } from '#cli/signing/keys.ts'
import { toBase64 } from '#shared/bytes.ts'
import type { LocalSigstore, SigstoreBundleOptions } from '../sigstore/authority.ts'
import type { LeafOptions } from '../sigstore/certificate.ts'
import type { Document, LogSubmission } from '../sigstore/log.ts'

export { type KmsSigningKey, kmsSigner, localSigner } from '#cli/signing/keys.ts'

export interface Signer extends KeySigner {
  readonly evidence?: EvidenceSource
}

/** Supplies a signature's verification material: certificates, log entry and timestamp. */
interface EvidenceSource {
  /** The DER certificate chain, leaf first. */
  certificates?: readonly Uint8Array[]
  entry?: (about: LogSubmission, content: 'message' | 'dsse') => Document
  /** An RFC 3161 response over the bytes. */
  timestamp?: (bytes: Uint8Array) => Uint8Array
}

/** Which transparency log and timestamp a signature gets; `entry` can corrupt the log entry. */
export interface WitnessOptions {
  rekor?: 'v1' | 'v2' | 'unknown' | 'none'
  /** Epoch seconds, or null for no timestamp. By default there is one unless Rekor v1 is used. */
  timestamp?: number | null
  entry?: SigstoreBundleOptions
}

/** Wraps a signer so that its signatures get a log entry and timestamp from a local Sigstore. */
export function witnessed(
  signer: Signer,
  sigstore: LocalSigstore,
  { rekor = 'v1', timestamp, entry = {} }: WitnessOptions = {},
): Signer {
  const at = timestamp === undefined ? (rekor === 'v1' ? null : sigstore.signedAt) : timestamp
  const evidence: EvidenceSource = { ...signer.evidence }
  if (rekor !== 'none') {
    evidence.entry = (about, content) => sigstore.entry(about, { rekor, content, ...entry })
  }
  if (at !== null) evidence.timestamp = (bytes) => sigstore.timestamp(bytes, at)
  return { ...signer, evidence }
}

/** Wraps a signer with its DER certificate chain, leaf first. */
export function certified(signer: Signer, certificates: readonly Uint8Array[]): Signer {
  return { ...signer, evidence: { ...signer.evidence, certificates } }
}

/** A keyless signer: an ephemeral key, a short-lived certificate, and a log entry or timestamp. */
export function keylessSigner(
  sigstore: LocalSigstore,
  options: WitnessOptions & { leaf?: LeafOptions; key?: KeyObject } = {},
): Signer {
  const key = options.key ?? generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
  const signer = localSigner(key)
  const leaf = sigstore.leaf({ publicKey: signer.publicKey, privateKey: key }, options.leaf)
  return witnessed(certified(signer, [leaf]), sigstore, options)
}

export interface EvidenceInput {
  signature: Uint8Array
  message: Uint8Array
  /** The statement inside the message. */
  payload?: Uint8Array
  /** The bytes to timestamp. */
  stamped: Uint8Array
  /** The layer that holds the DSSE envelope, in the tag layout. */
  envelope?: Uint8Array
}

/** The annotations cosign 1 and 2 put on the layer of a signature. */
export function layerAnnotations(signer: Signer, signed: EvidenceInput): Record<string, string> {
  const { certificates, timestamp } = signer.evidence ?? {}
  const [leaf, ...chain] = certificates ?? []
  return evidenceAnnotations({
    certificate: leaf && toPemChain([leaf]),
    chain: toPemChain(chain),
    // The entry comes from LocalSigstore, so its shape is known.
    entry: getEntry(signer, signed) as PromisedEntry | undefined,
    timestamp: timestamp?.(signed.stamped),
  })
}

/** `verificationMaterial` of a Sigstore bundle; before version 0.3 certificates are a chain. */
export function verificationMaterial(
  signer: Signer,
  signed: EvidenceInput,
  version: string,
): Document {
  const { certificates = [], timestamp } = signer.evidence ?? {}
  const raw = certificates.map((der) => ({ rawBytes: toBase64(der) }))
  const entry = getEntry(signer, signed)
  return {
    ...(raw.length === 0
      ? { publicKey: { hint: signer.hint } }
      : version === '0.3'
        ? { certificate: raw[0] }
        : { x509CertificateChain: { certificates: raw } }),
    ...(entry === undefined ? {} : { tlogEntries: [entry] }),
    ...(timestamp === undefined
      ? {}
      : {
          timestampVerificationData: {
            rfc3161Timestamps: [{ signedTimestamp: toBase64(timestamp(signed.stamped)) }],
          },
        }),
  }
}

export function toPemChain(certificates: readonly Uint8Array[]): string {
  return certificates.map((der) => toPem('CERTIFICATE', der)).join('')
}

function getEntry(
  { evidence = {}, hash, publicKey }: Signer,
  { signature, message, payload, envelope }: EvidenceInput,
): Document | undefined {
  const about = {
    signature,
    message,
    payload: payload ?? message,
    envelope,
    leaf: evidence.certificates?.[0],
    signer: { publicKey },
    hash,
  }
  return evidence.entry?.(about, payload === undefined ? 'message' : 'dsse')
}
