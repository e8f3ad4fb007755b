import { ok } from 'node:assert'
import { createPublicKey, verify, X509Certificate } from 'node:crypto'
import { toPem } from '#cli/crypto/pem.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { computeDigest, newPair } from '#cli/emulators/sigstore/keys.ts'
import type { LogSubmission } from '#cli/emulators/sigstore/log.ts'
import { toHex } from '#shared/bytes.ts'
import { preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { startEndpoints } from './endpoints.ts'
import type { OidcIssuer } from './oidc.ts'
import { childrenOf } from './pki.ts'

export const FULCIO = '/api/v2/signingCert'
export const REKOR_V1 = '/api/v1/log/entries'
export const REKOR_V2 = '/api/v2/log/entries'
export const TIMESTAMP = '/api/v1/timestamp'

export type SigningServices = Awaited<ReturnType<typeof startSigningServices>>

const bytes = (base64: string) => Buffer.from(base64, 'base64')
const hex = (base64: string) => toHex(bytes(base64))

/** A signing config of version 0.2; `logs` are URLs with their API versions. */
export function signingConfigOf(services: {
  fulcio?: string
  oidc?: string
  logs?: readonly (readonly [string, number])[]
  timestamp?: string
}) {
  const validFor = { start: '2020-01-01T00:00:00Z' }
  const listed = (url: string | undefined, majorApiVersion = 1) =>
    url === undefined ? [] : [{ url, majorApiVersion, validFor, operator: 'example.com' }]
  return {
    mediaType: 'application/vnd.dev.sigstore.signingconfig.v0.2+json',
    caUrls: listed(services.fulcio),
    oidcUrls: listed(services.oidc),
    rekorTlogUrls: (services.logs ?? []).flatMap((log) => listed(...log)),
    tsaUrls: listed(services.timestamp),
    rekorTlogConfig: { selector: 'ANY' },
    tsaConfig: { selector: 'ANY' },
  }
}

/** The embedded Sigstore behind the HTTP APIs of Fulcio, Rekor v1 and v2, and RFC 3161. */
export async function startSigningServices(issuer: OidcIssuer) {
  const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000))
  const server = await startEndpoints({
    [FULCIO]: ({ body, headers }) => {
      const { email } = issuer.claimsOf(headers.authorization!.replace('Bearer ', ''))
      const publicKey = keyOfRequest(JSON.parse(body.toString()).certificateSigningRequest)
      const until = sigstore.signedAt + 3600
      const fields = { names: { email: [email] }, issuer: issuer.url, issuerV1: issuer.url, until }
      const chain = [sigstore.leaf({ ...newPair(), publicKey }, fields), sigstore.caCertificate]
      const certificates = chain.map((der) => toPem('CERTIFICATE', der))
      return Response.json({ signedCertificateEmbeddedSct: { chain: { certificates } } })
    },
    [REKOR_V1]: ({ body }) =>
      Response.json({ uuid: firstVersion(sigstore, body.toString()) }, { status: 201 }),
    [REKOR_V2]: ({ body }) => {
      const { digest, signature } = JSON.parse(body.toString()).hashedRekordRequestV002
      const { x509Certificate, publicKey, keyDetails } = signature.verifier
      const pem = x509Certificate
        ? toPem('CERTIFICATE', bytes(x509Certificate.rawBytes))
        : toPem('PUBLIC KEY', bytes(publicKey.rawBytes))
      const data = { algorithm: `SHA2_${keyDetails.slice(-3)}`, digest }
      const entry = sigstore.entry(submissionOf(pem, signature.content), {
        rekor: 'v2',
        changeBody: (logged) => {
          logged.spec = { hashedRekordV002: { data, signature } }
        },
      })
      return Response.json(entry, { status: 201 })
    },
    [TIMESTAMP]: ({ body }) => {
      const sha256 = childrenOf(childrenOf(body)[1]!)[1]!.subarray(2)
      return new Response(new Uint8Array(sigstore.timestamp({ sha256 }, sigstore.signedAt)))
    },
  })
  return { ...server, sigstore }
}

/** Throws unless the key has signed its PKCS #10 request. */
function keyOfRequest(base64: string) {
  const [info, , signature] = childrenOf(bytes(`${bytes(base64)}`.replaceAll(/-----.*?-----/g, '')))
  const key = Buffer.from(childrenOf(info!)[2]!)
  const publicKey = createPublicKey({ key, format: 'der', type: 'spki' })
  ok(verify('sha256', info!, publicKey, signature!.subarray(3)), 'proof')
  return publicKey
}

function submissionOf(pem: string, signature: string): LogSubmission {
  const leaf = pem.includes('CERTIFICATE') ? new X509Certificate(pem).raw : undefined
  const signer = { publicKey: createPublicKey(pem) }
  const none = new Uint8Array()
  return { signature: bytes(signature), leaf, signer, payload: none, message: none, hash: 'sha256' }
}

function firstVersion(sigstore: LocalSigstore, request: string): object {
  const { kind, spec } = JSON.parse(request)
  const { about, logged } = kind === 'dsse' ? envelopeEntry(spec.proposedContent) : hashEntry(spec)
  const entry = sigstore.entry(about, {
    kind: `${kind} 0.0.1`,
    changeBody: (body) => {
      body.spec = { ...(kind === 'dsse' && (body.spec as object)), ...logged }
    },
  })
  const { logId, inclusionPromise, inclusionProof: proof } = JSON.parse(JSON.stringify(entry))
  return {
    body: entry.canonicalizedBody,
    integratedTime: Number(entry.integratedTime),
    logIndex: Number(entry.logIndex),
    logID: hex(logId.keyId),
    verification: {
      ...inclusionPromise,
      inclusionProof: {
        logIndex: Number(proof.logIndex),
        treeSize: Number(proof.treeSize),
        rootHash: hex(proof.rootHash),
        hashes: proof.hashes.map(hex),
        checkpoint: proof.checkpoint.envelope,
      },
    },
  }
}

function envelopeEntry({ envelope, verifiers }: { envelope: string; verifiers: string[] }) {
  const { payload, payloadType, signatures } = JSON.parse(envelope)
  const message = preAuthenticationEncoding(payloadType, bytes(payload))
  const signed = submissionOf(bytes(verifiers[0]!).toString(), signatures[0].sig)
  const envelopeHash = { algorithm: 'sha256', value: toHex(computeDigest(Buffer.from(envelope))) }
  return { about: { ...signed, payload: bytes(payload), message }, logged: { envelopeHash } }
}

function hashEntry(spec: { signature: { content: string; publicKey: { content: string } } }) {
  const { content, publicKey } = spec.signature
  return { about: submissionOf(bytes(publicKey.content).toString(), content), logged: spec }
}
