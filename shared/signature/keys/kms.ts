import { Cache } from '../../cache.ts'
import { AdmissionError, toAdmissionError } from '../../errors.ts'
import type { CloudKey, CloudKeyPort, KmsKey, KmsPort, VaultKey, VaultPort } from '../../ports.ts'
import type { VerifyingKey } from './key.ts'
import {
  checkKmsSettings,
  type KmsSettings,
  nameCloudKey,
  resolveKeyReference,
} from './kms-reference.ts'
import type { ConfirmCall, FetchedKey, ServiceKey } from './kms-service.ts'

/** A KMS public key, milliseconds: key material never changes in place; an alias or a disabled key may. */
export const KMS_KEY_TTL_MS = 300_000

/** A KMS refusal, milliseconds: short, so that a grant takes effect soon. */
export const KMS_REFUSAL_TTL_MS = 30_000

/**
 * How long an expired KMS public key is still used while KMS throttles or is down, milliseconds.
 */
export const KMS_STALE_MS = 600_000

/** KMS is left alone this long after it failed while a stale key serves, milliseconds: an outage must not slow every request. */
export const KMS_STALE_RETRY_MS = 5000

/** Public keys that live in a key service. */
export interface KmsKeys {
  /**
   * The public key of a reference, from memory or from KMS. Throws `KMS_REFERENCE_INVALID`,
   * `KMS_REFUSED`, `KMS_UNAVAILABLE`, `DEADLINE_EXCEEDED`, or `KEY_INVALID` for a key that is not
   * for verifying.
   */
  publicKey(reference: string, signal: AbortSignal): Promise<VerifyingKey>
  /**
   * Has the key service confirm a signature that verified locally; always true unless
   * `verifyRemotely` is set. A disabled key throws `KMS_REFUSED` and is evicted, so disabling
   * revokes it once cached verdicts expire (`FACT_TTL_MS`).
   */
  confirm(reference: string, call: ConfirmCall, signal: AbortSignal): Promise<boolean>
  /** KMS requests made so far. */
  readonly calls: number
}

export interface KmsKeysOptions extends KmsSettings {
  port: KmsPort
  /** Needed where `vault` is set. */
  vaultPort?: VaultPort
  /** Needed for keys in Azure and Google Cloud. */
  cloudPort?: CloudKeyPort
  /** Epoch milliseconds. */
  now: () => number
  /**
   * Confirm every valid signature with the service, so that disabling a key revokes it and the
   * audit trail records each use.
   */
  verifyRemotely?: boolean
}

type Entry =
  | { kind: 'key'; fetched: FetchedKey; freshUntil: number; staleUntil: number }
  | { kind: 'refused'; error: AdmissionError }

/**
 * Fetches and caches public keys: a key for five minutes, a refusal for half a minute. A stale key
 * is used only while its service is throttling or unreachable, never after a refusal. Throws
 * `CONFIG_INVALID` for invalid settings.
 */
export function createKmsKeys(options: KmsKeysOptions): KmsKeys {
  checkKmsSettings(options)
  return new CachedKmsKeys(options)
}

class CachedKmsKeys implements KmsKeys {
  readonly #options: KmsKeysOptions
  readonly #cache = new Cache<Entry>()
  /** In-flight fetches by request signal: shared within a request, never across requests. */
  readonly #inFlight = new WeakMap<AbortSignal, Map<string, Promise<FetchedKey>>>()
  #calls = 0

  constructor(options: KmsKeysOptions) {
    this.#options = options
  }

  get calls(): number {
    return this.#calls
  }

