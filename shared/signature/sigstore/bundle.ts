import { type Bytes, equal, fromBase64, toBase64, toHex } from '../../bytes.ts'
import { fieldAt } from '../../json/fields.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_PAYLOAD_BYTES } from '../../limits/registry.ts'
import {
  MAX_CHAIN_CERTIFICATES,
  MAX_CHECKPOINT_CHARS,
  MAX_TIMESTAMP_BYTES,
} from '../../limits/signature.ts'
import { type Envelope, openEnvelope } from '../dsse.ts'
import { SIGSTORE_HASHES } from '../keys/key.ts'
import type { HashAlgorithm } from '../types.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { malformed, notBase64, quote, readJson, readSignature } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import { isSelfIssued } from '../x509/chain.ts'
import { parsePublishedCertificate } from '../x509/published.ts'
import type { OpenedBundle } from './types.ts'

/** Entries of transparency logs, and timestamps, of one Sigstore bundle: what sigstore-go reads at most. */
const MAX_LOG_ENTRIES = 32

/** Hashes of an inclusion proof: a log of 2^63 entries has 63. */
const MAX_PROOF_HASHES = 64

/** A Sigstore bundle, read strictly. Nothing about it is verified. */
export interface SigstoreBundle extends Evidence {
  content: { message: MessageSignature } | { envelope: Envelope }
}

/**
 * The certificates, log entries and timestamps that come with a signature, from a Sigstore bundle's
 * `verificationMaterial` or a layer's annotations. None of it is verified.
 */
export interface Evidence {
  /** The signing certificate; undefined for a plain key. */
  certificate: Certificate | undefined
  /** Untrusted intermediates. Roots come from the verifier only. */
  intermediates: readonly Certificate[]
  entries: readonly LogEntry[]
  /** RFC 3161 responses. */
  timestamps: readonly Bytes[]
}

export interface MessageSignature {
  signature: Bytes
  digest: { algorithm: HashAlgorithm; value: Bytes }
}

/** An entry of a transparency log. */
export interface LogEntry {
  kind: string
  version: string
  logId: Bytes
  logIndex: number
  /** Epoch seconds; trusted only with an inclusion promise. Zero when absent, as in Rekor v2. */
  integratedTime: number
  body: Bytes
  /** The body in base64, as the inclusion promise signs it. */
  text: string
  /** The inclusion promise, also called signed entry timestamp (SET). */
  promise: Bytes | undefined
  proof: InclusionProof | undefined
}

export interface InclusionProof {
  logIndex: number
  hashes: readonly Bytes[]
  checkpoint: string
}

const MEDIA_TYPE =
  /^application\/vnd\.dev\.sigstore\.bundle(?:\+json;version=(0\.[123])|\.v(0\.3)\+json)$/

/**
 * Parses a Sigstore bundle of version 0.1 to 0.3. Throws `SIGNATURE_MALFORMED` or `JSON_INVALID`
 * unless it has strict base64, one signature, bounded lists, no duplicate entry or timestamp, and
 * the inclusion promise or proof that its version requires. `entries: false` skips the log entries.
 */
export function parseSigstoreBundle(
  bundle: Uint8Array | OpenedBundle,
  { entries: readsEntries = true } = {},
): SigstoreBundle {
  const opened: OpenedBundle = bundle instanceof Uint8Array ? { json: readJson(bundle) } : bundle
  const { json } = opened
  const mediaType = fieldAt(json, 'mediaType')
  const [, named, plain] = MEDIA_TYPE.exec(typeof mediaType === 'string' ? mediaType : '') ?? []
  const version = named ?? plain
  if (version === undefined) {
    const reason = `bundle media type is ${quote(mediaType)}, expected versions 0.1 to 0.3`
    throw new UnsupportedForm(reason)
  }
  const verificationMaterial = fieldAt(json, 'verificationMaterial')
  const logged = readsEntries ? fieldAt(verificationMaterial, 'tlogEntries') : undefined
  const entries = list(logged, 'log entries').map((entry) => readEntry(entry, version))
  refuseDuplicates(
    entries.map(({ logId, logIndex }) => `${toHex(logId)} ${logIndex}`),
    'log entry',
  )
  const timestamps = list(
    fieldAt(verificationMaterial, 'timestampVerificationData', 'rfc3161Timestamps'),
    'timestamps',
  ).map((each) => base64(fieldAt(each, 'signedTimestamp'), 'timestamp', MAX_TIMESTAMP_BYTES))
  refuseDuplicates(timestamps.map(toBase64), 'timestamp')
  const [certificate, ...intermediates] = readSigner(verificationMaterial)
  return { certificate, intermediates, content: readContent(opened), entries, timestamps }
}

