import { AdmissionError } from '../../errors.ts'
import { MAX_KEY_VERSIONS } from '../../limits/kms.ts'
import type { CloudKey, CloudKeyPort, KmsKey, KmsPort, VaultKey, VaultPort } from '../../ports.ts'
import type { VerifyingKey } from './key.ts'
import { KmsCache } from './kms-cache.ts'
import {
  checkKmsSettings,
  type KmsSettings,
  nameCloudKey,
  resolveKeyReference,
} from './kms-reference.ts'
import type {
  ChosenKey,
  ConfirmCall,
  FetchedKey,
  ServiceCall,
  ServiceKey,
  Signed,
  VersionList,
} from './kms-service.ts'

export {
  KMS_KEY_TTL_MS,
  KMS_REFUSAL_TTL_MS,
  KMS_STALE_MS,
  KMS_STALE_RETRY_MS,
} from './kms-cache.ts'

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
  /** Like `publicKey`, with the key's version and the call that confirms a signature. */
  chooseKey(reference: string, signal: AbortSignal): Promise<ChosenKey>
  /** Like `chooseKey`, but takes whichever enabled version made the signature. */
  chooseVersion(reference: string, signed: Signed, signal: AbortSignal): Promise<ChosenKey>
  /** Fetches what `chooseVersion` needs first. Throws as that does if there is no list of versions. */
  loadVersions(reference: string, signal: AbortSignal): Promise<void>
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
  /** Reviews that need the same key at the same time share its fetch: see `shareFetches`. */
  sharesQuestions?: boolean | undefined
}

/**
 * Fetches and caches public keys. The code for each service is loaded on first use. Throws
 * `CONFIG_INVALID` for invalid settings.
 */
export function createKmsKeys(options: KmsKeysOptions): KmsKeys {
  checkKmsSettings(options)
  return new CachedKmsKeys(options)
}

/** A key, and the call that lists its versions if it has any. */
type Located = ServiceKey & { list?: ServiceCall<VersionList>['fetch'] }

class CachedKmsKeys implements KmsKeys {
  readonly #options: KmsKeysOptions
  readonly #keys: KmsCache<FetchedKey>
  readonly #lists: KmsCache<VersionList>
  #confirmations = 0

  constructor(options: KmsKeysOptions) {
    this.#options = options
    this.#keys = new KmsCache(options.now, options.sharesQuestions)
    this.#lists = new KmsCache(options.now, options.sharesQuestions)
  }

  get calls(): number {
    return this.#keys.calls + this.#lists.calls + this.#confirmations
  }

  async publicKey(reference: string, signal: AbortSignal): Promise<VerifyingKey> {
    return (await this.chooseKey(reference, signal)).key
  }

  async confirm(reference: string, call: ConfirmCall, signal: AbortSignal): Promise<boolean> {
    if (this.#options.verifyRemotely !== true) return true
    return (await this.chooseKey(reference, signal)).confirm(call)
  }

  async chooseKey(reference: string, signal: AbortSignal): Promise<ChosenKey> {
    const at = this.#locate(reference)
    const { value: fetched, outage } = await this.#keys.get(at, signal)
    const chosen = { ...this.#choose(fetched, 0, signal), outage: at.list && outage?.error }
    const noteRefusal = (thrown: unknown) => Promise.reject(this.#keys.noteRefusal(at, thrown))
    return { ...chosen, confirm: (call) => chosen.confirm(call).catch(noteRefusal) }
  }

  async chooseVersion(reference: string, signed: Signed, signal: AbortSignal): Promise<ChosenKey> {
    const { id, name, list } = this.#locate(reference)
    if (list === undefined) return this.chooseKey(reference, signal)
    const { findVersion } = await import('./kms-versions.ts')
    const found = await findVersion(this.#lists, { id, name, fetch: list }, signed, signal)
    const { fetched, rank, count, untried } = found
    const explain = async () => `signature matches no enabled version of this key (${count} tried)`
    return { ...this.#choose(fetched, rank, signal), untried, explain }
  }

  async loadVersions(reference: string, signal: AbortSignal): Promise<void> {
    const { id, name, list } = this.#locate(reference)
    if (list === undefined) return void (await this.chooseKey(reference, signal))
    const { fetchOnce } = await import('./kms-versions.ts')
    const [newest] = (await this.#lists.get({ id, name, fetch: list }, signal)).value.versions
    if (newest !== undefined) await fetchOnce(newest, name, signal)
  }

  #choose(fetched: FetchedKey, rank: number, signal: AbortSignal): ChosenKey {
    const { key, version: name, explain } = fetched
    return {
      key,
      version: name === undefined ? undefined : { name, rank },
      ...(explain && { explain }),
      confirm: async (call) => {
        if (this.#options.verifyRemotely !== true) return true
        this.#confirmations++
        return fetched.verify(call, signal)
      },
    }
  }

  #locate(reference: string): Located {
    const target = resolveKeyReference(reference, this.#options)
    if ('service' in target) return this.#cloudKey(target)
    return 'keyId' in target ? this.#awsKey(target) : this.#vaultKey(target)
  }

  #awsKey(target: KmsKey): Located {
    const { keyId, region, endpoint = '' } = target
    return {
      id: JSON.stringify(['awskms', region, endpoint, keyId]),
      name: `KMS key ${keyId}`,
      fetch: async (signal) => {
        const { fetchAwsKey } = await import('./kms-aws.ts')
        return fetchAwsKey(target, this.#options.port, signal)
      },
    }
  }

  #vaultKey(target: VaultKey): Located {
    const { name, address, mount, namespace = '' } = target
    const { vaultPort: port } = this.#options
    if (port === undefined) throw new AdmissionError('CONFIG_INVALID', 'no Vault client')
    const load = () => import('./kms-vault.ts')
    return {
      id: JSON.stringify(['vault', address, namespace, mount, name]),
      name: `Vault key ${name}`,
      fetch: async (signal) => (await load()).fetchVaultKey(target, port, signal),
      list: async (signal) => (await load()).listVaultVersions(target, port, signal),
    }
  }

  #cloudKey(target: CloudKey): Located {
    const name = nameCloudKey(target)
    const { cloudPort: port } = this.#options
    if (port === undefined) throw new AdmissionError('CONFIG_INVALID', `${name}: no client`)
    const list: Located['list'] = async (signal) => {
      const names = await port.listVersions(target, MAX_KEY_VERSIONS, signal)
      // Each version is cached by itself, so that one that fails does not hold up the others.
      const keys = names.map((version) => this.#cloudKey({ ...target, version }))
      return {
        versions: keys.map((at) => async (until) => (await this.#keys.get(at, until)).value),
      }
    }
    return {
      id: name,
      name,
      fetch: async (signal) => (await import('./kms-cloud.ts')).fetchCloudKey(target, port, signal),
      ...(target.version === undefined && { list }),
    }
  }
}
