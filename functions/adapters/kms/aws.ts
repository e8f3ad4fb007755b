import type { KMSClient, SigningAlgorithmSpec } from '@aws-sdk/client-kms'
import type { Bytes } from '#shared/bytes.ts'
import { AdmissionError } from '#shared/errors.ts'
import { KMS_CALL_TIMEOUT_MS, KMS_SETUP_MS } from '#shared/limits/kms.ts'
import type { KmsKey, KmsPort, KmsPublicKey, KmsVerification } from '#shared/ports.ts'
import { withTimeout } from '#shared/timeout.ts'
import { describeKmsError } from './aws-error.ts'
import { callKms, timedOut } from './call.ts'

/** Long-lived or session credentials of AWS. */
export interface AwsCredentials {
  accessKeyId: string
  secretAccessKey: string
  sessionToken?: string
}

export interface AwsKmsOptions {
  /** Explicit credentials, for Workers; without them the SDK's default provider chain, for Lambda and Node. */
  credentials?: AwsCredentials | (() => Promise<AwsCredentials>)
  /** The endpoint of keys that name none, by region, such as a VPC endpoint; undefined means AWS's public one. */
  endpointFor?: (region: string) => string | undefined
  /** The timeout of one call. Defaults to `KMS_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
  /** Defaults to `KMS_SETUP_MS`; tests shorten it. */
  setupMs?: number
}

type Sdk = typeof import('@aws-sdk/client-kms')

/** Loads the SDK. */
export function loadSdk(): Promise<Sdk> {
  return import('@aws-sdk/client-kms')
}

/** Sets the timeout of a command, and gives the options to send it with. */
type Timed = (command: {
  middlewareStack: {
    add(
      middleware: <A, R>(next: (args: A) => Promise<R>) => (args: A) => Promise<R>,
      options: { step: 'deserialize'; priority: 'high' },
    ): void
  }
}) => { abortSignal: AbortSignal }

/** One KMS API operation. */
interface Call<T> {
  operation: string
  key: KmsKey
  signal: AbortSignal
  send: (client: KMSClient, sdk: Sdk, timed: Timed) => Promise<T>
}

/**
 * A KmsPort over AWS KMS. The SDK is loaded on first use, since it is larger than all other code
 * together. Each call goes to its key's region and endpoint. Throttling, server errors and failed
 * connections are retried once; timeouts are not. `describeKmsError` classifies errors.
 */
export function createAwsKms(options: AwsKmsOptions = {}): KmsPort {
  return new AwsKms(options)
}

/**
 * Credentials from the SDK's default provider chain: a profile, SSO or an instance role. Throws
 * `CONFIG_INVALID` if there are none. Only the CLI needs this; functions use the environment.
 */
export async function defaultAwsCredentials(): Promise<AwsCredentials> {
  const { KMSClient } = await loadSdk()
  try {
    // The provider chain is not a direct dependency, so borrow it from a client.
    const found = await new KMSClient({ region: 'us-east-1' }).config.credentials()
    const { accessKeyId, secretAccessKey, sessionToken } = found
    return { accessKeyId, secretAccessKey, ...(sessionToken !== undefined && { sessionToken }) }
  } catch (cause) {
    throw new AdmissionError('CONFIG_INVALID', 'no AWS credentials on this machine', { cause })
  }
}

class AwsKms implements KmsPort {
  readonly #options: AwsKmsOptions
  /** By region and endpoint. */
  readonly #clients = new Map<string, KMSClient>()

  constructor(options: AwsKmsOptions) {
    this.#options = options
  }

