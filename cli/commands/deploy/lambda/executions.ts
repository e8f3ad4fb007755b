import pLimit, { type LimitFunction } from 'p-limit'
import { CommandError } from '#cli/common/errors.ts'
import { getStatus } from '#functions/adapters/aws/errors.ts'
import type { LambdaClient } from './client.ts'
import { type AtVersion, type LambdaFunction, parseArn, toName } from './functions.ts'
import { QUOTA_CALL, readLimit } from './quota.ts'

/** The share of the executions that a deployment takes. The clusters' reviews need the rest. */
const SHARE = 1 / 4
/** The quota of a new account, which is assumed if the real one cannot be read. */
const SMALLEST_QUOTA = 10
const READ_PROVISIONED = 'lambda:GetProvisionedConcurrencyConfig'

interface Queue {
  limit: LimitFunction
  /** Why Lambda may throttle the function even while it is idle, and what to do. */
  shortage?: string | undefined
}

/**
 * Keeps a deployment's invocations from throttling the clusters. A function that reserves
 * executions can use only those, and all others share what is unreserved in their region. The
 * versions of a function count together, and no other version can use the alias's provisioned
 * instances.
 */
export class Executions {
  readonly #client: LambdaClient
  readonly #signal: AbortSignal
  /** By a function's ARN, and by region. */
  readonly #queues = new Map<string, Promise<Queue>>()

  constructor(client: LambdaClient, signal: AbortSignal) {
    this.#client = client
    this.#signal = signal
  }

  /** Waits until the function has an execution to spare, and then calls `invoke`. */
  async run<Result>(invoked: AtVersion, invoke: () => Promise<Result>): Promise<Result> {
    const { limit, shortage } = await this.#getQueue(invoked.arn, () =>
      this.#openForFunction(invoked),
    )
    return limit(invoke).catch((thrown: Error) => {
      const { cause } = thrown
      if (shortage === undefined || getStatus(cause) !== 429) throw thrown
      throw new CommandError(`Lambda throttles ${toName(invoked)}: ${shortage}`, { cause })
    })
  }

  forgetLimits(): void {
    this.#queues.clear()
  }

  #getQueue(key: string, open: () => Promise<Queue>): Promise<Queue> {
    return this.#queues.getOrInsertComputed(key, () => open())
  }

  async #openForFunction(deployed: LambdaFunction): Promise<Queue> {
    const { arn } = deployed
    const { region } = parseArn(arn)
    const call = { ...QUOTA_CALL, what: 'lambda:GetFunctionConcurrency', region }
    const found = await this.#client
      .call({ ...call, signal: this.#signal }, (lambda, options) =>
        lambda.getFunctionConcurrency({ FunctionName: arn }, options),
      )
      .catch(() => undefined)
    const reserved = found?.ReservedConcurrentExecutions
    if (reserved !== undefined) {
      const provisioned = await this.#readProvisioned(deployed)
      return {
        ...createQueue(reserved - (provisioned ?? 0)),
        shortage: describeShortage(reserved, provisioned),
      }
    }
    return this.#getQueue(region, async () => {
      const limit = await readLimit(this.#client, region, this.#signal)
      const isRead = typeof limit !== 'string'
      return createQueue(isRead ? limit.UnreservedConcurrentExecutions : SMALLEST_QUOTA)
    })
  }

  /** Returns undefined if Lambda does not tell. */
  async #readProvisioned({ arn, alias }: LambdaFunction): Promise<number | undefined> {
    if (alias === undefined) return 0
    const { region } = parseArn(arn)
    const call = { ...QUOTA_CALL, what: READ_PROVISIONED, region, signal: this.#signal }
    return this.#client
      .call(call, (lambda, options) =>
        lambda.getProvisionedConcurrencyConfig({ FunctionName: arn, Qualifier: alias }, options),
      )
      .then(
        (found) => found.RequestedProvisionedConcurrentExecutions,
        (thrown: Error) => (getStatus(thrown.cause) === 404 ? 0 : undefined),
      )
  }
}

function createQueue(executions: number): Queue {
  return { limit: pLimit(Math.max(1, Math.floor(executions * SHARE))) }
}

function describeShortage(reserved: number, provisioned: number | undefined): string | undefined {
  if (provisioned === 0) return undefined
  const cause =
    provisioned === undefined
      ? `its ${reserved} reserved executions are busy, or provisioned instances take them (${READ_PROVISIONED} failed)`
      : `provisioned instances take ${provisioned} of its ${reserved} reserved executions, which leaves ${reserved - provisioned} for the check`
  return `${cause}. Reserve more for each function, in serverless.yml or the module's \`reserved_concurrency\`, and deploy again (docs/guides/aws.md#provisioned-instances)`
}
