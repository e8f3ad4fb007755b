// Two independent makers of the same certificates, CRLs and OCSP responses: our DER writer, and pkijs.
import * as asn1 from 'asn1js'
import * as pki from 'pkijs'
import * as der from '#cli/crypto/der.ts'
import type { Bytes } from '#shared/bytes.ts'
import {
  askAt,
  CODE_SIGNING,
  CRL_SIGN,
  DIGITAL_SIGNATURE,
  extension,
  type Hash,
  KEY_CERT_SIGN,
  type KeySpec,
  keysOf,
  type Minted,
  mint,
  NOTARY_NAME,
  VALID,
} from '#test/fakes/pki.ts'
import { CURRENT, mintCrl, mintOcsp, REVOKED_AT } from '#test/fakes/revocation.ts'

export const OCSP_URL = 'http://ocsp.example.com/'
export const CRL_URL = 'http://crl.example.com/a.crl'
export const DNS_NAME = 'signer.example.com'

/** The key and the signature algorithm of everything that a maker writes. */
export interface Suite {
  spec: KeySpec
  hash: Exclude<Hash, 'sha1'>
  /** Certificates are signed with RSASSA-PSS. */
  pss?: true
}

export interface CertificatePlan {
  name: string
  /** Self-signed when absent. */
  issuer?: Minted
  /** Selects the key pair; the name when absent. */
  keyName?: string
  serial?: Uint8Array
  ca?: { pathLength?: number }
  usages?: readonly number[]
  purposes?: readonly string[]
  validity?: readonly [Date, Date]
}

export interface CrlPlan {
  issuer: Minted
  signer?: Minted
  revoked?: readonly Minted[]
  /** The CRLReason of every entry. */
  reason?: number
  update?: readonly [Date, Date]
}

export interface OcspPlan {
  certificate: Minted
  issuer: Minted
  signer?: Minted
  status?: 'good' | 'unknown' | { reason?: number }
  update?: readonly [Date, Date]
  byKey?: true
  /** The hash of the CertID. */
  hash?: Hash
}

export interface Maker {
  certificate(plan: CertificatePlan): Promise<Minted>
  crl(plan: CrlPlan): Promise<Bytes>
  ocsp(plan: OcspPlan): Promise<Bytes>
}

function withDefaults(plan: CertificatePlan) {
  return {
    keyName: plan.name,
    serial: Uint8Array.of(1, ...Buffer.from(plan.name).subarray(0, 16)),
    usages: plan.ca ? [DIGITAL_SIGNATURE, KEY_CERT_SIGN, CRL_SIGN] : [DIGITAL_SIGNATURE],
    purposes: plan.ca ? undefined : [CODE_SIGNING],
    validity: VALID,
    ...plan,
  }
}

export function ourMaker(suite: Suite): Maker {
  const names = extension('2.5.29.17', der.sequence(der.contextPrimitive(2, Buffer.from(DNS_NAME))))
  const extra = [names, ...askAt({ ocsp: [OCSP_URL], crl: [CRL_URL] })]
  return {
    async certificate(plan) {
      const { name, purposes = null, ...rest } = withDefaults(plan)
      return mint({ ...suite, ...rest, subject: NOTARY_NAME(name), purposes, extra })
    },
    async crl({ revoked = [], reason, ...rest }) {
      const entries = revoked.map((certificate) => ({ certificate, ...(reason && { reason }) }))
      return mintCrl({ ...rest, revoked: entries, signHash: suite.hash })
    },
    async ocsp(plan) {
      // pkijs looks for the signer only inside the response.
      return mintOcsp({ ...plan, certificates: [plan.signer ?? plan.issuer], signHash: suite.hash })
    },
  }
}

export function pkijsMaker(suite: Suite): Maker {
  return {
    certificate: (plan) => makeCertificate(plan, suite),
    crl: (plan) => makeCrl(plan, suite),
    ocsp: (plan) => makeOcsp(plan, suite),
  }
}

const read = (minted: Minted) => pki.Certificate.fromBER(minted.der)
const encode = (schema: { toBER(): ArrayBuffer }) => new Uint8Array(schema.toBER())
const hashName = (hash: Hash) => hash.replace('sha', 'SHA-')
const url = (value: string) => new pki.GeneralName({ type: 6, value })

/** RFC 5280 wants a GeneralizedTime from 2050 on. */
const time = (value: Date) => new pki.Time({ type: value.getUTCFullYear() < 2050 ? 0 : 1, value })

function extensionOf(extnID: string, value: { toBER(): ArrayBuffer }, critical = false) {
  return new pki.Extension({ extnID, critical, extnValue: value.toBER() })
}

function signingKey({ privateKey }: Minted['keys'], { spec, hash, pss }: Suite) {
  const algorithm = spec.startsWith('RSA')
    ? { name: pss ? 'RSA-PSS' : 'RSASSA-PKCS1-v1_5', hash: hashName(hash) }
    : { name: 'ECDSA', namedCurve: spec }
  const bytes = new Uint8Array(privateKey.export({ type: 'pkcs8', format: 'der' }))
  return crypto.subtle.importKey('pkcs8', bytes, algorithm, false, ['sign'])
}

