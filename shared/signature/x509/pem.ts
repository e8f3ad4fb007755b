import { AdmissionError, toAdmissionError } from '../../errors.ts'
import { MAX_TRUST_STORE_CHARS } from '../../limits/signature.ts'
import { decodePem, findPemBlocks } from '../../pem.ts'
import { type Certificate, parseCertificate } from './certificate.ts'

/** Certificates of one trust store: the largest public lists have about 150. */
const MAX_TRUSTED_CERTIFICATES = 200

/**
 * The certificates of a PEM bundle in its order, none for a text without any. Text between blocks
 * is comment, as `openssl` writes it. Throws `KEY_INVALID` for other kinds of blocks, damaged ones,
 * and more than `MAX_TRUSTED_CERTIFICATES`; the text is never repeated, since it may hold a private
 * key.
 */
export function certificatesFromPem(
  text: string,
  parse = parseCertificate,
): readonly Certificate[] {
  if (text.length > MAX_TRUST_STORE_CHARS) {
    throw invalid(`${text.length} characters; the limit is ${MAX_TRUST_STORE_CHARS}`)
  }
  const blocks = findPemBlocks(text)
  if (blocks.some(({ label, isClosed }) => label !== 'CERTIFICATE' || !isClosed)) {
    throw invalid('a PEM block that is not a certificate')
  }
  if (text.split('-----BEGIN').length - 1 !== blocks.length) throw invalid('a damaged PEM block')
  if (blocks.length > MAX_TRUSTED_CERTIFICATES) throw invalid(`${blocks.length} certificates`)
  return blocks.map((block, index) => {
    const der = decodePem(block)
    if (der === undefined) throw invalid(`certificate ${index + 1} is not base64`)
    try {
      return parse(der)
    } catch (thrown) {
      const cause = toAdmissionError(thrown, 'reading a certificate')
      throw invalid(`certificate ${index + 1}: ${cause.message}`, cause)
    }
  })
}

function invalid(found: string, cause?: unknown): AdmissionError {
  return new AdmissionError('KEY_INVALID', `certificates: found ${found}`, { cause })
}
