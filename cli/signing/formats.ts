import { toBase64, toHex } from '#shared/bytes.ts'
import { BUNDLE_V03 } from '#shared/signature/layouts/bundle.ts'
import {
  DSSE_ENVELOPE,
  PAYLOAD_TYPE,
  SIGNATURE_ANNOTATION,
  SIMPLE_SIGNING,
} from '#shared/signature/layouts/cosign.ts'
import { SIGN_PREDICATE } from '#shared/signature/statement.ts'
import type { PushedReferrer } from './attach.ts'
import type { PushedLayer } from './push.ts'

/** The document cosign 1 and 2 sign. */
export function simpleSigningPayload(
  reference: string,
  digest: string,
  annotations?: Record<string, string>,
): object {
  return {
    critical: {
      identity: { 'docker-reference': reference },
      image: { 'docker-manifest-digest': digest },
      type: PAYLOAD_TYPE,
    },
    optional: annotations ?? null,
  }
}

/** The in-toto statement cosign 3 signs. */
export function signStatement(digest: string, annotations?: Record<string, string>): object {
  const subject = { digest: { sha256: digest.replace('sha256:', '') } }
  return {
    _type: 'https://in-toto.io/Statement/v1',
    subject: [annotations === undefined ? subject : { ...subject, annotations }],
    predicateType: SIGN_PREDICATE,
    predicate: {},
  }
}

/** The statement of an attestation without its predicate, in the version that cosign 2 and 3 write. */
export function statementHeader(name: string, digest: string, predicateType: string): object {
  return {
    _type: 'https://in-toto.io/Statement/v0.1',
    predicateType,
    subject: [{ name, digest: { sha256: digest.replace('sha256:', '') } }],
  }
}

/** The artifact that carries a Sigstore bundle, to be pushed as a referrer of the image. */
export function toBundleReferrer(
  bundle: object,
  content: 'dsse' | 'message',
  predicateType = SIGN_PREDICATE,
): PushedReferrer {
  return {
    artifactType: BUNDLE_V03,
    layers: [{ mediaType: BUNDLE_V03, bytes: toBytes(bundle) }],
    annotations:
      content === 'dsse'
        ? {
            'dev.sigstore.bundle.content': 'dsse-envelope',
            'dev.sigstore.bundle.predicateType': predicateType,
          }
        : { 'dev.sigstore.bundle.content': 'message-signature' },
  }
}

/** One signature of the `.sig` tag: the payload as a layer, the signature in its annotation. */
export function signatureLayer(
  payload: Uint8Array,
  signature: Uint8Array,
  evidence: Record<string, string>,
): PushedLayer {
  const annotations = { [SIGNATURE_ANNOTATION]: toBase64(signature), ...evidence }
  return { mediaType: SIMPLE_SIGNING, bytes: payload, annotations }
}

/** One attestation of the `.att` tag: a DSSE envelope, with an empty signature annotation. */
export function envelopeLayer(
  envelope: Uint8Array,
  predicateType: string,
  evidence: Record<string, string>,
): PushedLayer {
  const annotations = { [SIGNATURE_ANNOTATION]: '', predicateType, ...evidence }
  return { mediaType: DSSE_ENVELOPE, bytes: envelope, annotations }
}

/** The members of a log entry, in the JSON of a Sigstore bundle, that a layer can carry. */
export interface PromisedEntry {
  inclusionPromise?: { signedEntryTimestamp: string } | undefined
  canonicalizedBody: string
  integratedTime: string
  logIndex: string
  logId: { keyId: string }
}

/** The verification material for the signature of a layer. */
export interface LayerWitnesses {
  /** PEM of the signer's certificate, and of those above it. */
  certificate?: string | undefined
  chain?: string | undefined
  /** Left out unless it has an inclusion promise, which Rekor v2 does not give. */
  entry?: PromisedEntry | undefined
  /** An RFC 3161 response. */
  timestamp?: Uint8Array | undefined
}

/** The annotations cosign 1 and 2 put on the layer of a signature. */
export function evidenceAnnotations(witnesses: LayerWitnesses): Record<string, string> {
  const { certificate, chain, entry, timestamp } = witnesses
  const promise = entry?.inclusionPromise && {
    SignedEntryTimestamp: entry.inclusionPromise.signedEntryTimestamp,
    Payload: {
      body: entry.canonicalizedBody,
      integratedTime: Number(entry.integratedTime),
      logIndex: Number(entry.logIndex),
      logID: toHex(Buffer.from(entry.logId.keyId, 'base64')),
    },
  }
  const stamp = timestamp && { SignedRFC3161Timestamp: toBase64(timestamp) }
  return {
    ...(certificate && { 'dev.sigstore.cosign/certificate': certificate }),
    ...(chain && { 'dev.sigstore.cosign/chain': chain }),
    ...(promise && { 'dev.sigstore.cosign/bundle': JSON.stringify(promise) }),
    ...(stamp && { 'dev.sigstore.cosign/rfc3161timestamp': JSON.stringify(stamp) }),
  }
}

export function toBytes(value: object): Buffer {
  return Buffer.from(JSON.stringify(value))
}
