import { fromHex, toHex, utf8 } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { fieldAt } from '../../json/fields.ts'
import type { JsonValue } from '../../json.ts'
import { MAX_CHAIN_CERTIFICATES, MAX_TIMESTAMP_BYTES } from '../../limits/signature.ts'
import type { LayerEvidence } from '../content.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { malformed, readJson, readSignature } from '../untrusted.ts'
import type { Certificate } from '../x509/certificate.ts'
import { certificatesFromPem } from '../x509/pem.ts'
import { parsePublishedCertificate } from '../x509/published.ts'
import { base64, decodeEntryBody, type Evidence, isRoot, type LogEntry, natural } from './bundle.ts'

/**
 * Strictly parses the Sigstore annotations of a cosign layer. `reads` selects the parts: a
 * certificate is irrelevant with a configured key, and so are log entries without trusted logs.
 * Throws `SIGNATURE_MALFORMED` or `JSON_INVALID`.
 */
export function readLayerEvidence(
  { certificate, chain, bundle, timestamp }: LayerEvidence,
  reads: { certificate: boolean; entries: boolean },
): Evidence {
  const [signer, ...more] = reads.certificate && certificate ? readPem(certificate) : []
  if (more.length > 0)
    throw new UnsupportedForm('certificate annotation holds several certificates')
  const untrusted = reads.certificate && chain ? readPem(chain) : []
  if (untrusted.length > MAX_CHAIN_CERTIFICATES) {
    const reason = `chain of ${untrusted.length} certificates, at most ${MAX_CHAIN_CERTIFICATES}`
    throw new UnsupportedForm(reason)
  }
  return {
    certificate: signer,
    // cosign includes the root, but trust anchors come from the verifier only.
    intermediates: untrusted.filter((each) => !isRoot(each)),
    entries: reads.entries && bundle ? [readEntry(readJson(utf8(bundle)))] : [],
    timestamps: timestamp
      ? [
          base64(
            fieldAt(readJson(utf8(timestamp)), 'SignedRFC3161Timestamp'),
            'timestamp',
            MAX_TIMESTAMP_BYTES,
          ),
        ]
      : [],
  }
}

/** A bare public key is refused like everything else that is no certificate. */
function readPem(text: string): readonly Certificate[] {
  try {
    const certificates = certificatesFromPem(text, parsePublishedCertificate)
    if (certificates.length > 0) return certificates
  } catch (thrown) {
    if (!(thrown instanceof AdmissionError)) throw thrown
    const { cause, message } = thrown
    throw cause instanceof UnsupportedForm ? new UnsupportedForm(message) : malformed(message)
  }
  throw malformed('certificate annotation holds no certificate')
}

/** A Rekor entry as cosign annotates it: a SET, no inclusion proof, the kind only in the body. */
function readEntry(json: JsonValue): LogEntry {
  const payload = fieldAt(json, 'Payload')
  const logId = fieldAt(payload, 'logID')
  const id = typeof logId === 'string' ? fromHex(logId) : undefined
  if (id?.length !== 32 || toHex(id) !== logId) throw malformed('log id is not 64 hex digits')
  const body = decodeEntryBody(fieldAt(payload, 'body'))
  const content = readJson(body.body)
  const [kind, version] = [fieldAt(content, 'kind'), fieldAt(content, 'apiVersion')]
  if (typeof kind !== 'string' || typeof version !== 'string') {
    throw malformed('log entry without a kind')
  }
  return {
    kind,
    version,
    logId: id,
    logIndex: natural(fieldAt(payload, 'logIndex') ?? 0, 'log index'),
    integratedTime: natural(fieldAt(payload, 'integratedTime') ?? 0, 'integrated time'),
    ...body,
    promise: readSignature(fieldAt(json, 'SignedEntryTimestamp'), 'inclusion promise'),
    proof: undefined,
  }
}
