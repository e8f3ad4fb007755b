import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_BLOB_BYTES } from '../../limits/registry.ts'
import { MAX_CHAIN_CERTIFICATES } from '../../limits/signature.ts'
import { decodePem, findBlocksOf } from '../../pem.ts'
import type { RegistrySession } from '../../registry/types.ts'
import { getStore, type ImageSubject, type LayerEvidence } from '../content.ts'
import { type Enveloping, preAuthenticationEncoding, readEnveloping } from '../dsse.ts'
import { SIGSTORE_HASHES } from '../keys/key.ts'
import { fromAnyBase64 } from '../spelling.ts'
import { readWithoutPredicate, SIGN_PREDICATE } from '../statement.ts'
import type { Claim } from '../unsupported.ts'
import { digestHex, isContentError, readDescriptor, unlessMalformed } from '../untrusted.ts'

// These lenient parsers read signatures that the strict ones have refused, to find out who may have
// signed them. That is safe because a claim can make a verdict inconclusive, but never verified.

/** The most signatures per envelope, or layers per manifest, to read. Real ones have up to two. */
const MAX_CLAIMS = 8

/** The image and the kind of signature that are searched for. */
export interface Wanted {
  digest: string
  predicateTypes: readonly string[]
}

/**
 * The claims of a Sigstore bundle, or none if it is clearly not what is wanted. `readArtifact` gives
 * the bytes that a message signature would be over, such as the image's manifest.
 */
export async function readBundleClaims(
  bundle: Enveloping,
  readArtifact: () => Promise<Bytes | undefined>,
  wanted?: Wanted,
): Promise<Claim[]> {
  const signer = readBundleSigner(bundle.json)
  const envelope = getField(bundle.json, 'dsseEnvelope')
  if (envelope !== undefined)
    return readEnvelopeClaims({ ...bundle, json: envelope }, signer, wanted)
  const messageSignature = getField(bundle.json, 'messageSignature')
  if (messageSignature === undefined) return [signer]
  if (wanted?.predicateTypes.includes(SIGN_PREDICATE) === false) return []
  const algorithm = getField(messageSignature, 'messageDigest', 'algorithm')
  const isKnown = typeof algorithm !== 'string' || Object.hasOwn(SIGSTORE_HASHES, algorithm)
  const message = isKnown ? await readArtifact() : undefined
  const signature = decode(getField(messageSignature, 'signature'))
  return [{ ...signer, signed: message && signature && { message, signature } }]
}

/** The key or the certificates that a Sigstore bundle names. */
export function readBundleSigner(bundle: JsonValue): Claim {
  const material = getField(bundle, 'verificationMaterial')
  const hint = getField(material, 'publicKey', 'hint')
  const chain = getField(material, 'x509CertificateChain', 'certificates')
  const listed = Array.isArray(chain) ? chain : [getField(material, 'certificate')]
  return {
    keyHint: typeof hint === 'string' ? hint : undefined,
    certificates: listed
      .slice(0, 2 * MAX_CHAIN_CERTIFICATES)
      .flatMap((each) => decode(getField(each, 'rawBytes')) ?? []),
  }
}

/** The certificates in the annotations of a cosign layer. */
export function readLayerSigner({ certificate = '', chain = '' }: Partial<LayerEvidence>): Claim {
  const blocks = certificate === '' ? [] : findBlocksOf('CERTIFICATE', certificate + chain)
  return { certificates: blocks.flatMap((block) => decodePem(block) ?? []) }
}

/** A layer of a `.sig` or `.att` manifest. */
export interface CosignLayer {
  /** Undefined if the blob could not be had. */
  blob: Bytes | undefined
  /** The value of the signature annotation, which is empty where the blob is an envelope. */
  signature: JsonValue | undefined
  evidence: Partial<LayerEvidence>
}

/** The claims of a cosign layer, or none if it is clearly about something else. */
export function readLayerClaims(
  { blob, signature, evidence }: CosignLayer,
  wanted: Wanted,
): Claim[] {
  const signer = readLayerSigner(evidence)
  if (blob === undefined) return [signer]
  const annotated = decode(signature)
  if (annotated === undefined) {
    const envelope = unlessMalformed(() => readEnveloping(blob, 'envelope'))
    return envelope === undefined ? [] : readEnvelopeClaims(envelope, signer, wanted)
  }
  const isWanted = wanted.predicateTypes.includes(SIGN_PREDICATE) && mayBeAbout(blob, wanted)
  return isWanted ? [{ ...signer, signed: { message: blob, signature: annotated } }] : []
}

/** The blobs of a manifest's first layers. One that is malformed, missing or too large is undefined. */
export function downloadLayers(
  layers: readonly JsonValue[],
  subject: ImageSubject,
  registry: RegistrySession,
): Promise<(Bytes | undefined)[]> {
  const download = async (layer: JsonValue) => {
    const descriptor = unlessMalformed(() => readDescriptor(layer))
    if (descriptor === undefined || descriptor.size > MAX_BLOB_BYTES) return undefined
    try {
      return await registry.blob(getStore(subject), descriptor, MAX_BLOB_BYTES)
    } catch (thrown) {
      if (!(thrown instanceof AdmissionError)) throw thrown
      if (thrown.code === 'REGISTRY_NOT_FOUND' || isContentError(thrown)) return undefined
      throw thrown
    }
  }
  return Promise.all(layers.slice(0, MAX_CLAIMS).map(download))
}

function readEnvelopeClaims(
  { json, encoded }: Enveloping,
  signer: Claim,
  wanted?: Wanted,
): Claim[] {
  // Decoding a large attestation in one piece would take several times its size.
  if (encoded !== undefined && encoded.length > MAX_BLOB_BYTES) return [signer]
  const payload = decode(encoded ? new TextDecoder().decode(encoded) : getField(json, 'payload'))
  if (payload === undefined || (wanted && !mayBeAbout(payload, wanted))) return []
  const type = getField(json, 'payloadType')
  const message = preAuthenticationEncoding(typeof type === 'string' ? type : '', payload)
  const signatures = getField(json, 'signatures')
  return (Array.isArray(signatures) ? signatures.slice(0, MAX_CLAIMS) : []).flatMap((each) => {
    const signature = decode(getField(each, 'sig'))
    return signature === undefined ? [] : { ...signer, signed: { message, signature } }
  })
}

/** False for signed content that lacks the image's digest, or is a statement of an unwanted type. */
function mayBeAbout(content: Bytes, { digest, predicateTypes }: Wanted): boolean {
  const statement = unlessMalformed(() => readWithoutPredicate(content))
  const type = getField(statement, 'predicateType')
  if (typeof type === 'string' && !predicateTypes.includes(type)) return false
  // A predicate may name other images than its subject, such as a base image.
  const text = type === undefined ? new TextDecoder().decode(content) : JSON.stringify(statement)
  return text.includes(digestHex(digest))
}

/** Reads a field by either of the two names that Protocol Buffers allow in JSON. */
function getField(holder: JsonValue | undefined, ...path: string[]): JsonValue | undefined {
  let value = holder
  for (const name of path) {
    const snakeCase = name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`)
    value = fieldAt(value, name) ?? fieldAt(value, snakeCase) ?? undefined
  }
  return value
}

function decode(value: JsonValue | undefined): Bytes | undefined {
  return typeof value === 'string' && value !== '' ? fromAnyBase64(value) : undefined
}
