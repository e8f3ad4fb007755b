import { createReadStream } from 'node:fs'
import { stat } from 'node:fs/promises'
import { fileReason } from '#cli/files/file-reason.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import { acceptPayload } from '#functions/policy-bundle/accept.ts'
import type { Built } from '#functions/policy-bundle/config/apply.ts'
import { openBundle } from '#functions/policy-bundle/envelope.ts'
import { createBundleKey } from '#functions/policy-bundle/key.ts'
import { type PolicyPayload, readPayload } from '#functions/policy-bundle/payload.ts'
import { concat, sha256, toHex } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import { AdmissionError, toAdmissionError } from '#shared/errors.ts'
import { MAX_POLICY_BUNDLE_BYTES } from '#shared/limits/policy-bundle.ts'
import { policyKeys } from '#shared/policy/types.ts'
import { abortAfter } from '#shared/timeout.ts'

export interface BundleSummary {
  file: string
  bytes: number
  /** Hex SHA-256 of the signed payload; the functions log a prefix of it. */
  bundle: string
  sequence: number
  issuedAt: string
  ageSeconds: number
  expiresAt?: string
  endpoints: readonly string[]
  clusters: readonly string[]
  policies: readonly string[]
  pinnedKeys?: number
}

/** Whether functions deployed with a given config would accept a policy bundle. */
export type PolicyBundleVerdict =
  | {
      verdict: 'accepted'
      summary: BundleSummary
      /** Hash of the deployment that functions of this config would log. */
      deployment: string
      /** `image-policy-set` by cluster. */
      policySets: Readonly<Record<string, string>>
    }
  | { verdict: 'refused'; reason: string; summary: BundleSummary | undefined }

/** Timeout for fetching the verification key from KMS, milliseconds. */
const CHECK_MS = 30_000

/**
 * Reads a policy bundle file. Throws `CONFIG_INVALID` if it is unreadable, and
 * `POLICY_BUNDLE_REFUSED`, which the caller reports as a verdict, if it is too large.
 */
export async function readBundleFile(file: string): Promise<Uint8Array> {
  try {
    const { size } = await stat(file)
    if (size > MAX_POLICY_BUNDLE_BYTES) throw tooLarge(file, `${size} bytes`)
    const content = await readAtMost(file, MAX_POLICY_BUNDLE_BYTES + 1)
    if (content.length <= MAX_POLICY_BUNDLE_BYTES) return content
    throw tooLarge(file, 'more bytes than its reported size')
  } catch (thrown) {
    if (thrown instanceof AdmissionError) throw thrown
    const message = `cannot read ${file}: ${fileReason(thrown)}`
    throw new AdmissionError('CONFIG_INVALID', message, { cause: thrown })
  }
}

function tooLarge(file: string, size: string): AdmissionError {
  const message = `${file} has ${size}; functions read at most ${MAX_POLICY_BUNDLE_BYTES}`
  return new AdmissionError('POLICY_BUNDLE_REFUSED', message)
}

/** Devices and pipes report no size and may be endless, so the read is bounded. */
async function readAtMost(file: string, bytes: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  for await (const chunk of createReadStream(file, { end: bytes - 1 })) chunks.push(chunk)
  return concat(...chunks)
}

/**
 * Verifies a policy bundle as the functions of this config do. Throws if verification is
 * inconclusive, as when KMS does not respond.
 */
export async function verifyBundle(
  file: string,
  content: Uint8Array,
  {
    config,
    built,
    platform,
    now,
  }: { config: Config; built?: Built; platform: Platform; now: number },
): Promise<PolicyBundleVerdict> {
  const { policyBundle } = config
  if (policyBundle === undefined) throw new TypeError('the config has no policyBundle')
  let summary: BundleSummary | undefined
  try {
    const key = createBundleKey(policyBundle, config, platform)
    const payload = await openBundle(content, key, abortAfter(CHECK_MS))
    summary = await summarize({ file, content, payload, now })
    const accepted = await acceptPayload(payload, config, undefined, now, built)
    if (accepted === undefined) throw new TypeError('the bundle was not accepted')
    const { deployment } = accepted
    const sets = config.clusters.map((cluster) => [
      cluster.name,
      getClusterPolicies(deployment, cluster, nodeHash).policySet,
    ])
    return {
      verdict: 'accepted',
      summary,
      deployment: deployment.hash,
      policySets: Object.fromEntries(sets),
    }
  } catch (thrown) {
    const { code, message } = toAdmissionError(thrown, 'checking the bundle')
    if (code !== 'POLICY_BUNDLE_REFUSED') throw thrown
    return { verdict: 'refused', reason: message, summary }
  }
}

async function summarize({
  file,
  content,
  payload,
  now,
}: {
  file: string
  content: Uint8Array
  payload: Uint8Array
  now: number
}): Promise<BundleSummary> {
  const read: PolicyPayload = readPayload(payload)
  const { audience, sequence, issuedAt, expiresAt, pinned, policies } = read
  return {
    file,
    bytes: content.length,
    bundle: toHex(await sha256(payload)),
    sequence,
    issuedAt: new Date(issuedAt).toISOString(),
    ageSeconds: Math.max(0, Math.round((now - issuedAt) / 1000)),
    ...(expiresAt !== undefined && { expiresAt: new Date(expiresAt).toISOString() }),
    endpoints: audience.endpoints,
    clusters: audience.clusters,
    policies: policyKeys(policies),
    ...(pinned !== undefined && { pinnedKeys: pinned.keys.length + (pinned.cloud?.length ?? 0) }),
  }
}
