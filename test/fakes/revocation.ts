import { createHash } from 'node:crypto'
import * as der from '#cli/crypto/der.ts'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import {
  algorithm,
  extension,
  HASH_OID,
  type Hash,
  type Minted,
  mint,
  NOTARY_NAME,
  NULL,
  signDer,
} from '#test/fakes/pki.ts'
import { childrenOf, contentOf } from './pki.ts'

/** Builds OCSP responses and CRLs; tests can corrupt every part. */

export const OCSP_SIGNING = '1.3.6.1.5.5.7.3.9'
export const NO_CHECK = extension('1.3.6.1.5.5.7.48.1.5', NULL)

const REASON_CODE = '2.5.29.21'
const INVALIDITY_DATE = '2.5.29.24'

export const enumerated = (value: number) => der.element(0x0a, Uint8Array.of(value))
export const generalizedTime = (at: Date) =>
  der.element(0x18, utf8(`${at.toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`))
export const invalidityDate = (at: Date) => extension(INVALIDITY_DATE, generalizedTime(at))

/** The default `thisUpdate` and `nextUpdate`. */
export const CURRENT: readonly [Date, Date] = [
  new Date('2026-05-31T00:00:00Z'),
  new Date('2026-06-08T00:00:00Z'),
]
export const REVOKED_AT = new Date('2026-05-01T00:00:00Z')

export interface Revoked {
  /** Number of a CRLReason. */
  reason?: number
  invalidFrom?: Date
}

/** A delegated OCSP responder's certificate. */
export function mintResponder(issuer: Minted, options: Parameters<typeof mint>[0] = {}): Minted {
  return mint({
    issuer,
    subject: NOTARY_NAME('responder'),
    keyName: 'responder',
    purposes: [OCSP_SIGNING],
    extra: [NO_CHECK],
    ...options,
  })
}

export interface OcspOptions {
  certificate: Minted
  issuer: Minted
  status?: 'good' | 'unknown' | Revoked
  /** Who signs; the issuer by default. */
  signer?: Minted
  /** Certificates inside; the signer's unless that is the issuer. */
  certificates?: readonly Minted[]
  hash?: Hash
  update?: readonly [Date, Date?]
  byKey?: boolean
  /** The certificate that the ResponderID names; the signer by default. */
  named?: Minted
  /** OCSPResponseStatus; a response without anything else when not 0. */
  responseStatus?: number
  responseType?: string
  /** Extensions of the SingleResponse; `extensions` are those of the whole response. */
  single?: readonly Uint8Array[]
  extensions?: readonly Uint8Array[]
  /** Responses before this one. */
  others?: readonly Uint8Array[]
  touchSignature?: boolean
  signHash?: Hash
  /** Edits the fields of ResponseData before signing. */
  change?: (members: Uint8Array[]) => Uint8Array[]
}

/** An OCSPResponse. */
export function mintOcsp(options: OcspOptions): Bytes {
  const { issuer, signer = issuer, responseStatus = 0, named = signer, extensions = [] } = options
  if (responseStatus !== 0) return new Uint8Array(der.sequence(enumerated(responseStatus)))
  const responder = options.byKey
    ? der.context(2, der.octets(digest('sha1', publicBits(named))))
    : der.context(1, named.subject)
  const members = [
    responder,
    generalizedTime(CURRENT[0]),
    der.sequence(...(options.others ?? []), singleResponse(options)),
    ...(extensions.length > 0 ? [der.context(1, der.sequence(...extensions))] : []),
  ]
  const data = der.sequence(...(options.change?.(members) ?? members))
  const signed = signDer(signer.keys.privateKey, data, { hash: options.signHash ?? 'sha256' })
  const certificates = options.certificates ?? (signer === issuer ? [] : [signer])
  const basic = der.sequence(
    data,
    signed.algorithm,
    der.bits(touched(signed.signature, options.touchSignature)),
    ...(certificates.length > 0
      ? [der.context(0, der.sequence(...certificates.map((each) => each.der)))]
      : []),
  )
  const type = der.oid(options.responseType ?? '1.3.6.1.5.5.7.48.1.1')
  const bytes = der.context(0, der.sequence(type, der.octets(basic)))
  return new Uint8Array(der.sequence(enumerated(0), bytes))
}

