import { type Bytes, equal, fromBase64, fromHex } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_ATTESTATION_BYTES, MAX_PAYLOAD_BYTES } from '../../limits/registry.ts'
import type { SignedContent } from '../content.ts'
import { type Envelope, type Enveloping, IN_TOTO, openEnvelope, readEnveloping } from '../dsse.ts'
import { computeDigest, SIGSTORE_HASHES } from '../keys/key.ts'
import { describeFieldNames } from '../spelling.ts'
import { readStatement, SIGN_PREDICATE, UnwantedPredicate } from '../statement.ts'
import { addClaims, UnsupportedForm } from '../unsupported.ts'
import {
  digestHex,
  isContentError,
  malformed,
  notBase64,
  quote,
  readSignature,
} from '../untrusted.ts'

/** Media type of a Sigstore bundle as cosign 3 writes it. */
export const BUNDLE_V03 = 'application/vnd.dev.sigstore.bundle.v0.3+json'
export const BUNDLE_PREFIX = 'application/vnd.dev.sigstore.bundle'
const BUNDLE_TYPES: ReadonlySet<string> = new Set([
  BUNDLE_V03,
  `${BUNDLE_PREFIX}+json;version=0.1`,
  `${BUNDLE_PREFIX}+json;version=0.2`,
  `${BUNDLE_PREFIX}+json;version=0.3`,
])

/** base64 of the longest digest, SHA-512. */
const MAX_DIGEST_CHARS = 88

/**
 * The signed content of a Sigstore bundle, compared with the image. `manifest` gives the image's
 * manifest bytes, which is what a message-signature bundle signs. Its `verificationMaterial`
 * (certificate, key hint, log entries) is not read here: a key comes from the policy only, and for
 * identities the bundle is handed on. Throws AdmissionError, mostly `SIGNATURE_MALFORMED`.
 */
export async function readBundleContent(
  bytes: Bytes,
  digest: string,
  manifest: () => Promise<Bytes>,
  expected: readonly string[] = [SIGN_PREDICATE],
): Promise<SignedContent> {
  const bundle = readEnveloping(bytes, 'bundle')
  try {
    return await readContent(bundle, digest, manifest, expected)
  } catch (thrown) {
    throw addClaims(blameFieldNames(thrown, bundle.json), async () => {
      const { readBundleClaims } = await import('./claims.ts')
      return readBundleClaims(bundle, manifest, { digest, predicateTypes: expected })
    })
  }
}

/**
 * Replaces a parse error with `UnsupportedForm` if the bundle has snake_case field names. The
 * parser reports such fields as missing, which would hide the real cause.
 */
function blameFieldNames(thrown: unknown, bundle: JsonValue): unknown {
  const isMalformed = thrown instanceof AdmissionError && isContentError(thrown)
  const reason = isMalformed && !(thrown instanceof UnwantedPredicate) && describeFieldNames(bundle)
  return reason ? new UnsupportedForm(reason) : thrown
}

async function readContent(
  { json: bundle, encoded }: Enveloping,
  digest: string,
  manifest: () => Promise<Bytes>,
  expected: readonly string[],
): Promise<SignedContent> {
  const mediaType = fieldAt(bundle, 'mediaType')
  if (typeof mediaType !== 'string' || !BUNDLE_TYPES.has(mediaType)) {
    const reason = `bundle media type is ${quote(mediaType)}, expected versions 0.1 to 0.3`
    throw new UnsupportedForm(reason)
  }
  const envelope = fieldAt(bundle, 'dsseEnvelope') ?? undefined
  const messageSignature = fieldAt(bundle, 'messageSignature') ?? undefined
  if (envelope !== undefined && messageSignature === undefined) {
    const value = fromHex(digestHex(digest)) ?? new Uint8Array()
    const artifact = { digest: { algorithm: 'sha256' as const, value } }
    const opened = openEnvelope(envelope, maxPayloadBytes(expected), IN_TOTO, encoded)
    const content = readDsse(opened, digest, expected)
    return { ...content, bundle: { json: bundle, envelope: opened, artifact } }
  }
  if (envelope === undefined && messageSignature !== undefined) {
    if (!expected.includes(SIGN_PREDICATE))
      throw malformed('a message signature, not an attestation')
    const content = await readMessageSignature(messageSignature, await manifest())
    return { ...content, bundle: { json: bundle, artifact: { bytes: content.message } } }
  }
  const found = envelope === undefined ? 'neither' : 'both'
  throw malformed(`bundle holds ${found} of dsseEnvelope and messageSignature, expected one`)
}

/** A signature's statement is small; attestations may be large. */
function maxPayloadBytes(expected: readonly string[]): number {
  return isSignatureOnly(expected) ? MAX_PAYLOAD_BYTES : MAX_ATTESTATION_BYTES
}

export function isSignatureOnly(expected: readonly string[]): boolean {
  return expected.every((type) => type === SIGN_PREDICATE)
}

function readDsse(
  { payload, message, signature }: Envelope,
  digest: string,
  expected: readonly string[],
): SignedContent {
  const { annotations } = readStatement(payload, digest, expected)
  return { message, signature, statement: payload, annotations }
}

/** The message of a message-signature bundle is the manifest itself; the bundle only repeats its digest. */
async function readMessageSignature(value: JsonValue, manifest: Bytes): Promise<SignedContent> {
  const algorithm = fieldAt(value, 'messageDigest', 'algorithm')
  const known = typeof algorithm === 'string' && Object.hasOwn(SIGSTORE_HASHES, algorithm)
  const hash = known ? SIGSTORE_HASHES[algorithm] : undefined
  if (hash === undefined) {
    const reason = `message digest algorithm is ${quote(algorithm)}, expected SHA2_256, _384 or _512`
    throw new UnsupportedForm(reason)
  }
  const claimed = fieldAt(value, 'messageDigest', 'digest')
  const short = typeof claimed === 'string' && claimed.length <= MAX_DIGEST_CHARS
  const claimedBytes = short ? fromBase64(claimed) : undefined
  const actual = await computeDigest(hash, manifest)
  if (claimedBytes === undefined || !equal(claimedBytes, actual)) {
    throw notBase64(claimed, 'message digest is not the digest of the image manifest')
  }
  const signature = readSignature(fieldAt(value, 'signature'), 'message signature')
  return { message: manifest, signature }
}