/** In protobuf JSON, null means absent. */
function readContent({ json, envelope: opened }: OpenedBundle): SigstoreBundle['content'] {
  const message = fieldAt(json, 'messageSignature') ?? undefined
  const envelope = fieldAt(json, 'dsseEnvelope') ?? undefined
  if ((message === undefined) === (envelope === undefined)) {
    throw malformed('bundle holds neither or both of a message signature and a DSSE envelope')
  }
  if (envelope !== undefined) return { envelope: opened ?? openEnvelope(envelope) }
  return {
    message: {
      signature: readSignature(fieldAt(message, 'signature'), 'message signature'),
      digest: readDigest(fieldAt(message, 'messageDigest'), 'message digest'),
    },
  }
}

/** Parses a digest and its algorithm (`SHA2_256`, …). Throws `SIGNATURE_MALFORMED`. */
export function readDigest(
  value: JsonValue | undefined,
  what: string,
): { algorithm: HashAlgorithm; value: Bytes } {
  const name = fieldAt(value, 'algorithm')
  if (typeof name !== 'string' || !Object.hasOwn(SIGSTORE_HASHES, name)) {
    const reason = `${what} has the algorithm ${quote(name)}, expected SHA2_256, _384 or _512`
    throw new UnsupportedForm(reason)
  }
  return {
    algorithm: SIGSTORE_HASHES[name] ?? 'sha256',
    value: base64(fieldAt(value, 'digest'), what, 64),
  }
}

/**
 * The signing certificate and its intermediates. The specification of version 0.3 has no chain, but
 * cosign 3.1.3 and later write one for `--certificate-chain`.
 */
function readSigner(verificationMaterial: JsonValue | undefined): readonly Certificate[] {
  const certificate = fieldAt(verificationMaterial, 'certificate') ?? undefined
  const chain = fieldAt(verificationMaterial, 'x509CertificateChain') ?? undefined
  const key = fieldAt(verificationMaterial, 'publicKey') ?? undefined
  if ([certificate, chain, key].filter((each) => each !== undefined).length !== 1) {
    throw malformed('bundle names no signer, or several')
  }
  if (key !== undefined) return []
  if (certificate !== undefined) return [readCertificate(certificate)]
  const certificates = fieldAt(chain, 'certificates')
  const all = Array.isArray(certificates) ? certificates : []
  if (all.length === 0 || all.length > MAX_CHAIN_CERTIFICATES) {
    throw new UnsupportedForm(
      `bundle has ${all.length} certificates, expected 1 to ${MAX_CHAIN_CERTIFICATES}`,
    )
  }
  const read = all.map(readCertificate)
  // A Sigstore bundle must not supply its own trust anchor.
  if (read.slice(1).some(isRoot)) throw new UnsupportedForm('bundle includes a root certificate')
  return read
}

/** A CA that changes its key signs the new one with the old one, under the same name. That is no root. */
export function isRoot(certificate: Certificate): boolean {
  const { authorityKeyId: issuerKey, subjectKeyId: ownKey } = certificate
  return isSelfIssued(certificate) && !(issuerKey && ownKey && !equal(issuerKey, ownKey))
}

function readCertificate(value: JsonValue | undefined): Certificate {
  // The parser has its own limit, and names it.
  const der = base64(fieldAt(value, 'rawBytes'), 'certificate', MAX_PAYLOAD_BYTES)
  return parsePublishedCertificate(der)
}

