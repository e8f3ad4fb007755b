import type { Bytes } from './bytes.ts'

// What the engine needs from outside, as types only. Every runtime passes its own: the engine reads no environment, opens no file and knows no
// clock. Whatever takes time takes an AbortSignal and honours it.

/**
 * One HTTP exchange. Its types are the part of the web's `fetch` that the engine uses, so that
 * `fetch` is such a port as it is, and Node can have one without web objects.
 */
export type FetchPort = ((url: string, init: FetchInit) => Promise<FetchResponse>) & {
  /**
   * Set if this fetch holds back requests to a host that has asked for a pause. Revocation checks
   * use this one instead, because under `softfail` a request that fails admits the image.
   */
  direct?: FetchPort
  /** The retry policy of such a fetch: false while a retry of this URL would be held back too. */
  mayRetry?: (url: string) => boolean
}

/** The engine sets `redirect` and its own signal on every call. */
export interface FetchInit {
  /** GET when absent. */
  method?: string
  headers?: Readonly<Record<string, string>>
  body?: string | Bytes
  redirect?: 'manual'
  signal?: AbortSignal
  /** PEM certificates to trust for this call, besides the usual CAs. Workers cannot. */
  extraCa?: string
  /**
   * On Node, is called before a connection to a name's private address is opened or used again. The
   * call fails with the AdmissionError that it throws. A proxy resolves names itself.
   */
  checkPrivate?: () => Promise<void>
  /** On Node, does not use a connection that an earlier call has left open. */
  needsNewConnection?: boolean
  /** The repository for whose sake `/v2/` is asked, so that a recording of it can answer. */
  about?: string
}

/** A response whose body has yet to be read or discarded: see `http/body.ts`. */
export interface FetchResponse {
  readonly status: number
  readonly headers: FetchHeaders
  /** Unpacked, if it was sent compressed. */
  readonly body: { getReader(): ChunkReader; cancel(): Promise<void> } | null
}

export interface FetchHeaders {
  /** By a name in lower case. The values of a repeated header are joined by `, `. */
  get(name: string): string | null
}

/** Little more than what is read is held in memory. */
export interface ChunkReader {
  /** Rejects if the body was cut off. */
  read(): Promise<{ done: false; value: Uint8Array } | { done: true; value?: unknown }>
  /** Gives up the rest. A read that is waiting ends as `done`. */
  cancel(): Promise<void>
}

/** Makes a fetch that trusts only the CAs of a PEM bundle. Workers do not support this. */
export type TrustingFetch = (ca: string) => Promise<FetchPort>

/**
 * SHA-256 and HMAC-SHA-256 (RFC 2104) of short messages, at once: every review hashes a token and a
 * seal, and WebCrypto hands each call to another thread, which takes longer than hashing a kilobyte
 * does. Manifests and blobs use `sha256` of `bytes.ts`.
 */
export interface HashPort {
  /** True if it is as fast as WebCrypto for each byte, and so worth using for those too. */
  isNative?: true
  sha256(message: Uint8Array): Bytes
  hmacSha256(key: Uint8Array, message: Uint8Array): Bytes
}

/**
 * Counts what one review reads from outside in the memory of its instance, until the review ends.
 * Both methods throw `TOO_MANY_REVIEWS` if other reviews leave no room.
 */
export interface MemoryPort {
  /** Counts bytes that have arrived already. */
  add(bytes: number): void
  /** Waits until there is room for this many bytes. With `download`, they have yet to arrive. */
  reserve(bytes: number, download?: Download): Promise<Reservation>
}

export interface Download {
  host: string
  /** What reviews share under one key counts once. */
  key?: string | undefined
}

export interface Reservation {
  /** Reports bytes of its download that have arrived. It may throw as `add` does. */
  arrive(bytes: number): void
  /** Says that its download is over, and gives back all but this many bytes. */
  shrink(bytes: number): void
}

/** One log line. It never holds a token, credential, signature or object body. */
export type LogPort = (record: Readonly<Record<string, unknown>>) => void

/** Registry credentials. `token` is a Bearer token; `identity` is an OAuth2 refresh token. */
export type RegistryCredential = (
  | { kind: 'basic'; username: string; password: string }
  | { kind: 'token'; token: string }
  | { kind: 'identity'; token: string }
) & {
  /**
   * Set for a login that the operator did not choose, such as a Pod's pull secret. Equal
   * credentials of different owners share no registry token.
   */
  owner?: string
}

/**
 * The credential for exactly this registry host (`host[:port]`, lower case) and repository, or
 * undefined for anonymous access. Must compare hosts exactly, never by substring.
 */
export interface CredentialsPort {
  (host: string, repository: string, signal: AbortSignal): Promise<RegistryCredential | undefined>
  /** The same look-up after a refusal. It is present if credentials can be rotated at run time. */
  reread?: CredentialsPort
}

/** A signature of AWS Signer, and the region that is asked about it. */
export interface AwsSignerQuery {
  region: string
  profileVersionArn: string
  jobArn: string
  /** The authentic signing time, epoch milliseconds. */
  signedAt: number
  certificateHashes: readonly string[]
}

/** The ARNs and certificate hashes of a signature that are revoked. Throws AdmissionError only. */
export type AwsSignerPort = (
  query: AwsSignerQuery,
  signal: AbortSignal,
) => Promise<readonly string[]>

/** A KMS key: an `awskms://` reference, with the region filled in from the config. */
export interface KmsKey {
  /** Key id, key ARN, alias name (`alias/…`) or alias ARN. */
  keyId: string
  region: string
  /** `https://host[:port]`, only ever from the operator's allow list. */
  endpoint?: string
}

