import { bundleToJSON, type SerializedBundle } from '@sigstore/bundle'
import {
  DSSEBundleBuilder,
  MessageSignatureBundleBuilder,
  type Signer,
  type Witness,
} from '@sigstore/sign'
import { toPem } from '#cli/crypto/pem.ts'
import { type Attached, attachLayer, attachReferrer } from '#cli/signing/attach.ts'
import {
  envelopeLayer,
  evidenceAnnotations,
  signatureLayer,
  toBundleReferrer,
  toBytes,
} from '#cli/signing/formats.ts'
import { digestBytes, fromBase64 } from '#shared/bytes.ts'
import { IN_TOTO, preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { attestationTag, signatureTag } from '#shared/signature/layouts/cosign.ts'
import type { BundleVerdict, Expectation } from '#shared/signature/sigstore/types.ts'
import { verifyBundle, verifyLayer } from '#shared/signature/sigstore/verify.ts'
import type { Claim } from './claim.ts'
import type { SigningSubject } from './images.ts'
import { createTimestampWitness, requestTimestamp } from './sigstore/timestamp.ts'

/** The signer, with the logs and timestamp authorities that record its signatures. */
export interface Signatory {
  signer: Signer
  /** Names a plain key in a Sigstore bundle. */
  hint: string
  logs: Witness[]
  timestampAuthorities: readonly string[]
  signal: AbortSignal
}

/** A signature that has been logged and timestamped, but not yet pushed. */
export interface MadeSignature {
  /** DER. */
  certificate: Uint8Array | undefined
  /** Its index in each log. */
  logIndexes: readonly string[]
  verify(expected: Expectation): Promise<BundleVerdict>
  attach(): Promise<Attached>
}

/** Signs as cosign 3 does: a Sigstore bundle with a DSSE envelope, as a referrer of the image. */
export async function signAsBundle(
  { name, descriptor, target }: SigningSubject,
  claim: Claim,
  { signer, hint, logs, timestampAuthorities, signal }: Signatory,
): Promise<MadeSignature> {
  const { digest } = descriptor
  const witnesses = [
    ...logs,
    ...timestampAuthorities.map((url) => createTimestampWitness(url, signal)),
  ]
  const statement = { data: claim.payload({ name, digest }), type: IN_TOTO }
  const bundle = bundleToJSON(await new DSSEBundleBuilder({ signer, witnesses }).create(statement))
  const { publicKey } = bundle.verificationMaterial
  if (publicKey !== undefined) publicKey.hint = hint
  const referrer = toBundleReferrer(bundle, 'dsse', claim.predicateType)
  // With milliseconds, so that attestations made in a row keep their order.
  const created = { 'org.opencontainers.image.created': new Date().toISOString() }
  const value = digestBytes(digest) ?? new Uint8Array()
  return {
    ...getMaterial(bundle),
    verify: (expected) =>
      verifyBundle(toBytes(bundle), {
        ...expected,
        artifact: { digest: { algorithm: 'sha256', value } },
      }),
    attach: () =>
      attachReferrer(target, descriptor, {
        ...referrer,
        annotations: { ...created, ...referrer.annotations },
      }),
  }
}

/** Signs as cosign 2 does: one more layer under the image's `.sig` or `.att` tag. */
export async function signAsLayer(
  { name, descriptor: { digest }, target }: SigningSubject,
  claim: Claim,
  { signer, logs, timestampAuthorities: [authority], signal }: Signatory,
): Promise<MadeSignature> {
  const data = claim.payload({ name, digest })
  const Builder = claim.command === 'attest' ? DSSEBundleBuilder : MessageSignatureBundleBuilder
  const bundle = bundleToJSON(
    await new Builder({ signer, witnesses: logs }).create({ data, type: IN_TOTO }),
  )
  const { dsseEnvelope, messageSignature, verificationMaterial } = bundle
  const signature = decoded(dsseEnvelope?.signatures[0]?.sig ?? messageSignature?.signature)
  const envelope = dsseEnvelope && toBytes(dsseEnvelope)
  // In this layout cosign timestamps the envelope; in a Sigstore bundle, the signature.
  const stamped = new Uint8Array(envelope ?? signature)
  const material = getMaterial(bundle)
  const evidence = evidenceAnnotations({
    certificate: material.certificate && toPem('CERTIFICATE', material.certificate),
    entry: verificationMaterial.tlogEntries?.[0],
    timestamp:
      authority === undefined ? undefined : await requestTimestamp(stamped, authority, signal),
  })
  return {
    ...material,
    verify(expected) {
      const payload = new Uint8Array(data)
      const content = envelope
        ? { message: preAuthenticationEncoding(IN_TOTO, payload), statement: payload }
        : { message: payload }
      const layer = getLayerEvidence(evidence, stamped)
      return verifyLayer({ ...content, signature }, layer, expected)
    },
    attach() {
      const layer = envelope
        ? envelopeLayer(envelope, claim.predicateType, evidence)
        : signatureLayer(data, signature, evidence)
      return attachLayer(target, (envelope ? attestationTag : signatureTag)(digest), layer)
    },
  }
}

function getLayerEvidence(annotations: Record<string, string>, stamped: Uint8Array<ArrayBuffer>) {
  const [certificate, bundle, timestamp] = ['certificate', 'bundle', 'rfc3161timestamp'].map(
    (name) => annotations[`dev.sigstore.cosign/${name}`],
  )
  return {
    ...(certificate && { certificate }),
    ...(bundle && { bundle }),
    ...(timestamp && { timestamp }),
    stamped,
  }
}

function getMaterial({ verificationMaterial: material }: SerializedBundle) {
  const leaf = material.certificate ?? material.x509CertificateChain?.certificates[0]
  // The JSON of protocol buffers omits empty lists and zeros.
  const { tlogEntries = [] } = material
  return {
    certificate: leaf && decoded(leaf.rawBytes),
    logIndexes: tlogEntries.map(({ logIndex = '0' }) => logIndex),
  }
}

function decoded(base64 = '') {
  return fromBase64(base64) ?? new Uint8Array()
}
