import {
  GenerateMacCommand,
  GetPublicKeyCommand,
  KMSClient,
  KMSInvalidSignatureException,
  type SigningAlgorithmSpec,
  VerifyCommand,
} from '@aws-sdk/client-kms'
import type { Bytes } from '#shared/bytes.ts'
import { KMS_CALL_TIMEOUT_MS, MAX_KMS_RESPONSE_BYTES } from '#shared/limits/kms.ts'
import type { KmsKey, KmsPort, KmsPublicKey, KmsVerification } from '#shared/ports.ts'
import { withTimeout } from '#shared/timeout.ts'
import { type AwsPlatform, type AwsService, getAwsClient } from '../aws/client.ts'
import { describeKmsError } from './aws-error.ts'
import { callKms, timedOut } from './call.ts'

/**
 * Extra time for the AWS SDK to initialize and find credentials on a cold start, milliseconds. With
 * the call's timeout, it still leaves a five-second webhook time to use a stale key.
 */
const KMS_SETUP_MS = 2500

export interface AwsKmsOptions extends AwsPlatform {
  /** The timeout of one call. Defaults to `KMS_CALL_TIMEOUT_MS`; tests shorten it. */
  callTimeoutMs?: number
  /** Defaults to `KMS_SETUP_MS`; tests shorten it. */
  setupMs?: number
}

/** AWS KMS, for `getAwsClient`. */
export const KMS: AwsService<KMSClient> = {
  id: 'KMS',
  maxResponseBytes: MAX_KMS_RESPONSE_BYTES,
  // `callKms` retries: the SDK's own backoff after throttling is longer than a webhook can wait.
  create: (config) => new KMSClient({ ...config, maxAttempts: 1 }),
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

interface Call<T> {
  operation: string
  key: KmsKey
  signal: AbortSignal
  send: (client: KMSClient, timed: Timed) => Promise<T>
}

/**
 * A KmsPort over AWS KMS. Each call goes to its key's region and endpoint. Throttling, server errors
 * and failed connections are retried once; timeouts are not. `describeKmsError` classifies errors.
 */
export function createAwsKms(options: AwsKmsOptions = {}): KmsPort {
  return new AwsKms(options)
}

class AwsKms implements KmsPort {
  readonly #options: AwsKmsOptions

  constructor(options: AwsKmsOptions) {
    this.#options = options
  }

  getPublicKey(key: KmsKey, signal: AbortSignal): Promise<KmsPublicKey> {
    return this.#run({
      operation: 'GetPublicKey',
      key,
      signal,
      async send(client, timed) {
        const command = new GetPublicKeyCommand({ KeyId: key.keyId })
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
      async send(client, timed) {
        const command = new VerifyCommand({
          KeyId: key.keyId,
          ...input,
          Signature: call.signature,
          // The SDK's type is a closed union; KMS itself refuses a name it does not know.
          SigningAlgorithm: call.algorithm as SigningAlgorithmSpec,
        })
        try {
          return (await client.send(command, timed(command))).SignatureValid === true
        } catch (thrown) {
          if (thrown instanceof KMSInvalidSignatureException) return false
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
      async send(client, timed) {
        const command = new GenerateMacCommand({
          KeyId: key.keyId,
          Message: message,
          MacAlgorithm: 'HMAC_SHA_256',
        })
        return present((await client.send(command, timed(command))).Mac, 'Mac').slice()
      },
    })
  }

  /**
   * The KMS timeout starts when the signed request is sent, so that it excludes the SDK's
   * initialization and credential lookup on a cold start.
   */
  async #run<T>({ operation, key, signal, send }: Call<T>): Promise<T> {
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
            // Closes the connection of a request that timed out.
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
      send: async (attempt) => send(getAwsClient(this.#options, KMS, key), timedWithin(attempt)),
    })
  }
}

/** Requires a field that KMS always sends. Without it, the response is not from KMS. */
function present<T>(value: T | undefined, name: string): T {
  if (value === undefined) throw new Error(`the response has no ${name}`)
  return value
}