  getPublicKey(key: KmsKey, signal: AbortSignal): Promise<KmsPublicKey> {
    return this.#run({
      operation: 'GetPublicKey',
      key,
      signal,
      async send(client, sdk, timed) {
        const command = new sdk.GetPublicKeyCommand({ KeyId: key.keyId })
        const answer = await client.send(command, timed(command))
        return {
          spki: present(answer.PublicKey, 'PublicKey').slice(),
          // The older name is the only one that some implementations of KMS send.
          keySpec: answer.KeySpec ?? answer.CustomerMasterKeySpec ?? '',
          keyUsage: answer.KeyUsage ?? '',
          signingAlgorithms: answer.SigningAlgorithms ?? [],
          ...(answer.KeyId === undefined ? {} : { keyArn: answer.KeyId }),
        }
      },
    })
  }

  verify(key: KmsKey, call: KmsVerification, signal: AbortSignal): Promise<boolean> {
    const input =
      'digest' in call
        ? ({ MessageType: 'DIGEST', Message: call.digest } as const)
        : ({ MessageType: 'RAW', Message: call.message } as const)
    return this.#run({
      operation: 'Verify',
      key,
      signal,
      async send(client, sdk, timed) {
        const command = new sdk.VerifyCommand({
          KeyId: key.keyId,
          ...input,
          Signature: call.signature,
          // The SDK's type is a closed union; KMS itself refuses a name it does not know.
          SigningAlgorithm: call.algorithm as SigningAlgorithmSpec,
        })
        try {
          return (await client.send(command, timed(command))).SignatureValid === true
        } catch (thrown) {
          if (thrown instanceof sdk.KMSInvalidSignatureException) return false
          throw thrown
        }
      },
    })
  }

  generateMac(key: KmsKey, message: Bytes, signal: AbortSignal): Promise<Bytes> {
    return this.#run({
      operation: 'GenerateMac',
      key,
      signal,
      async send(client, sdk, timed) {
        const command = new sdk.GenerateMacCommand({
          KeyId: key.keyId,
          Message: message,
          MacAlgorithm: 'HMAC_SHA_256',
        })
        return present((await client.send(command, timed(command))).Mac, 'Mac').slice()
      },
    })
  }

  /**
   * KMS's time starts when the signed request leaves. Otherwise it would be blamed for a slow cold
   * start, in which the SDK is loaded, sets itself up and looks for credentials.
   */
  async #run<T>({ operation, key, signal, send }: Call<T>): Promise<T> {
    const sdk = await loadSdk()
    const { callTimeoutMs = KMS_CALL_TIMEOUT_MS, setupMs = KMS_SETUP_MS } = this.#options
    const doing = `KMS ${operation} of ${key.keyId} in ${key.region}`
    let isSent = false
    const timedWithin =
      (attempt: AbortSignal): Timed =>
      (command) => {
        const late = new AbortController()
        command.middlewareStack.add(
          (next) => (args) => {
            isSent = true
            const exchange = withTimeout(attempt, callTimeoutMs, doing, () => next(args), timedOut)
            // Closes the connection of an answer that did not come.
            exchange.catch(() => late.abort())
            return exchange
          },
          { step: 'deserialize', priority: 'high' },
        )
        return { abortSignal: late.signal }
      }
    return callKms({
      doing,
      signal,
      timeoutMs: setupMs + callTimeoutMs,
      describe: (thrown) => describeKmsError(thrown, isSent),
      send: async (attempt) => send(this.#clientFor(sdk, key), sdk, timedWithin(attempt)),
    })
  }

  #clientFor(sdk: Sdk, { region, endpoint }: KmsKey): KMSClient {
    const url = endpoint ?? this.#options.endpointFor?.(region)
    const id = `${region} ${url ?? ''}`
    const client = this.#clients.get(id) ?? createClient(sdk, this.#options, region, url)
    this.#clients.set(id, client)
    return client
  }
}

function createClient(
  sdk: Sdk,
  { credentials }: AwsKmsOptions,
  region: string,
  endpoint: string | undefined,
): KMSClient {
  return new sdk.KMSClient({
    region,
    // One try each: the SDK's own backoff after throttling is longer than a webhook can wait.
    maxAttempts: 1,
    ...(endpoint === undefined ? {} : { endpoint }),
    ...(credentials === undefined ? {} : { credentials }),
  })
}

/** A member KMS always sends. Its absence means something else answered. */
function present<T>(value: T | undefined, name: string): T {
  if (value === undefined) throw new Error(`the answer has no ${name}`)
  return value
}
