// The same questions, put to our X.509, CRL and OCSP code and to pkijs.
import * as asn1 from 'asn1js'
import * as pki from 'pkijs'
import { type Bytes, toHex } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { readCrl } from '#shared/signature/revocation/crl.ts'
import { readOcsp } from '#shared/signature/revocation/ocsp.ts'
import type { CertificateStatus } from '#shared/signature/revocation/types.ts'
import { buildChain } from '#shared/signature/x509/build-chain.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { areValidAt } from '#shared/signature/x509/chain.ts'
import { CODE_SIGNING } from '#test/fakes/pki.ts'

export const NOW = new Date('2026-06-01T00:00:00Z')

/** `good`, `unknown`, or `revoked` with the reason. What cannot be read or trusted is `unknown`. */
type Status = string

export interface Reader {
  fields(certificate: Bytes): object
  /** Whether a chain, leaf first, leads to the root and is valid now. */
  trusts(chain: readonly Bytes[], root: Bytes): Promise<boolean>
  crl(list: Bytes, certificate: Bytes, issuer: Bytes): Promise<Status>
  ocsp(response: Bytes, certificate: Bytes, issuer: Bytes): Promise<Status>
}

export const ours: Reader = {
  fields(bytes) {
    const certificate = parseCertificate(bytes)
    const { basicConstraints, keyUsage } = certificate
    return {
      serial: toHex(certificate.serial),
      subject: certificate.subject.rdns.flat(),
      issuer: certificate.issuer.rdns.flat(),
      validity: [certificate.notBefore, certificate.notAfter],
      spki: toHex(certificate.spki),
      signed: toHex(certificate.tbs),
      signature: toHex(certificate.signature),
      ca: basicConstraints?.ca,
      pathLength: basicConstraints?.pathLength,
      usages: keyUsage && [...keyUsage.usages],
      purposes: certificate.extendedKeyUsage?.purposes,
      names: certificate.subjectAltNames?.map(({ value }) => value),
      ocspUrls: certificate.ocspUrls,
      crlUrls: certificate.crlUrls,
    }
  },
  trusts: (chain, root) =>
    ifRefused(false, async () => {
      const [leaf, ...intermediates] = chain.map(parseCertificate)
      const pool = { intermediates, anchors: [parseCertificate(root)], purpose: CODE_SIGNING }
      const built = await buildChain(leaf!, pool)
      return built.status === 'found' && areValidAt(built.chain, NOW.getTime())
    }),
  crl: (list, certificate, issuer) =>
    ifRefused('unknown', async () => {
      const fetchDelta = () => Promise.reject(new TypeError('no list names a delta CRL'))
      return statusOf(await readCrl(list, { ...queryOf(certificate, issuer), fetchDelta }))
    }),
  ocsp: (response, certificate, issuer) =>
    ifRefused('unknown', async () => {
      const isGood = async () => true
      return statusOf(await readOcsp(response, { ...queryOf(certificate, issuer), isGood }))
    }),
}

function queryOf(certificate: Bytes, issuer: Bytes) {
  return {
    certificate: parseCertificate(certificate),
    issuer: parseCertificate(issuer),
    now: NOW.getTime(),
  }
}

function statusOf(found: CertificateStatus): Status {
  return found.status === 'revoked' ? `revoked: ${found.reason}` : found.status
}

/** Our code may throw nothing but an AdmissionError, whatever the input. */
async function ifRefused<T>(refusal: T, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (thrown) {
    if (thrown instanceof AdmissionError) return refusal
    throw thrown
  }
}

