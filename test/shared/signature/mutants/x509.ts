import { computeDigest, exportSpki, newPair, signWith } from '#cli/emulators/sigstore/keys.ts'
import { type Bytes, utf8 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { readDer } from '#shared/signature/der.ts'
import { importVerifyingKey } from '#shared/signature/keys/key.ts'
import { verifyNotary } from '#shared/signature/notary/verify.ts'
import { readCrl } from '#shared/signature/revocation/crl.ts'
import { readOcsp } from '#shared/signature/revocation/ocsp.ts'
import type { CertificateStatus } from '#shared/signature/revocation/types.ts'
import { parseCertificate } from '#shared/signature/x509/certificate.ts'
import { isIssuedBy } from '#shared/signature/x509/chain.ts'
import { checkTimestamp } from '#shared/signature/x509/timestamp.ts'
import { ARTIFACT, type EnvelopeOptions, mintEnvelope } from '#test/fakes/notary.ts'
import { askAt, CRL_SIGN, KEY_CERT_SIGN, mint, mintRoot } from '#test/fakes/pki.ts'
import { mintCrl, mintOcsp, mintResponder } from '#test/fakes/revocation.ts'
import { mintToken, mintTsa } from '#test/fakes/tsa.ts'
import { NOW, policyOf } from '../notary/verify/setup.ts'
import { readJson } from './mutate.ts'
import { findParts, type Target, UNREADABLE } from './target.ts'

const MESSAGE = utf8('a message') as Bytes
const usages = [KEY_CERT_SIGN, CRL_SIGN]
const issuer = mintRoot({ usages })
/** This one has the issuer's name and another key. */
const impostor = mintRoot({ usages, keyName: 'impostor' })
const extra = askAt({ crl: ['http://crl.example.com/a.crl'] })
const leaf = mint({ issuer, extra })
const other = mint({ issuer, extra, keyName: 'other' })
const forged = mint({ issuer: impostor, extra, keyName: 'forger' })
const tsa = mintTsa()
const falseTsa = mintTsa({ keyName: 'false tsa' }, { keyName: 'false root' })
const asked = {
  certificate: parseCertificate(leaf.der),
  issuer: parseCertificate(issuer.der),
  now: NOW,
}

/** The element that these positions lead to, each among the children of the one before. */
function findElement(bytes: Uint8Array, ...positions: number[]) {
  const [outer] = readDer(bytes as Bytes)!
  return positions.reduce((element, at) => readDer(element.content)!.at(at)!, outer!)
}

/** The signed part and the signature of a certificate, a CRL or a basic OCSP response. */
const splitSigned = (bytes: Uint8Array) => [
  findElement(bytes, 0).whole,
  findElement(bytes, 2).content,
]

async function createSignatureTarget(): Promise<Target> {
  const pair = newPair()
  const key = await importVerifyingKey(exportSpki(pair) as Bytes)
  return {
    name: 'an ECDSA signature in DER',
    cases: 50,
    original: signWith(MESSAGE, pair),
    donors: [signWith(MESSAGE, newPair()), signWith(utf8('another'), pair)],
    verify: (signature) => key.verify(MESSAGE, signature),
    readSigned: (signature) => signature.toString('hex'),
    listCodes: () => [],
  }
}

const CERTIFICATE: Target = {
  name: 'a certificate',
  cases: 150,
  original: leaf.der,
  donors: [forged.der],
  verify: async (bytes) => (await isIssuedBy(parseCertificate(bytes), asked.issuer)) || undefined,
  readSigned: findParts(...splitSigned(leaf.der)),
  listCodes: () => UNREADABLE,
}

function createTimestampTarget(): Target {
  const original = mintToken({ message: MESSAGE, chain: tsa.chain })
  const anchors = [parseCertificate(tsa.root.der)]
  const info = findElement(original, 1, 0, 2, 1, 0).content
  const [attributes, signature] = [3, 5].map((at) => findElement(original, 1, 0, -1, 0, at).content)
  return {
    name: 'a timestamp',
    cases: 60,
    original,
    donors: [
      mintToken({ message: utf8('another'), chain: tsa.chain, genTime: '20250601000000Z' }),
      mintToken({ message: MESSAGE, chain: falseTsa.chain }),
    ],
    async verify(token) {
      const found = await checkTimestamp(token, MESSAGE, anchors)
      return found.valid ? [found.earliest, found.latest] : undefined
    },
    readSigned: findParts(info, attributes!, signature!, computeDigest(MESSAGE), tsa.signer.der),
    listCodes: () => UNREADABLE,
  }
}

function createEnvelopeTarget(format: EnvelopeOptions['format']): Target {
  const stampBy = (authority: typeof tsa) => (message: Uint8Array) =>
    mintToken({ message, chain: authority.chain })
  const make = (options: Partial<EnvelopeOptions>) =>
    mintEnvelope({ format, chain: [leaf, issuer], token: stampBy(tsa), ...options })
  const { envelope, mediaType } = make({})
  // A timestamp also refuses a changed signature, so one format does without: a missing signature check would otherwise go unnoticed.
  const needsTimestamp = format === 'COSE'
  const policy = policyOf({ ca: [issuer], ...(needsTimestamp && { tsa: [tsa.root] }) })
  const readJws = (document: Buffer) => {
    const json = readJson(document)
    return [json.payload, json.protected, json.signature, json.header.x5c[0]]
  }
  // A COSE envelope starts with its protected header, and ends with its payload and a signature of 64 bytes.
  const protectedHeader = envelope.subarray(4, 4 + envelope[3]!)
  const payload = JSON.stringify({ targetArtifact: ARTIFACT })
  return {
    name: `a ${format} envelope of Notary`,
    cases: 40,
    original: envelope,
    donors: [
      make({ chain: [forged, impostor] }),
      make({ payload: { targetArtifact: { ...ARTIFACT, digest: `sha256:${'b'.repeat(64)}` } } }),
      ...(needsTimestamp ? [make({ token: stampBy(falseTsa) })] : []),
    ].map((each) => each.envelope),
    async verify(document) {
      const found = await verifyNotary(
        { envelope: document, mediaType, artifact: ARTIFACT },
        policy,
        NOW,
      )
      if (found.status === 'inconclusive') throw found.error
      return found.status === 'verified' ? found.signer : undefined
    },
    readSigned:
      format === 'JWS'
        ? readJws
        : findParts(protectedHeader, payload, envelope.subarray(-64), leaf.der),
    listCodes: () => [...UNREADABLE, 'JSON_INVALID', 'KEY_INVALID'],
  }
}

/** The original says that the certificate is revoked, so any other definite status is wrong. */
const concludeStatus = (found: CertificateStatus) =>
  found.status === 'unknown' ? undefined : found

function createCrlTarget(): Target {
  const original = mintCrl({
    issuer,
    revoked: [{ certificate: other }, { certificate: leaf, reason: 1 }],
  })
  const fetchDelta = () => Promise.reject(new AdmissionError('REVOCATION_UNKNOWN', 'it is gone'))
  return {
    name: 'a CRL',
    cases: 75,
    original,
    donors: [mintCrl({ issuer: impostor, revoked: [{ certificate: other }] })],
    verify: async (bytes) => concludeStatus(await readCrl(bytes, { ...asked, fetchDelta })),
    readSigned: findParts(...splitSigned(original)),
    listCodes: () => UNREADABLE,
  }
}

function createOcspTarget(): Target {
  const signer = mintResponder(issuer)
  const original = mintOcsp({ certificate: leaf, issuer, signer, status: { reason: 1 } })
  return {
    name: 'an OCSP response',
    cases: 75,
    original,
    donors: [
      mintOcsp({ certificate: other, issuer, signer }),
      mintOcsp({
        certificate: leaf,
        issuer,
        signer: mintResponder(impostor, { keyName: 'impostor' }),
      }),
    ],
    verify: async (bytes) =>
      concludeStatus(await readOcsp(bytes, { ...asked, isGood: async () => true })),
    readSigned: findParts(...splitSigned(findElement(original, 1, 0, 1).content), signer.der),
    listCodes: () => [...UNREADABLE, 'KEY_INVALID'],
  }
}

export const X509_TARGETS: readonly Target[] = [
  await createSignatureTarget(),
  CERTIFICATE,
  createTimestampTarget(),
  createEnvelopeTarget('JWS'),
  createEnvelopeTarget('COSE'),
  createCrlTarget(),
  createOcspTarget(),
]
