import { createHash, X509Certificate } from 'node:crypto'
import { TransparencyLogEntry } from '@sigstore/protobuf-specs'
import { RekorWitness, type SignatureBundle, type Witness } from '@sigstore/sign'
import { badInput } from '#cli/common/errors.ts'
import { toBytes } from '#cli/signing/formats.ts'
import { fromUtf8, toBase64 } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import type { SigningKey } from '../key.ts'
import { callService, parseAnswer, serviceError } from './call.ts'
import type { RekorService } from './signing-config.ts'

/** The keys that Rekor v2 takes, by their name and hash, as Sigstore's `PublicKeyDetails` call them. */
const KEY_DETAILS: Readonly<Record<string, string>> = {
  'ECDSA P-256 sha256': 'PKIX_ECDSA_P256_SHA_256',
  'ECDSA P-384 sha384': 'PKIX_ECDSA_P384_SHA_384',
  'ECDSA P-521 sha512': 'PKIX_ECDSA_P521_SHA_512',
  'RSA 2048 sha256': 'PKIX_RSA_PKCS1V15_2048_SHA256',
  'RSA 3072 sha256': 'PKIX_RSA_PKCS1V15_3072_SHA256',
  'RSA 4096 sha256': 'PKIX_RSA_PKCS1V15_4096_SHA256',
}

/** Records signatures of this key in the log. Throws `CommandError` if the log cannot take them. */
export function createLogWitness(
  { url, version }: RekorService,
  key: SigningKey,
  signal: AbortSignal,
): Witness {
  if (version === 1) return firstVersion(url, signal)
  const keyDetails = KEY_DETAILS[`${key.name} ${key.hash}`]
  if (keyDetails === undefined) {
    throw badInput(
      `Rekor v2 does not support ${key.name} keys with ${key.hash}: use ECDSA, or RSA of 2048, 3072 or 4096 bits with sha256`,
    )
  }
  // @sigstore/sign sends an entry type that Rekor v2 has dropped, and cannot send plain keys.
  return {
    async testify(content, signer) {
      const { message, signature } = signedIn(content)
      const verifier = signer.includes('CERTIFICATE')
        ? { x509Certificate: { rawBytes: toBase64(new X509Certificate(signer).raw) } }
        : { publicKey: { rawBytes: toBase64(key.spki) } }
      const hashedRekordRequestV002 = {
        digest: createHash(key.hash).update(message).digest('base64'),
        signature: { content: toBase64(signature), verifier: { ...verifier, keyDetails } },
      }
      const response = await callService({
        service: 'Rekor',
        url: `${url}/api/v2/log/entries`,
        headers: { 'content-type': 'application/json', accept: 'application/json' },
        body: toBytes({ hashedRekordRequestV002 }),
        signal,
      })
      return { tlogEntries: [entryIn(response, url)] }
    },
  }
}

function firstVersion(url: string, signal: AbortSignal): Witness {
  const createEntry = async (proposed: object) => {
    const call = {
      service: 'Rekor',
      url: `${url}/api/v1/log/entries`,
      headers: { 'content-type': 'application/json', accept: 'application/json' },
      body: toBytes(proposed),
      // An RSA or Ed25519 key makes the same signature again, and the log then has its entry already.
      readsConflict: true,
      signal,
    }
    return Object.values(Object(parseAnswer(call, await callService(call))))[0]
  }
  // The library writes and reads the entry. Its HTTP client, with proxy rules of its own, is replaced.
  const rekor = Object.assign(new RekorWitness({ rekorBaseURL: url }) as Witness, {
    tlogV1: { createEntry },
  })
  return {
    async testify(content, signer) {
      const material = await rekor.testify(content, signer).catch((thrown: unknown) => {
        if (!(thrown instanceof AdmissionError))
          throw serviceError('Rekor', url, 'its answer cannot be read')
        if (thrown.status !== 404) throw thrown
        throw new AdmissionError(thrown.code, `${thrown.message}; Rekor v2 needs --rekor-version 2`)
      })
      const [entry] = material.tlogEntries ?? []
      if (entry?.inclusionPromise && entry.inclusionProof) return material
      throw serviceError('Rekor', url, 'answered without an inclusion promise and proof')
    },
  }
}

/** Rekor v2 logs an envelope as the bytes that its signature covers. */
function signedIn(content: SignatureBundle) {
  if (content.$case !== 'dsseEnvelope') throw new TypeError('only envelopes go to Rekor v2')
  const { payloadType, payload, signatures } = content.dsseEnvelope
  const signature = signatures[0]?.sig ?? new Uint8Array()
  return { message: preAuthenticationEncoding(payloadType, payload), signature }
}

function entryIn(response: Uint8Array, url: string) {
  try {
    const { logId, kindVersion, ...entry } = TransparencyLogEntry.fromJSON(
      JSON.parse(fromUtf8(response)),
    )
    if (logId && kindVersion && entry.inclusionProof) return { ...entry, logId, kindVersion }
  } catch {
    // Reported below.
  }
  throw serviceError('Rekor', url, 'answered without a log entry and its inclusion proof')
}