/** A SingleResponse. */
export function singleResponse(options: OcspOptions): Uint8Array {
  const {
    certificate,
    issuer,
    status = 'good',
    hash = 'sha1',
    update = CURRENT,
    single = [],
  } = options
  const [thisUpdate, nextUpdate] = update
  const id = der.sequence(
    algorithm(HASH_OID[hash], NULL),
    der.octets(digest(hash, issuer.subject)),
    der.octets(digest(hash, publicBits(issuer))),
    serialOf(certificate),
  )
  const dates =
    typeof status === 'object' && status.invalidFrom ? [invalidityDate(status.invalidFrom)] : []
  const extensions = [...dates, ...single]
  return der.sequence(
    id,
    certStatus(status),
    generalizedTime(thisUpdate),
    ...(nextUpdate ? [der.context(0, generalizedTime(nextUpdate))] : []),
    ...(extensions.length > 0 ? [der.context(1, der.sequence(...extensions))] : []),
  )
}

function certStatus(status: 'good' | 'unknown' | Revoked): Uint8Array {
  if (status === 'good') return der.contextPrimitive(0, new Uint8Array())
  if (status === 'unknown') return der.contextPrimitive(2, new Uint8Array())
  const { reason } = status
  const reasons = reason === undefined ? [] : [der.context(0, enumerated(reason))]
  return der.context(1, generalizedTime(REVOKED_AT), ...reasons)
}

export interface CrlOptions {
  issuer: Minted
  revoked?: readonly (Revoked & { certificate: Minted; extra?: readonly Uint8Array[] })[]
  update?: readonly [Date, Date?]
  /** CRL number, 1 by default; null: none. */
  number?: number | null
  /** Extensions, CRL number apart. */
  extensions?: readonly Uint8Array[]
  /** Who signs; the issuer by default. */
  signer?: Minted
  signHash?: Hash
  touchSignature?: boolean
  /** Entries in place of `revoked`, as they are. */
  entries?: Uint8Array
  /** Edits the fields of the TBSCertList before signing. */
  change?: (members: Uint8Array[]) => Uint8Array[]
}

/** A CertificateList. */
export function mintCrl(options: CrlOptions): Bytes {
  const { issuer, signer = issuer, revoked = [], number = 1, extensions = [] } = options
  const [thisUpdate, nextUpdate] = options.update ?? CURRENT
  const signing = { hash: options.signHash ?? 'sha256' } as const
  const { algorithm: id } = signDer(signer.keys.privateKey, new Uint8Array(), signing)
  const list =
    options.entries ?? (revoked.length > 0 ? der.sequence(...revoked.map(crlEntry)) : undefined)
  const members = [
    der.integer(Uint8Array.of(1)),
    id,
    issuer.subject,
    der.time(thisUpdate),
    ...(nextUpdate ? [der.time(nextUpdate)] : []),
    ...(list ? [list] : []),
    der.context(
      0,
      der.sequence(
        ...(number === null ? [] : [extension('2.5.29.20', der.integer(Uint8Array.of(number)))]),
        ...extensions,
      ),
    ),
  ]
  const tbs = der.sequence(...(options.change?.(members) ?? members))
  const { signature } = signDer(signer.keys.privateKey, tbs, signing)
  return new Uint8Array(der.sequence(tbs, id, der.bits(touched(signature, options.touchSignature))))
}

/** An entry of a CRL. */
export function crlEntry({
  certificate,
  reason,
  invalidFrom,
  extra = [],
}: Revoked & { certificate: Minted; extra?: readonly Uint8Array[] }): Uint8Array {
  const extensions = [
    ...(reason === undefined ? [] : [extension(REASON_CODE, enumerated(reason))]),
    ...(invalidFrom ? [invalidityDate(invalidFrom)] : []),
    ...extra,
  ]
  return der.sequence(
    serialOf(certificate),
    der.time(REVOKED_AT),
    ...(extensions.length > 0 ? [der.sequence(...extensions)] : []),
  )
}

function touched(signature: Uint8Array, touch = false): Uint8Array {
  const out = signature.slice()
  if (touch) out[out.length - 1]! ^= 1
  return out
}

function digest(hash: Hash, bytes: Uint8Array): Uint8Array {
  return new Uint8Array(createHash(hash).update(bytes).digest())
}

/** The public key without its algorithm: what is inside the BIT STRING of the SubjectPublicKeyInfo. */
function publicBits({ keys }: Minted): Uint8Array {
  const spki = new Uint8Array(keys.publicKey.export({ type: 'spki', format: 'der' }))
  const [, bits] = childrenOf(spki)
  // An unused-bits octet leads the bits.
  return contentOf(bits!).subarray(1)
}

/** The INTEGER as it stands in the certificate: the member after the version. */
function serialOf({ der: bytes }: Minted): Uint8Array {
  return childrenOf(childrenOf(bytes)[0]!)[1]!
}
