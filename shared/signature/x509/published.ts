import type { Bytes } from '../../bytes.ts'
import { AdmissionError } from '../../errors.ts'
import { readDer, readOnly, TAG } from '../der.ts'
import { UnsupportedForm } from '../unsupported.ts'
import { type Certificate, parseCertificate } from './certificate.ts'

/**
 * Parses a certificate that came with a signature. Other parsers accept more than ours, such as a
 * longer serial number. So what ours refuses is an `UnsupportedForm` if it has a certificate's shape.
 */
export function parsePublishedCertificate(der: Bytes): Certificate {
  try {
    return parseCertificate(der)
  } catch (thrown) {
    const mayBeValid = thrown instanceof AdmissionError && readNames(der) !== undefined
    throw mayBeValid ? new UnsupportedForm(thrown.message) : thrown
  }
}

/** Reads a certificate's two names alone, as DER. It is undefined for what has no such names. */
export function readNames(der: Bytes): { issuer: Bytes; subject: Bytes } | undefined {
  const content = readOnly(der, TAG.sequence)
  const [tbs] = (content && readDer(content)) ?? []
  const fields = (tbs && readDer(tbs.content)) ?? []
  // The sequences are the algorithm, the issuer, the validity, the subject and the key.
  const [, issuer, , subject] = fields.filter(({ tag }) => tag === TAG.sequence)
  return issuer && subject && { issuer: issuer.whole, subject: subject.whole }
}
