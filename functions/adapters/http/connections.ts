import type { Agent, AgentOptions, ClientRequest, RequestOptions } from 'node:http'
import type { Duplex } from 'node:stream'
import { IDLE_CONNECTION_MS } from '#shared/limits/registry.ts'

/** The kept-alive connections of one scheme and one set of CAs. */
export class Connections {
  readonly #agent: Agent
  readonly #request: (options: RequestOptions) => ClientRequest
  readonly #now: () => number
  readonly #idleSince = new WeakMap<Duplex, number>()

  constructor(protocol: 'http:' | 'https:', ca: string | undefined, now: () => number) {
    // An `import` of node:http reads all its exports, and from Node 22 on some of them load undici.
    const { Agent, globalAgent, request } =
      protocol === 'http:'
        ? process.getBuiltinModule('node:http')
        : process.getBuiltinModule('node:https')
    // Under NODE_USE_ENV_PROXY, Node gives its own agent the variables that name a proxy.
    const { proxyEnv } = (globalAgent as { options?: { proxyEnv?: unknown } }).options ?? {}
    const options = { keepAlive: true, timeout: IDLE_CONNECTION_MS, ca, proxyEnv }
    this.#agent = new Agent(options as AgentOptions)
    this.#agent.on('free', (socket: Duplex) => this.#idleSince.set(socket, now()))
    this.#request = request
    this.#now = now
  }

  /**
   * Starts a request, on a connection that has been idle for less than `maxIdleMs` or on a new one.
   * That goes by the wall clock, because no timer runs while a Lambda function is frozen.
   */
  open(options: RequestOptions, maxIdleMs: number): ClientRequest {
    const oldest = this.#now() - maxIdleMs
    const pools = this.#agent.freeSockets
    const prefix = `${options.host}:${options.port}:`
    for (const name in pools) {
      if (!name.startsWith(prefix)) continue
      for (const socket of pools[name] ?? []) {
        if (maxIdleMs === 0 || (this.#idleSince.get(socket) ?? 0) <= oldest) socket.destroy()
      }
    }
    options.agent = this.#agent
    return this.#request(options)
  }
}
