import { constants, createHash, type KeyObject, sign } from 'node:crypto'
import { signDigest } from '#cli/crypto/digest.ts'
import type { KeySigner } from '#cli/signing/keys.ts'
import { AdmissionError, type ErrorCode } from '#shared/errors.ts'
import type { CloudAlgorithm, CloudDigest, CloudKey, CloudKeyPort } from '#shared/ports.ts'
import { derOf, type KeyKind, keyPair } from '#test/shared/signature/setup.ts'

export const GOOGLE_KEY = 'gcpkms://projects/shop/locations/global/keyRings/ci/cryptoKeys/release'

/** Tests may change the last three members. */
export interface MemoryVersion extends KeySigner {
  version: string
  privateKey: KeyObject
  algorithm: CloudAlgorithm
  isEnabled: boolean
  expiresAt?: number
  failure?: ErrorCode | undefined
}

/** One key with its versions behind the port of the clouds' key services, whatever the reference. */
export class MemoryKeys implements CloudKeyPort {
  /** Newest first. */
  readonly versions: MemoryVersion[] = []
  readonly calls: string[] = []
  failure: ErrorCode | undefined
  now = 0

  rotate(kind: KeyKind = 'P-256', algorithm: CloudAlgorithm = { scheme: 'ECDSA', hash: 'sha256' }) {
    const version = String(this.versions.length + 1)
    const { privateKey, publicKey } = keyPair(kind, `version ${version}`)
    const pss = {
      padding: constants.RSA_PKCS1_PSS_PADDING,
      saltLength: constants.RSA_PSS_SALTLEN_DIGEST,
    }
    const key = { key: privateKey, ...(algorithm.scheme === 'RSASSA_PSS' && pss) }
    const added: MemoryVersion = {
      version,
      privateKey,
      publicKey,
      algorithm,
      isEnabled: true,
      hint: createHash('sha256').update(derOf(publicKey)).digest('base64'),
      hash: algorithm.hash,
      sign: async (message) => sign(algorithm.hash, message, key),
    }
    this.versions.unshift(added)
    return added
  }

  async getPublicKey(key: CloudKey) {
    const { version, publicKey, algorithm, expiresAt } = this.#find('get', key)
    return {
      version,
      spki: derOf(publicKey),
      algorithms: [algorithm],
      ...(expiresAt && { expiresAt }),
    }
  }

  async listVersions(_: CloudKey, limit: number) {
    const versions = this.#listUsable('list').map(({ version }) => version)
    return versions.slice(0, limit + 1)
  }

  async sign(key: CloudKey, { algorithm, digest }: CloudDigest) {
    const { privateKey } = this.#find('sign', key)
    return new Uint8Array(signDigest(privateKey, algorithm.scheme, Buffer.from(digest)))
  }

  #find(call: string, { version }: CloudKey): MemoryVersion {
    const usable = this.#listUsable(`${call} ${version ?? 'latest'}`)
    const found = usable.find((each) => version === undefined || each.version === version)
    if (found === undefined) throw new AdmissionError('KMS_REFUSED', 'the version is disabled')
    if (found.failure) throw new AdmissionError(found.failure, `version ${found.version} failed`)
    return found
  }

  #listUsable(call: string): MemoryVersion[] {
    this.calls.push(call)
    if (this.failure) throw new AdmissionError(this.failure, 'the service failed')
    return this.versions.filter((each) => each.isEnabled && this.now < (each.expiresAt ?? Infinity))
  }
}
