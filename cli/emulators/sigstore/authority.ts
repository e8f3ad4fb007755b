import * as der from '#cli/crypto/der.ts'
import { toBase64, toHex, utf8 } from '#shared/bytes.ts'
import { preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { ECDSA_SHA256 } from '../x509.ts'
import {
  createAuthorityCertificate,
  encodeName,
  encodeUsage,
  type LeafOptions,
  leafCertificate,
  SHA256,
  stampCertificate,
} from './certificate.ts'
import {
  computeDigest,
  describeKey,
  exportSpki,
  generatePair,
  newPair,
  type Pair,
  signWith,
} from './keys.ts'
import {
  createEnvelope,
  type Document,
  type EntryOptions,
  getLogId,
  IN_TOTO,
  type LogSubmission,
  logEntry,
} from './log.ts'

export const ISSUER = 'https://issuer.example.com'
export const SUBJECT = 'https://ci.example.com/shop/api/release.yml@refs/heads/main'

export const ARTIFACT = utf8('an artifact')

export const REKOR_NAME = 'rekor.example.com'
export const REKOR_2_NAME = 'log2.example.com'

const HOUR = 3600
const CA_NAME = 'Example CA'
const TSA_NAME = 'Example TSA CA'
const TSA_SERIAL = 7

export interface SigstoreBundleOptions extends EntryOptions {
  leaf?: LeafOptions
  /** Signs with a plain key instead of a certificate. */
  plainKey?: boolean
  signer?: Pair
  hash?: 'sha256' | 'sha384' | 'sha512'
  artifact?: Uint8Array
  predicateType?: string
  /** Claimed by the statement instead of the artifact's. */
  subjectDigest?: Record<string, string>
  /** The statement to sign, instead of one about the artifact. */
  statement?: Document
  /** Seconds. */
  timestamps?: number[]
  /** The bytes to timestamp instead of the signature. */
  stamped?: Uint8Array
  mediaType?: string
}

/**
 * An in-memory Sigstore: certificate authority, CT log, Rekor v1 and v2, and timestamp authority.
 * Even deliberately invalid Sigstore bundles carry real signatures.
 */
export class LocalSigstore {
  readonly ca = newPair()
  readonly ctLog = newPair()
  readonly rekor = newPair()
  readonly rekor2 = generatePair('Ed25519')
  readonly unknownLog = newPair()
  readonly tsaCa = newPair()
  readonly tsa = newPair()
  readonly caCertificate: Uint8Array
  readonly tsaRoot: Uint8Array
  /** The default signing time, epoch seconds. */
  readonly signedAt: number

  constructor(signedAt: number) {
    this.signedAt = signedAt
    const life = { serial: 1, from: signedAt - 1000 * HOUR, until: signedAt + 1000 * HOUR }
    this.caCertificate = createAuthorityCertificate({ ...life, subject: CA_NAME, key: this.ca })
    this.tsaRoot = createAuthorityCertificate({ ...life, subject: TSA_NAME, key: this.tsaCa })
  }

  tsaCertificate(usage: Uint8Array = encodeUsage('timeStamping'), critical = true): Uint8Array {
    const fields = {
      serial: TSA_SERIAL,
      issuer: TSA_NAME,
      subject: 'Example TSA',
      key: this.tsa,
      from: this.signedAt - 100 * HOUR,
      until: this.signedAt + 100 * HOUR,
    }
    return stampCertificate(fields, this.tsaCa, usage, critical)
  }

  trustedRoot(): Document {
    const validFor = () => ({ start: iso(this.signedAt - 500 * HOUR) })
    const log = (key: Pair, name: string) => ({
      baseUrl: `https://${name}`,
      hashAlgorithm: 'SHA2_256',
      publicKey: {
        rawBytes: toBase64(exportSpki(key)),
        keyDetails: describeKey(key),
        validFor: validFor(),
      },
      logId: { keyId: toBase64(getLogId({ key, name })) },
    })
    const chain = (...ders: Uint8Array[]) => ({
      certChain: { certificates: ders.map((each) => ({ rawBytes: toBase64(each) })) },
      validFor: validFor(),
    })
    return {
      mediaType: 'application/vnd.dev.sigstore.trustedroot+json;version=0.1',
      tlogs: [log(this.rekor, REKOR_NAME), log(this.rekor2, REKOR_2_NAME)],
      certificateAuthorities: [chain(this.caCertificate)],
      ctlogs: [log(this.ctLog, 'ct.example.com')],
      timestampAuthorities: [chain(this.tsaCertificate(), this.tsaRoot)],
    }
  }

  /** Issues a signing certificate, by default valid for ten minutes. */
  leaf(key: Pair, options: LeafOptions = {}): Uint8Array {
    const issuer = {
      name: CA_NAME,
      ca: this.ca,
      ctLog: { none: undefined, forged: this.unknownLog, real: this.ctLog }[options.sct ?? 'real'],
      ctLogKey: this.ctLog,
      at: this.signedAt,
    }
    const from = this.signedAt - 300
    const until = this.signedAt + 300
    const usual = { names: { uri: [SUBJECT] }, issuer: ISSUER, from, until }
    return leafCertificate(key, { ...usual, ...options }, issuer)
  }

  /** An RFC 3161 response over the bytes. */
  timestamp(bytes: Stamped, at: number): Uint8Array {
    return timestampResponse(bytes, at, { key: this.tsa, issuer: TSA_NAME, serial: TSA_SERIAL })
  }

  /** Creates a Sigstore bundle as JSON that the caller may modify. */
  bundle(options: SigstoreBundleOptions = {}): Document {
    const { content = 'message', rekor = 'v1', hash = 'sha256' } = options
    const { artifact = ARTIFACT, signer = newPair() } = options
    const leaf = options.plainKey ? undefined : this.leaf(signer, options.leaf)
    const payload = utf8(JSON.stringify(options.statement ?? createStatement(artifact, options)))
    const message = content === 'dsse' ? preAuthenticationEncoding(IN_TOTO, payload) : artifact
    const signature = signWith(message, signer, hash)
    const about = { signature, leaf, signer, payload, message, hash }
    const times = options.timestamps ?? (rekor === 'v1' ? [] : [this.signedAt])
    const stamped = options.stamped ?? signature
    return {
      mediaType: options.mediaType ?? 'application/vnd.dev.sigstore.bundle.v0.3+json',
      verificationMaterial: {
        ...(leaf === undefined
          ? { publicKey: { hint: 'any' } }
          : { certificate: { rawBytes: toBase64(leaf) } }),
        tlogEntries: rekor === 'none' ? [] : [this.entry(about, options)],
        timestampVerificationData: {
          rfc3161Timestamps: times.map((at) => ({
            signedTimestamp: toBase64(this.timestamp(stamped, at)),
          })),
        },
      },
      ...(content === 'dsse'
        ? { dsseEnvelope: createEnvelope(payload, signature) }
        : { messageSignature: getMessage(artifact, hash, signature) }),
    }
  }

  /** The Rekor entry for a signature, with inclusion promise and proof. */
  entry(about: LogSubmission, options: SigstoreBundleOptions): Document {
    const isV2 = options.rekor === 'v2'
    const v1 = options.rekor === 'unknown' ? this.unknownLog : this.rekor
    const log = isV2
      ? { key: this.rekor2, name: REKOR_2_NAME, isV2 }
      : { key: v1, name: REKOR_NAME, isV2 }
    return logEntry(log, about, {
      ...options,
      integratedTime: options.integratedTime ?? this.signedAt,
    })
  }
}

function createStatement(
  artifact: Uint8Array,
  { subjectDigest, predicateType }: SigstoreBundleOptions,
) {
  return {
    _type: 'https://in-toto.io/Statement/v1',
    subject: [{ name: 'a', digest: subjectDigest ?? { sha256: toHex(computeDigest(artifact)) } }],
    predicateType: predicateType ?? 'https://example.com/predicate',
    predicate: {},
  }
}

function getMessage(artifact: Uint8Array, hash: string, signature: Uint8Array): Document {
  return {
    messageDigest: {
      algorithm: `SHA2_${hash.slice(3)}`,
      digest: toBase64(computeDigest(artifact, hash)),
    },
    signature: toBase64(signature),
  }
}

const iso = (seconds: number) => new Date(seconds * 1000).toISOString()

/** A timestamp authority's key, with the issuer and serial number of its certificate. */
interface StampSigner {
  key: Pair
  issuer: string
  serial: number
}

/** The bytes to timestamp, or their digest, which is all that a request holds. */
type Stamped = Uint8Array | { sha256: Uint8Array }

/** An RFC 3161 timestamp response over the bytes; `at` is epoch seconds. */
function timestampResponse(bytes: Stamped, at: number, signer: StampSigner): Uint8Array {
  const infoType = der.oid('1.2.840.113549.1.9.16.1.4')
  const digits = `${new Date(at * 1000).toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`
  const info = der.sequence(
    der.integer(Uint8Array.of(1)),
    der.oid('1.2.3.4'),
    der.sequence(SHA256, der.octets('sha256' in bytes ? bytes.sha256 : computeDigest(bytes))),
    der.integer(Uint8Array.of(5)),
    der.element(0x18, utf8(digits)),
  )
  const signedData = der.sequence(
    der.integer(Uint8Array.of(3)),
    der.set(SHA256),
    der.sequence(infoType, der.context(0, der.octets(info))),
    der.set(signerInfo(infoType, info, at, signer)),
  )
  return der.sequence(
    der.sequence(der.integer(Uint8Array.of(0))),
    der.sequence(der.oid('1.2.840.113549.1.7.2'), der.context(0, signedData)),
  )
}

function signerInfo(
  infoType: Uint8Array,
  info: Uint8Array,
  at: number,
  signer: StampSigner,
): Uint8Array {
  const attributes = [
    der.sequence(der.oid('1.2.840.113549.1.9.3'), der.set(infoType)),
    // Without this signing time, cosign checks the authority's certificate at the current time.
    der.sequence(der.oid('1.2.840.113549.1.9.5'), der.set(der.time(new Date(at * 1000)))),
    der.sequence(der.oid('1.2.840.113549.1.9.4'), der.set(der.octets(computeDigest(info)))),
  ]
  return der.sequence(
    der.integer(Uint8Array.of(1)),
    der.sequence(encodeName(signer.issuer), der.integer(Uint8Array.of(signer.serial))),
    SHA256,
    der.context(0, ...attributes),
    ECDSA_SHA256,
    der.octets(signWith(der.set(...attributes), signer.key)),
  )
}
