import pLimit, { type LimitFunction } from 'p-limit'
import type { LambdaClient } from './client.ts'
import { parseArn } from './functions.ts'
import { QUOTA_CALL, readLimit } from './quota.ts'

/** The share of the executions that a deployment takes. The clusters' reviews need the rest. */
const SHARE = 1 / 4
/** The quota of a new account, which is assumed if the real one cannot be read. */
const SMALLEST_QUOTA = 10

/**
 * Keeps a deployment's invocations from throttling the clusters. A function that reserves
 * executions can use only those, and all others share what is unreserved in their region. The
 * versions of a function count together.
 */
export class Executions {
  readonly #client: LambdaClient
  readonly #signal: AbortSignal
  /** By a function's ARN, and by region. */
  readonly #queues = new Map<string, Promise<LimitFunction>>()

  constructor(client: LambdaClient, signal: AbortSignal) {
    this.#client = client
    this.#signal = signal
  }

  /** Waits until the function has an execution to spare, and then calls `invoke`. */
  async run<Result>(arn: string, invoke: () => Promise<Result>): Promise<Result> {
    const queue = await this.#getQueue(arn, () => this.#openForFunction(arn))
    return queue(invoke)
  }

  forgetLimits(): void {
    this.#queues.clear()
  }

  #getQueue(key: string, open: () => Promise<LimitFunction>): Promise<LimitFunction> {
    const queue = this.#queues.get(key) ?? open()
    this.#queues.set(key, queue)
    return queue
  }

  async #openForFunction(arn: string): Promise<LimitFunction> {
    const { region } = parseArn(arn)
    const call = { ...QUOTA_CALL, what: 'lambda:GetFunctionConcurrency', region }
    const found = await this.#client
      .call({ ...call, signal: this.#signal }, (lambda, options) =>
        lambda.getFunctionConcurrency({ FunctionName: arn }, options),
      )
      .catch(() => undefined)
    const reserved = found?.ReservedConcurrentExecutions
    if (reserved !== undefined) return createQueue(reserved)
    return this.#getQueue(region, async () => {
      const limit = await readLimit(this.#client, region, this.#signal)
      const isRead = typeof limit !== 'string'
      return createQueue(isRead ? limit.UnreservedConcurrentExecutions : SMALLEST_QUOTA)
    })
  }
}

function createQueue(executions: number): LimitFunction {
  return pLimit(Math.max(1, Math.floor(executions * SHARE)))
}
