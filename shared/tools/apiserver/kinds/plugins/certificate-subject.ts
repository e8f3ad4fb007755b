import { fromBase64 } from '../../../../bytes.ts'
import { AdmissionError } from '../../../../errors.ts'
import { stringAt } from '../../../../json/fields.ts'
import { decodePem, findBlocksOf } from '../../../../pem.ts'
import { TAG } from '../../../../signature/der.ts'
import { ATTRIBUTE_NAMES, type NameAttribute, parseName } from '../../../../signature/x509/name.ts'
import { ascii, DerReader } from '../../../../signature/x509/reader.ts'
import { type AdmissionPlugin, forbiddenRequest, type RequestAttributes } from '../../context.ts'
import { written } from './requests.ts'

const CLIENT_SIGNER = 'kubernetes.io/kube-apiserver-client'

/** Refuses to have a client certificate signed for the group that bypasses authorization. */
export const CERTIFICATE_SUBJECT_RESTRICTION: AdmissionPlugin = {
  name: 'CertificateSubjectRestriction',
  validate(request) {
    const csr = written(request, 'certificatesigningrequests.certificates.k8s.io', 'CREATE')
    if (stringAt(csr, 'spec', 'signerName') !== CLIENT_SIGNER) return
    const groups = getSubject(request).filter(({ type }) => ATTRIBUTE_NAMES[type] === 'O')
    if (groups.some(({ value }) => value === 'system:masters')) {
      throw forbiddenRequest(
        request,
        `use of ${CLIENT_SIGNER} signer with system:masters group is not allowed`,
      )
    }
  },
}

function getSubject(request: RequestAttributes): NameAttribute[] {
  const unreadable = (cause: string) => forbiddenRequest(request, `failed to parse CSR: ${cause}`)
  const pem = fromBase64(stringAt(request.object, 'spec', 'request'))
  const block = pem && findBlocksOf('CERTIFICATE REQUEST', ascii(pem))[0]
  const der = block && decodePem(block)
  if (!der) throw unreadable('PEM block type must be CERTIFICATE REQUEST')
  try {
    const info = DerReader.only(der, 'the request').enter()
    info.next(TAG.integer)
    return parseName(info.next(TAG.sequence), 'the subject').rdns.flat()
  } catch (thrown) {
    throw thrown instanceof AdmissionError ? unreadable(thrown.message) : thrown
  }
}
