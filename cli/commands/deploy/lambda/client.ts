import type { Lambda } from '@aws-sdk/client-lambda'
import { CommandError, refuseInterrupted } from '#cli/common/errors.ts'
import type { Io } from '#cli/common/io.ts'
import { type AwsPlatform, getAwsClient } from '#functions/adapters/aws/client.ts'
import { loadCredentials } from '#functions/adapters/aws/errors.ts'
import { nodeFetch } from '#functions/adapters/network-node.ts'
import { LAMBDA_MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { wait, withTimeout } from '#shared/timeout.ts'
import { describeLambdaError, isTransient } from './errors.ts'

/**
 * The timeout of one call, milliseconds. It covers a cold start and the longest webhook timeout.
 */
const CALL_TIMEOUT_MS = 60_000
/**
 * How many times a call is tried, unless AWS_MAX_ATTEMPTS is set. With the pauses below that takes
 * 45 seconds, which is longer than a rollout throttles the functions or a new version stays
 * pending.
 */
const ATTEMPTS = 10
/**
 * How many times a call is tried after Ctrl-C. The user is waiting, so this takes only 3 seconds.
 */
const LAST_ATTEMPTS = 6
/** The pause after a failed call doubles from the first to the longest. Milliseconds. */
const FIRST_PAUSE_MS = 100
const LONGEST_PAUSE_MS = 15_000

export interface LambdaCall {
  /** How a message names the call, such as `lambda:GetAlias on ARN`. */
  what: string
  region: string
  signal: AbortSignal
  /** The call is made after Ctrl-C too, but then repeated only a few times. */
  outlastsInterruption?: boolean
  attempts?: number
  timeoutMs?: number
}

type Send<Result> = (lambda: Lambda, options: { abortSignal: AbortSignal }) => Promise<Result>

/** Calls Lambda through AWS's SDK, with the user's own credentials. */
export class LambdaClient {
  readonly #platform: AwsPlatform
  readonly #attempts: number

  constructor({ env }: Io, profile: string | undefined) {
    this.#platform = { env, fetch: nodeFetch, profile }
    this.#attempts = Number(env.AWS_MAX_ATTEMPTS) || ATTEMPTS
  }

  /** Repeats the call after a transient error. Throws `CommandError`, whose cause is the SDK's error. */
  async call<Result>(call: LambdaCall, send: Send<Result>): Promise<Result> {
    const { attempts = this.#attempts, timeoutMs = CALL_TIMEOUT_MS } = call
    const signal = call.outlastsInterruption ? new AbortController().signal : call.signal
    const lambda = await this.#open(call.region)
    for (let attempt = 1; ; attempt++) {
      try {
        return await withTimeout(signal, timeoutMs, 'Lambda', async (abortSignal) => {
          await loadCredentials(lambda)
          return send(lambda, { abortSignal })
        })
      } catch (cause) {
        refuseInterrupted(signal)
        const isLast = attempt >= attempts || (call.signal.aborted && attempt >= LAST_ATTEMPTS)
        if (isLast || !isTransient(cause))
          throw new CommandError(`${call.what}: ${describeLambdaError(cause)}`, { cause })
      }
      const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** (attempt - 1), LONGEST_PAUSE_MS)
      // The jitter spreads the calls that were throttled together.
      await wait(pauseMs * (0.75 + Math.random() / 4), signal).catch(() => undefined)
    }
  }

  /** The SDK's client is imported lazily, so that other targets than AWS do not load it. */
  async #open(region: string): Promise<Lambda> {
    const sdk = await import('@aws-sdk/client-lambda')
    return getAwsClient(
      this.#platform,
      {
        id: 'LAMBDA',
        maxResponseBytes: LAMBDA_MAX_BODY_BYTES,
        // We retry ourselves: the SDK does not retry a pending function, and Ctrl-C does not end
        // its pauses.
        create: (config) => new sdk.Lambda({ ...config, maxAttempts: 1 }),
      },
      { region },
    )
  }
}
