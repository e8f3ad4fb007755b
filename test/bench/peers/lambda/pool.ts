import {
  type Lambda,
  type LambdaOptions,
  type Outcome,
  startLambda,
} from '#test/contract/runtimes/lambda.ts'

/** What AWS would count. */
export interface Meter {
  instances: number
  invocations: number
  /** Init phases included. */
  billedMs: number
}

/** The instances of one function. Each takes one event at a time, and an event that finds none idle starts another. */
export class Pool {
  /** The function as it was built. */
  readonly built: LambdaOptions
  #options: LambdaOptions
  readonly #meter: Meter
  readonly #all: Lambda[] = []
  readonly #idle: Lambda[] = []
  /** For the warm-up, which has to reach every instance. */
  takesTurns = false

  constructor(built: LambdaOptions, meter: Meter) {
    this.built = built
    this.#options = built
    this.#meter = meter
  }

  async invoke(event: unknown): Promise<Outcome> {
    // Otherwise the one that finished last. AWS promises no order.
    const idle = this.takesTurns ? this.#idle.shift() : this.#idle.pop()
    const instance = idle ?? (await this.#add())
    const start = performance.now()
    const outcome = await instance.invoke(event)
    this.#meter.invocations++
    this.#meter.billedMs += Math.ceil(performance.now() - start)
    // All that the API server tells of a function that failed is "unknown".
    if (outcome.status === 'error') console.error(outcome.reason, instance.lines.slice(-20))
    this.#idle.push(instance)
    return outcome
  }

  /** Adds instances up to this count. Each starts with its first event. */
  async fill(count: number): Promise<void> {
    while (this.#all.length < count) this.#idle.push(await this.#add())
  }

  /** Adds instances that have run their init, one by one. It is not counted, since they have a price by the month. */
  async provision(count: number): Promise<void> {
    await this.fill(count)
    for (const instance of this.#all) await instance.initialize()
  }

  /** Ends every instance. Those that start afterwards get these options. */
  async clear(options = this.built): Promise<void> {
    this.#options = options
    this.#idle.length = 0
    await Promise.all(this.#all.splice(0).map(({ close }) => close()))
  }

  async #add(): Promise<Lambda> {
    const instance = await startLambda(this.#options)
    this.#all.push(instance)
    this.#meter.instances++
    return instance
  }
}
