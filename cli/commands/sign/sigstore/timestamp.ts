import { createHash, randomBytes } from 'node:crypto'
import type { Witness } from '@sigstore/sign'
import * as der from '#cli/crypto/der.ts'
import { type Bytes, equal } from '#shared/bytes.ts'
import { TAG } from '#shared/signature/der.ts'
import { DerReader, smallInteger } from '#shared/signature/x509/reader.ts'
import { openTimestamp } from '#shared/signature/x509/timestamp.ts'
import { callService, serviceError } from './call.ts'

const SERVICE = 'the timestamp authority'
const SHA256 = der.sequence(der.oid('2.16.840.1.101.3.4.2.1'), der.element(0x05))

/**
 * An RFC 3161 response over the bytes. The request is DER, which every authority takes;
 * `@sigstore/sign` sends JSON, which only Sigstore's own does.
 */
export async function requestTimestamp(
  bytes: Uint8Array,
  url: string,
  signal: AbortSignal,
): Promise<Buffer> {
  const digest = createHash('sha256').update(bytes).digest()
  const version = der.integer(Uint8Array.of(1))
  const nonce = der.integer(randomBytes(8))
  const withCertificate = der.boolean(true)
  const response = await callService({
    service: SERVICE,
    url,
    headers: { 'content-type': 'application/timestamp-query' },
    body: der.sequence(version, der.sequence(SHA256, der.octets(digest)), nonce, withCertificate),
    signal,
  })
  if (isAbout(response, digest)) return Buffer.from(response)
  throw serviceError(SERVICE, url, 'answered without a timestamp for the request')
}

/** Has the signature of a Sigstore bundle timestamped. */
export function createTimestampWitness(url: string, signal: AbortSignal): Witness {
  return {
    async testify(content) {
      const signature =
        content.$case === 'dsseEnvelope'
          ? content.dsseEnvelope.signatures[0]?.sig
          : content.messageSignature.signature
      const signedTimestamp = await requestTimestamp(signature ?? new Uint8Array(), url, signal)
      return { rfc3161Timestamps: [{ signedTimestamp }] }
    },
  }
}

/** An authority refuses with status 200 too (RFC 3161 section 2.4.2). */
function isAbout(response: Bytes, digest: Uint8Array): boolean {
  try {
    const reader = DerReader.only(response, 'timestamp response')
    const status = smallInteger(reader.enter().next(TAG.integer).content, 'timestamp status')
    return status <= 1 && equal(openTimestamp(reader.next(TAG.sequence).whole).imprint, digest)
  } catch {
    return false
  }
}
