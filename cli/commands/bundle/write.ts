import type { Deployment } from '#functions/deployment/deployment.ts'
import { packPolicies } from '#functions/deployment/deployment.ts'
import { audienceOf, PAYLOAD_TYPE, POLICY_FORMAT } from '#functions/policy-bundle/payload.ts'
import { type Bytes, toBase64, utf8 } from '#shared/bytes.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { preAuthenticationEncoding } from '#shared/signature/dsse.ts'

export interface BundleTimes {
  sequence: number
  /** Epoch milliseconds. */
  issuedAt: number
  /** Epoch milliseconds. */
  expiresAt?: number
}

export interface BundleSigner {
  /** Informational only; verifiers never select a key by it. */
  keyId: string
  sign(message: Bytes): Promise<Uint8Array>
}

/**
 * The payload to sign: the deployment's policies, pinned keys and audience. Deterministic for the
 * same deployment and times.
 */
export function payloadOf(
  { config, policies }: Deployment,
  { sequence, issuedAt, expiresAt }: BundleTimes,
): Bytes {
  const { pinned } = config.kms
  const payload = {
    format: POLICY_FORMAT,
    audience: audienceOf(config),
    sequence,
    issuedAt: new Date(issuedAt).toISOString(),
    ...(expiresAt !== undefined && { expiresAt: new Date(expiresAt).toISOString() }),
    ...(pinned !== undefined && { pinned }),
    ...packPolicies(policies),
  }
  // JSON by construction; interfaces just have no index signature.
  return utf8(stringifyJson(payload as unknown as JsonValue))
}

/** Signs the payload and returns the DSSE envelope as JSON. */
export async function signedBundle(payload: Bytes, signer: BundleSigner): Promise<string> {
  const signature = await signer.sign(preAuthenticationEncoding(PAYLOAD_TYPE, payload))
  const envelope = {
    payloadType: PAYLOAD_TYPE,
    payload: toBase64(payload),
    signatures: [{ keyid: signer.keyId, sig: toBase64(signature) }],
  }
  return `${JSON.stringify(envelope)}\n`
}