  async publicKey(reference: string, signal: AbortSignal): Promise<VerifyingKey> {
    return (await this.#cachedKey(this.#locate(reference), signal)).key
  }

  async confirm(reference: string, call: ConfirmCall, signal: AbortSignal): Promise<boolean> {
    if (this.#options.verifyRemotely !== true) return true
    const at = this.#locate(reference)
    const fetched = await this.#cachedKey(at, signal)
    this.#calls++
    try {
      return await fetched.verify(call, signal)
    } catch (thrown) {
      throw this.#noteRefusal(at, thrown)
    }
  }

  #locate(reference: string): ServiceKey {
    const target = resolveKeyReference(reference, this.#options)
    if ('service' in target) return this.#cloudKey(target)
    return 'keyId' in target ? this.#awsKey(target) : this.#vaultKey(target)
  }

  #awsKey(target: KmsKey): ServiceKey {
    const { keyId, region, endpoint = '' } = target
    return {
      id: JSON.stringify(['awskms', region, endpoint, keyId]),
      name: `KMS key ${keyId}`,
      fetch: async (signal) => {
        // Loaded on first use, so a function pays only for the services that its policies name.
        const { fetchAwsKey } = await import('./kms-aws.ts')
        return fetchAwsKey(target, this.#options.port, signal)
      },
    }
  }

  #vaultKey(target: VaultKey): ServiceKey {
    const { name, address, mount, namespace = '' } = target
    return {
      id: JSON.stringify(['vault', address, namespace, mount, name]),
      name: `Vault key ${name}`,
      fetch: async (signal) => {
        const { vaultPort } = this.#options
        if (vaultPort === undefined) throw new AdmissionError('CONFIG_INVALID', 'no Vault client')
        const { fetchVaultKey } = await import('./kms-vault.ts')
        return fetchVaultKey(target, vaultPort, signal)
      },
    }
  }

  #cloudKey(target: CloudKey): ServiceKey {
    const name = nameCloudKey(target)
    return {
      id: name,
      name,
      fetch: async (signal) => {
        const { cloudPort } = this.#options
        if (cloudPort === undefined)
          throw new AdmissionError('CONFIG_INVALID', `${name}: no client`)
        const { fetchCloudKey } = await import('./kms-cloud.ts')
        return fetchCloudKey(target, cloudPort, signal)
      },
    }
  }

  async #cachedKey(at: ServiceKey, signal: AbortSignal): Promise<FetchedKey> {
    const now = this.#options.now()
    const known = this.#cache.get(at.id, now)
    if (known?.kind === 'refused') throw known.error
    if (known !== undefined && now < known.freshUntil) return known.fetched
    return this.#once(at.id, signal, () => this.#refresh(at, known, signal))
  }

  #once(id: string, signal: AbortSignal, call: () => Promise<FetchedKey>): Promise<FetchedKey> {
    const inFlight = this.#inFlight.get(signal) ?? new Map<string, Promise<FetchedKey>>()
    this.#inFlight.set(signal, inFlight)
    const shared = inFlight.get(id) ?? call().finally(() => inFlight.delete(id))
    inFlight.set(id, shared)
    return shared
  }

  async #refresh(
    at: ServiceKey,
    stale: Extract<Entry, { kind: 'key' }> | undefined,
    signal: AbortSignal,
  ): Promise<FetchedKey> {
    const { now } = this.#options
    try {
      this.#calls++
      const fetched = await at.fetch(signal)
      const freshUntil = now() + KMS_KEY_TTL_MS
      const staleUntil = Math.min(freshUntil + KMS_STALE_MS, fetched.expiresAt ?? Infinity)
      this.#cache.set(at.id, { kind: 'key', fetched, freshUntil, staleUntil }, staleUntil)
      return fetched
    } catch (thrown) {
      const error = this.#noteRefusal(at, thrown)
      if (error.code !== 'KMS_UNAVAILABLE' || stale === undefined || now() >= stale.staleUntil) {
        throw error
      }
      const freshUntil = Math.min(now() + KMS_STALE_RETRY_MS, stale.staleUntil)
      this.#cache.set(at.id, { ...stale, freshUntil }, stale.staleUntil)
      return stale.fetched
    }
  }

  /**
   * Converts to an AdmissionError. A refusal replaces the cached key, so that the key is not served
   * stale in a later outage.
   */
  #noteRefusal(at: ServiceKey, thrown: unknown): AdmissionError {
    const error = toAdmissionError(thrown, at.name)
    if (error.code === 'KMS_REFUSED' || error.code === 'KEY_INVALID') {
      this.#cache.set(at.id, { kind: 'refused', error }, this.#options.now() + KMS_REFUSAL_TTL_MS)
    }
    return error
  }
}