async function makeCertificate(plan: CertificatePlan, suite: Suite): Promise<Minted> {
  const { name, keyName, issuer, serial, validity, ca, usages, purposes } = withDefaults(plan)
  const keys = keysOf(suite.spec, keyName)
  const value = new asn1.PrintableString({ value: name })
  const subject = new pki.RelativeDistinguishedNames({
    typesAndValues: [new pki.AttributeTypeAndValue({ type: '2.5.4.3', value })],
  })
  const usageBits = new asn1.BitString({
    valueHex: Uint8Array.of(usages.reduce((bits, bit) => bits | (0x80 >> bit), 0)),
    unusedBits: 7 - Math.max(...usages),
  })
  const altNames = [new pki.GeneralName({ type: 2, value: DNS_NAME })]
  const accessDescriptions = [
    new pki.AccessDescription({ accessMethod: pki.id_ad_ocsp, accessLocation: url(OCSP_URL) }),
  ]
  const distributionPoints = [new pki.DistributionPoint({ distributionPoint: [url(CRL_URL)] })]
  const constraints = new pki.BasicConstraints({
    cA: true,
    ...(ca?.pathLength !== undefined && { pathLenConstraint: ca.pathLength }),
  })
  const keyPurposes = new pki.ExtKeyUsage({ keyPurposes: [...(purposes ?? [])] })
  const spki = new Uint8Array(keys.publicKey.export({ type: 'spki', format: 'der' }))
  const certificate = new pki.Certificate({
    version: 2,
    serialNumber: asn1.Integer.fromBigInt(`0x${Buffer.from(serial).toString('hex')}`),
    issuer: issuer ? read(issuer).subject : subject,
    subject,
    notBefore: time(validity[0]),
    notAfter: time(validity[1]),
    subjectPublicKeyInfo: pki.PublicKeyInfo.fromBER(spki),
    extensions: [
      extensionOf(pki.id_KeyUsage, usageBits, true),
      extensionOf(pki.id_SubjectAltName, new pki.AltName({ altNames }).toSchema()),
      extensionOf(
        pki.id_AuthorityInfoAccess,
        new pki.InfoAccess({ accessDescriptions }).toSchema(),
      ),
      extensionOf(
        pki.id_CRLDistributionPoints,
        new pki.CRLDistributionPoints({ distributionPoints }).toSchema(),
      ),
      ...(ca ? [extensionOf(pki.id_BasicConstraints, constraints.toSchema(), true)] : []),
      ...(purposes ? [extensionOf(pki.id_ExtKeyUsage, keyPurposes.toSchema())] : []),
    ],
  })
  await certificate.sign(await signingKey(issuer?.keys ?? keys, suite), hashName(suite.hash))
  const bytes = encode(certificate.toSchema())
  return { der: bytes, subject: encode(subject.toSchema()), keys, spec: suite.spec }
}

async function makeCrl(plan: CrlPlan, suite: Suite): Promise<Bytes> {
  const { issuer, signer = issuer, revoked = [], reason, update = CURRENT } = plan
  const only = (id: string, value: asn1.Integer) =>
    new pki.Extensions({ extensions: [extensionOf(id, value)] })
  const entries = revoked.map(
    (each) =>
      new pki.RevokedCertificate({
        userCertificate: read(each).serialNumber,
        revocationDate: time(REVOKED_AT),
        ...(reason && {
          crlEntryExtensions: only(pki.id_CRLReason, new asn1.Enumerated({ value: reason })),
        }),
      }),
  )
  const list = new pki.CertificateRevocationList({
    version: 1,
    issuer: read(issuer).subject,
    thisUpdate: time(update[0]),
    nextUpdate: time(update[1]),
    ...(entries.length > 0 && { revokedCertificates: entries }),
    crlExtensions: only(pki.id_CRLNumber, new asn1.Integer({ value: 1 })),
  })
  await list.sign(await signingKey(signer.keys, suite), hashName(suite.hash))
  return encode(list.toSchema())
}

async function makeOcsp(plan: OcspPlan, suite: Suite): Promise<Bytes> {
  const { issuer, signer = issuer, status = 'good', update = CURRENT, hash = 'sha1' } = plan
  const responder = read(signer)
  const keyBits = responder.subjectPublicKeyInfo.subjectPublicKey.valueBlock.valueHexView
  const keyHash = await crypto.subtle.digest('SHA-1', new Uint8Array(keyBits))
  const single = new pki.SingleResponse({
    certID: await pki.CertID.create(read(plan.certificate), {
      issuerCertificate: read(issuer),
      hashAlgorithm: hashName(hash),
    }),
    certStatus: certStatus(status),
    thisUpdate: update[0],
    nextUpdate: update[1],
  })
  const basic = new pki.BasicOCSPResponse({
    tbsResponseData: new pki.ResponseData({
      responderID: plan.byKey ? new asn1.OctetString({ valueHex: keyHash }) : responder.subject,
      producedAt: update[0],
      responses: [single],
    }),
    certs: [responder],
  })
  await basic.sign(await signingKey(signer.keys, suite), hashName(suite.hash))
  const responseBytes = new pki.ResponseBytes({
    responseType: pki.id_PKIX_OCSP_Basic,
    response: new asn1.OctetString({ valueHex: basic.toSchema().toBER() }),
  })
  const responseStatus = new asn1.Enumerated({ value: 0 })
  return encode(new pki.OCSPResponse({ responseStatus, responseBytes }).toSchema())
}

function certStatus(status: NonNullable<OcspPlan['status']>) {
  const tagged = (tagNumber: number) => ({ idBlock: { tagClass: 3, tagNumber } })
  if (typeof status === 'string') return new asn1.Primitive(tagged(status === 'good' ? 0 : 2))
  const value: asn1.BaseBlock[] = [new asn1.GeneralizedTime({ valueDate: REVOKED_AT })]
  if (status.reason !== undefined) {
    const reason = new asn1.Enumerated({ value: status.reason })
    value.push(new asn1.Constructed({ ...tagged(0), value: [reason] }))
  }
  return new asn1.Constructed({ ...tagged(1), value })
}