/** The response of `GetPublicKey`. */
export interface KmsPublicKey {
  /** SubjectPublicKeyInfo, DER. */
  spki: Bytes
  /** `RSA_2048`, `ECC_NIST_P256`, `ECC_NIST_EDWARDS25519`, … */
  keySpec: string
  /** `SIGN_VERIFY` for a key that can verify. */
  keyUsage: string
  signingAlgorithms: readonly string[]
  /** The key ARN that answered, when KMS gave one. */
  keyArn?: string
}

/** A signature for KMS to verify: of a digest, or of a message if the algorithm needs that. */
export type KmsVerification = {
  signature: Bytes
  /** `ECDSA_SHA_256`, `RSASSA_PSS_SHA_512`, `ED25519_SHA_512`, … */
  algorithm: string
} & ({ digest: Bytes } | { message: Bytes })

/**
 * A key management service. Every method throws AdmissionError only: `KMS_REFUSED` (final: not
 * found, disabled, pending deletion, access denied, wrong usage) or `KMS_UNAVAILABLE` (transient:
 * throttled, 5xx, timeout).
 */
export interface KmsPort {
  getPublicKey(key: KmsKey, signal: AbortSignal): Promise<KmsPublicKey>
  /** True if the signature is valid, false on `KMSInvalidSignatureException`. */
  verify(key: KmsKey, call: KmsVerification, signal: AbortSignal): Promise<boolean>
  /** HMAC-SHA-256 (`HMAC_SHA_256`) of the message under an HMAC key. */
  generateMac(key: KmsKey, message: Bytes, signal: AbortSignal): Promise<Bytes>
}

/** A Vault transit key. The name comes from `hashivault://`, the rest from the config. */
export interface VaultKey {
  name: string
  /** `https://host[:port]`. */
  address: string
  /** Path of the transit engine, without slashes around it. */
  mount: string
  namespace?: string
}

/** The latest version of a transit key. */
export interface VaultPublicKey {
  /** `ecdsa-p256`, `ed25519`, `rsa-2048`, … */
  type: string
  version: number
  /** PEM, or for Ed25519 the base64 of its 32 bytes. Empty if Vault returns none. */
  publicKey: string
  /** The earlier versions that `min_decryption_version` allows, newest first. */
  older?: readonly { version: number; publicKey: string }[]
}

/** A signature for Vault to verify: of a digest, or of the message if the key hashes itself. */
export interface VaultVerification {
  input: Bytes
  /** What made the digest; undefined: the input is the message. */
  hash?: 'sha2-256' | 'sha2-384' | 'sha2-512'
  signature: Bytes
  /** The key version to verify with. */
  version: number
}

/** The transit engine of Vault or OpenBao. Throws as KmsPort does. */
export interface VaultPort {
  getPublicKey(key: VaultKey, signal: AbortSignal): Promise<VaultPublicKey>
  verify(key: VaultKey, call: VaultVerification, signal: AbortSignal): Promise<boolean>
}

/** An `azurekms://` key. */
export interface AzureKey {
  service: 'azure'
  /** `https://shop.vault.azure.net`: always a host of Azure Key Vault. */
  origin: string
  name: string
  version?: string
}

/** A `gcpkms://` key. */
export interface GoogleKey {
  service: 'google'
  /** `projects/P/locations/L/keyRings/R/cryptoKeys/K`. */
  name: string
  /** A decimal number. */
  version?: string
}

export type CloudKey = AzureKey | GoogleKey

/** The salt of PSS is as long as the hash. */
export interface CloudAlgorithm {
  scheme: 'ECDSA' | 'RSASSA_PKCS1_V1_5' | 'RSASSA_PSS'
  hash: 'sha256' | 'sha384' | 'sha512'
}

/** A version of a key that is enabled and valid now. */
export interface CloudPublicKey {
  version: string
  /** SubjectPublicKeyInfo, DER. */
  spki: Bytes
  /** What the version verifies with. The first is the one that cosign, and `sign`, signs with. */
  algorithms: readonly CloudAlgorithm[]
  /** Epoch milliseconds. From then on the version verifies nothing, even if it is cached. */
  expiresAt?: number
}

export interface CloudDigest {
  algorithm: CloudAlgorithm
  digest: Bytes
}

/**
 * Azure Key Vault or Google Cloud KMS. Signatures are in cosign's format, which for ECDSA is DER.
 * Throws as KmsPort does, `KEY_INVALID` for a key of an unsupported kind, and `CONFIG_INVALID` if
 * there is no login.
 */
export interface CloudKeyPort<Key extends CloudKey = CloudKey> {
  /**
   * The named version, or else the one that cosign would take. Throws `KMS_REFUSED` if it is
   * disabled, expired or not yet valid.
   */
  getPublicKey(key: Key, signal: AbortSignal): Promise<CloudPublicKey>
  /**
   * The versions that are enabled and valid now, newest first. It may stop once it has found more
   * than `limit`, but throws rather than return any other incomplete list.
   */
  listVersions(key: Key, limit: number, signal: AbortSignal): Promise<string[]>
  sign(key: Key & { version: string }, call: CloudDigest, signal: AbortSignal): Promise<Bytes>
  /** Absent, or resolves to undefined, if the service has no call that verifies. */
  verify?(
    key: Key & { version: string },
    call: CloudDigest & { signature: Bytes },
    signal: AbortSignal,
  ): Promise<boolean | undefined>
}