function readEntry(entry: JsonValue, version: string): LogEntry {
  const promise = fieldAt(entry, 'inclusionPromise', 'signedEntryTimestamp') ?? undefined
  const proof = fieldAt(entry, 'inclusionProof') ?? undefined
  if (version === '0.1' && promise === undefined) {
    throw malformed('log entry without an inclusion promise')
  }
  if (version !== '0.1' && proof === undefined) {
    throw malformed('log entry without an inclusion proof')
  }
  const kind = fieldAt(entry, 'kindVersion', 'kind')
  const kindVersion = fieldAt(entry, 'kindVersion', 'version')
  if (typeof kind !== 'string' || typeof kindVersion !== 'string') {
    throw malformed('log entry without a kind')
  }
  return {
    kind,
    version: kindVersion,
    logId: base64(fieldAt(entry, 'logId', 'keyId'), 'log id', 64),
    logIndex: natural(fieldAt(entry, 'logIndex') ?? 0, 'log index'),
    integratedTime: natural(fieldAt(entry, 'integratedTime') ?? 0, 'integrated time'),
    ...decodeEntryBody(fieldAt(entry, 'canonicalizedBody')),
    promise: promise === undefined ? undefined : readSignature(promise, 'inclusion promise'),
    proof: proof === undefined ? undefined : readProof(proof),
  }
}

/**
 * A log entry's body as bytes and as base64, which is canonical because decoding is strict. Throws
 * `SIGNATURE_MALFORMED`.
 */
export function decodeEntryBody(value: JsonValue | undefined): Pick<LogEntry, 'body' | 'text'> {
  const body = base64(value, 'log entry body', 2 * MAX_PAYLOAD_BYTES)
  return { body, text: typeof value === 'string' ? value : '' }
}

function readProof(proof: JsonValue): InclusionProof {
  const hashes = fieldAt(proof, 'hashes') ?? []
  if (!Array.isArray(hashes) || hashes.length > MAX_PROOF_HASHES) {
    throw malformed(`inclusion proof is not a list of at most ${MAX_PROOF_HASHES} hashes`)
  }
  const checkpoint = fieldAt(proof, 'checkpoint', 'envelope')
  if (typeof checkpoint !== 'string' || checkpoint.length > MAX_CHECKPOINT_CHARS) {
    throw malformed('inclusion proof without a checkpoint')
  }
  return {
    logIndex: natural(fieldAt(proof, 'logIndex') ?? 0, 'log index'),
    hashes: hashes.map((hash) => base64(hash, 'inclusion proof', 32)),
    checkpoint,
  }
}

/** Decodes strict, non-empty base64. Throws `SIGNATURE_MALFORMED`. */
export function base64(value: JsonValue | undefined, what: string, maxBytes: number): Bytes {
  const isText = typeof value === 'string' && value !== '' && value.length <= 2 * maxBytes + 4
  const bytes = isText ? fromBase64(value) : undefined
  if (bytes === undefined || bytes.length > maxBytes) {
    throw notBase64(value, `${what} is not strict base64 of 1 to ${maxBytes} bytes`)
  }
  return bytes
}

/** A non-negative int64, which protobuf JSON writes as a string. Throws `SIGNATURE_MALFORMED`. */
export function natural(value: JsonValue, what: string): number {
  const text = typeof value === 'number' ? String(value) : value
  const number = typeof text === 'string' && /^(0|[1-9]\d{0,15})$/.test(text) ? Number(text) : -1
  if (!Number.isSafeInteger(number) || number < 0) {
    throw malformed(`${what} is not a number from 0 to ${Number.MAX_SAFE_INTEGER}`)
  }
  return number
}

function list(value: JsonValue | undefined, what: string): readonly JsonValue[] {
  if (value === undefined || value === null) return []
  if (!Array.isArray(value) || value.length > MAX_LOG_ENTRIES) {
    const reason = `${what} are not a list of at most ${MAX_LOG_ENTRIES}`
    throw Array.isArray(value) ? new UnsupportedForm(reason) : malformed(reason)
  }
  return value
}

function refuseDuplicates(ids: readonly string[], what: string): void {
  if (new Set(ids).size !== ids.length) throw malformed(`bundle holds one ${what} twice`)
}
