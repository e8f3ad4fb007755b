import { createPinnedKms, kmsKeysFrom } from '#functions/adapters/kms/keys.ts'
import {
  createKms,
  isStored,
  listAdmissionVariables,
  loadKeyRing,
  type Platform,
} from '#functions/adapters/ports.ts'
import { SecretError, type SecretFailure } from '#functions/adapters/secrets/source.ts'
import { readVariable } from '#functions/adapters/variables.ts'
import type { CheckResult } from '#shared/admission/dry-run/checks.ts'
import { hashPath } from '#shared/admission/dry-run/pod.ts'
import { toHex, utf8 } from '#shared/bytes.ts'
import type { Config } from '#shared/deployment/config.ts'
import { AdmissionError, toAdmissionError, toPublicError } from '#shared/errors.ts'
import { type CompiledPolicy, policyId } from '#shared/policy/types.ts'
import type { KmsKeys } from '#shared/signature/keys/kms.ts'

export type Result = Omit<CheckResult, 'phase'>

interface KeyOptions {
  /** The config, with the calling cluster as its only cluster. */
  config: Config
  platform: Platform
  signal: AbortSignal
  /** Call this before any outside call. It throws if the rate limit for checks is exceeded. */
  permit: () => void
}

/** Fetches each key that the policies have in a key service. */
export function tryKeys(
  policies: readonly CompiledPolicy[],
  { config, platform, signal, permit }: KeyOptions,
): Promise<Result>[] {
  let keys: KmsKeys | undefined
  const fetched = new Map<string, Promise<unknown>>()
  const fetchKey = async (reference: string, allVersions: boolean) => {
    permit()
    keys ??= kmsKeysFrom(config, platform, createPinnedKms(createKms(platform), config.kms.pinned))
    return allVersions ? keys.loadVersions(reference, signal) : keys.publicKey(reference, signal)
  }
  return policies.flatMap((policy) =>
    policy.attestors.flatMap((attestor) => {
      if (attestor.kind !== 'cosign-key' || !('kms' in attestor.key)) return []
      const { key, allVersions = false } = attestor
      const id = `${allVersions} ${key.kms}`
      const fetching = fetched.get(id) ?? fetchKey(key.kms, allVersions)
      fetched.set(id, fetching)
      return toResult({ type: 'key', name: policyId(policy), attestor: attestor.name }, fetching)
    }),
  )
}

/**
 * Part of this label's MAC identifies a sealing key. No seal has this text, so the MAC cannot be
 * used to forge one.
 */
const FINGERPRINT_LABEL = utf8('countersign.dev/seal/fingerprint')

export async function trySealingKey({
  config,
  platform,
  signal,
  permit,
}: KeyOptions): Promise<Result> {
  const { now = Date.now } = platform
  const { key } = config.outcomes
  const derive = async () => {
    if (key.kind === 'kms' || key.secrets.some(({ env }) => isStored(config, env))) permit()
    return loadKeyRing(config, platform, createKms(platform)).current(now(), signal)
  }
  const deriving = derive()
  const result = await toResult({ type: 'seal', name: '' }, deriving)
  if (result.state !== 'ok') return result
  const { kid, key: derived } = await deriving
  return { ...result, fingerprint: `${kid}.${toHex(derived.mac(FINGERPRINT_LABEL)).slice(0, 8)}` }
}

/**
 * Reads the variables that are stored in AWS. The results have only hashes of their names, because
 * a variable may be another team's login.
 */
export function trySecrets({ config, platform, signal, permit }: KeyOptions): Promise<Result>[] {
  const read = async (name: string) => {
    permit()
    return readVariable(platform, name, signal)
  }
  return [...new Set(listAdmissionVariables(config))]
    .filter((name) => isStored(config, name))
    .map((name) => toResult({ type: 'secret', name: hashPath(name, platform.hash) }, read(name)))
}

/**
 * Turns the outcome of `work` into a result. An error's message is included only for a policy's
 * key, because a denial would reveal that message too.
 */
function toResult(about: Omit<Result, 'state'>, work: Promise<unknown>): Promise<Result> {
  return work.then(
    () => ({ ...about, state: 'ok' }),
    (thrown: unknown) => {
      const error = toAdmissionError(thrown, `trying a ${about.type}`)
      const { code, message } = toPublicError(error)
      const cause = findCause(error)
      return { ...about, state: 'error', code, cause, ...(about.type === 'key' && { message }) }
    },
  )
}

/** The sealing key has one code for all its errors, so the error that it wraps says why it failed. */
function findCause(error: AdmissionError): SecretFailure | undefined {
  const inner = error.code === 'SEAL_KEY_UNAVAILABLE' ? error.cause : undefined
  if (error instanceof SecretError) return error.failure
  if (inner instanceof SecretError) return inner.failure
  return inner instanceof AdmissionError && inner.transient ? 'outage' : undefined
}