export const pkijs: Reader = {
  fields(bytes) {
    const certificate = pki.Certificate.fromBER(bytes)
    const parsed = (id: string) => extensionIn(certificate.extensions, id)
    const constraints: pki.BasicConstraints | undefined = parsed(pki.id_BasicConstraints)
    const usage: asn1.BitString | undefined = parsed(pki.id_KeyUsage)
    const purposes: pki.ExtKeyUsage | undefined = parsed(pki.id_ExtKeyUsage)
    const names: pki.AltName | undefined = parsed(pki.id_SubjectAltName)
    const access: pki.InfoAccess | undefined = parsed(pki.id_AuthorityInfoAccess)
    const lists: pki.CRLDistributionPoints | undefined = parsed(pki.id_CRLDistributionPoints)
    return {
      serial: hex(certificate.serialNumber.valueBlock.valueHexView),
      subject: attributesOf(certificate.subject),
      issuer: attributesOf(certificate.issuer),
      validity: [certificate.notBefore.value.getTime(), certificate.notAfter.value.getTime()],
      spki: hex(new Uint8Array(certificate.subjectPublicKeyInfo.toSchema().toBER())),
      signed: hex(certificate.tbsView),
      signature: hex(certificate.signatureValue.valueBlock.valueHexView),
      ca: constraints?.cA,
      pathLength: constraints?.pathLenConstraint,
      usages: usage && USAGES.filter((_, bit) => usage.valueBlock.valueHexView[0]! & (0x80 >> bit)),
      purposes: purposes?.keyPurposes,
      names: names?.altNames.map(({ value }) => value),
      ocspUrls: access?.accessDescriptions
        .filter(({ accessMethod }) => accessMethod === pki.id_ad_ocsp)
        .map(({ accessLocation }) => accessLocation.value),
      crlUrls: lists?.distributionPoints.flatMap(({ distributionPoint }) =>
        Array.isArray(distributionPoint) ? distributionPoint.map(({ value }) => value) : [],
      ),
    }
  },
  trusts: (chain, root) =>
    ifThrown(false, async () => {
      const engine = new pki.CertificateChainValidationEngine({
        trustedCerts: [pki.Certificate.fromBER(root)],
        certs: chain.toReversed().map((each) => pki.Certificate.fromBER(each)),
        checkDate: NOW,
      })
      return (await engine.verify()).result
    }),
  crl: (bytes, certificateBytes, issuer) =>
    ifThrown('unknown', async () => {
      const list = pki.CertificateRevocationList.fromBER(bytes)
      const certificate = pki.Certificate.fromBER(certificateBytes)
      if (!(await list.verify({ issuerCertificate: pki.Certificate.fromBER(issuer) })))
        return 'unknown'
      if (!isCurrent(list.thisUpdate.value, list.nextUpdate?.value)) return 'unknown'
      if (!list.isCertificateRevoked(certificate)) return 'good'
      const entry = list.revokedCertificates?.find(({ userCertificate }) =>
        userCertificate.isEqual(certificate.serialNumber),
      )
      return revoked(extensionIn(entry?.crlEntryExtensions?.extensions, pki.id_CRLReason))
    }),
  ocsp: (bytes, certificate, issuerBytes) =>
    ifThrown('unknown', async () => {
      const response = pki.OCSPResponse.fromBER(bytes)
      const issuer = pki.Certificate.fromBER(issuerBytes)
      const { status } = await response.getCertificateStatus(
        pki.Certificate.fromBER(certificate),
        issuer,
      )
      if (response.responseStatus.valueBlock.valueDec !== 0 || status === 2) return 'unknown'
      const content = response.responseBytes!.response.valueBlock.valueHexView
      const basic = pki.BasicOCSPResponse.fromBER(new Uint8Array(content))
      if (!(await basic.verify({ trustedCerts: [issuer] }))) return 'unknown'
      const { thisUpdate, nextUpdate, certStatus } = basic.tbsResponseData.responses[0]!
      if (!isCurrent(thisUpdate, nextUpdate)) return 'unknown'
      return status === 0 ? 'good' : revoked(certStatus.valueBlock.value[1]?.valueBlock.value[0])
    }),
}

/** RFC 5280, sections 4.2.1.3 and 5.3.1. */
const USAGES = [
  'digitalSignature',
  'contentCommitment',
  'keyEncipherment',
  'dataEncipherment',
  'keyAgreement',
  'keyCertSign',
  'cRLSign',
]
const REASONS = [
  'unspecified',
  'keyCompromise',
  'cACompromise',
  'affiliationChanged',
  'superseded',
  'cessationOfOperation',
  'certificateHold',
]

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex')

function revoked(reason: unknown): Status {
  return `revoked: ${REASONS[reason instanceof asn1.Enumerated ? reason.valueBlock.valueDec : 0]}`
}

/** pkijs reads these two times, and leaves it to its caller to compare them with the clock. */
function isCurrent(thisUpdate: Date, nextUpdate: Date | undefined): boolean {
  return thisUpdate <= NOW && nextUpdate !== undefined && NOW <= nextUpdate
}

function extensionIn(extensions: pki.Extension[] | undefined, id: string) {
  return extensions?.find(({ extnID }) => extnID === id)?.parsedValue
}

function attributesOf({ typesAndValues }: pki.RelativeDistinguishedNames) {
  return typesAndValues.map(({ type, value }) => ({ type, value: value.valueBlock.value }))
}

/** pkijs refuses by throwing plain errors. */
function ifThrown<T>(refusal: T, read: () => Promise<T>): Promise<T> {
  return read().catch(() => refusal)
}
