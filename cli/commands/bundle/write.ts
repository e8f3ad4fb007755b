import { createPrivateKey, type KeyObject } from 'node:crypto'
import { openSigningKeys } from '#cli/common/logins/cloud-keys.ts'
import { readText } from '#cli/files/read.ts'
import { openCloudSigner } from '#cli/signing/cloud.ts'
import { kmsSigner, localSigner } from '#cli/signing/keys.ts'
import { getAudience, PAYLOAD_TYPE, POLICY_FORMAT } from '#functions/policy-bundle/payload.ts'
import { type Bytes, toBase64, utf8 } from '#shared/bytes.ts'
import type { Config, PolicyBundleConfig } from '#shared/deployment/config.ts'
import type { Deployment } from '#shared/deployment/deployment.ts'
import { packSimilarPolicies } from '#shared/deployment/packing.ts'
import { AdmissionError } from '#shared/errors.ts'
import { type JsonValue, stringifyJson } from '#shared/json.ts'
import { MAX_POLICY_BUNDLE_POLICIES } from '#shared/limits/policy-bundle.ts'
import { type LeftOutException, policyKeys } from '#shared/policy/types.ts'
import { preAuthenticationEncoding } from '#shared/signature/dsse.ts'
import { resolveKeyReference, resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'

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
 * same deployment and times. Throws `CONFIG_INVALID` if there are too many policies.
 */
export function createPayload(
  { config, policies, background }: Deployment,
  { sequence, issuedAt, expiresAt }: BundleTimes,
  leftOut: readonly LeftOutException[] = [],
): Bytes {
  const count = policyKeys(policies).length
  if (count > MAX_POLICY_BUNDLE_POLICIES) {
    throw invalid(
      `${count} policies are too many for a policy bundle, since a function can check ${MAX_POLICY_BUNDLE_POLICIES} before its first request times out. Give each vendor one policy for all its repositories, or remove policyBundle from the config and deploy the policies with the functions`,
    )
  }
  const { pinned } = config.kms
  const payload = {
    format: POLICY_FORMAT,
    audience: getAudience(config),
    sequence,
    issuedAt: new Date(issuedAt).toISOString(),
    ...(expiresAt !== undefined && { expiresAt: new Date(expiresAt).toISOString() }),
    ...(pinned !== undefined && { pinned }),
    ...packSimilarPolicies(policies),
    ...(background !== undefined && { background }),
    ...(leftOut.length > 0 && { leftOut }),
  }
  // JSON by construction; interfaces just have no index signature.
  return utf8(stringifyJson(payload as unknown as JsonValue))
}

/** Signs the payload and returns the DSSE envelope as JSON. */
export async function signBundle(payload: Bytes, signer: BundleSigner): Promise<string> {
  const signature = await signer.sign(preAuthenticationEncoding(PAYLOAD_TYPE, payload))
  const envelope = {
    payloadType: PAYLOAD_TYPE,
    payload: toBase64(payload),
    signatures: [{ keyid: signer.keyId, sig: toBase64(signature) }],
  }
  return `${JSON.stringify(envelope)}\n`
}

/**
 * The signer for `policyBundle.key`: the key in its service, or the
 * private key in `keyFile` if the config names a public key file. Throws `CONFIG_INVALID` if
 * `keyFile` is given for a KMS key or missing otherwise.
 */
export async function createSigner(
  { key }: PolicyBundleConfig,
  config: Config,
  { keyFile, env }: { keyFile: string | undefined; env: Readonly<Record<string, unknown>> },
): Promise<BundleSigner> {
  if ('kms' in key) {
    if (keyFile !== undefined) {
      throw invalid(`policyBundle.key is ${key.kms}, which signs in KMS: remove --key`)
    }
    const target = resolveKeyReference(key.kms, config.kms)
    const { sign } =
      'service' in target
        ? await openCloudSigner(target, openSigningKeys(env), new AbortController().signal)
        : await kmsSigner({ ...resolveKmsKey(key.kms, config.kms), env })
    return { keyId: key.kms, sign }
  }
  if (keyFile === undefined) {
    throw invalid(
      `give --key FILE, the PEM private key that belongs to policyBundle.key.file (${key.file})`,
    )
  }
  const signer = localSigner(await parsePrivateKey(keyFile))
  return { keyId: '', sign: (message) => signer.sign(message) }
}

async function parsePrivateKey(file: string): Promise<KeyObject> {
  const { text } = await readText(file, 'KEY_INVALID')
  try {
    return createPrivateKey(text)
  } catch {
    // No cause: Node's error message could quote part of the key.
    throw new AdmissionError('KEY_INVALID', `${file} is not an unencrypted PEM private key`)
  }
}

function invalid(reason: string): AdmissionError {
  return new AdmissionError('CONFIG_INVALID', reason)
}
