import { once } from 'node:events'
import { type AddressInfo, createServer, type Socket } from 'node:net'

/**
 * Owns the server's port and hands each connection to the next free worker. Node's cluster module
 * does the same, but never closes a connection whose worker dies during the hand-over.
 */
export class Dispatcher<Worker> {
  readonly #send: (worker: Worker, socket: Socket) => void
  readonly #server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
    this.#waiting.push(socket.on('error', () => undefined))
    this.#dispatch()
  })
  readonly #waiting: Socket[] = []
  /** Idle workers, in round-robin order. */
  readonly #free = new Set<Worker>()
  /** A worker gets one connection at a time, so a stuck worker blocks at most one. */
  readonly #handed = new Map<Worker, Socket>()

  /** `send` must keep the socket open. The worker's reply goes to `confirm`. */
  constructor(send: (worker: Worker, socket: Socket) => void) {
    this.#send = send
  }

  /** Resolves with the port. */
  async listen(port: number, host: string | undefined): Promise<number> {
    // A later error is about one connection that could not be accepted.
    this.#server.on('error', () => undefined)
    await once(this.#server.listen(port, host), 'listening')
    // A TCP server's address is always an AddressInfo.
    return (this.#server.address() as AddressInfo).port
  }

  add(worker: Worker): void {
    this.#free.add(worker)
    this.#dispatch()
  }

  /** A worker that refuses its connection is stopping, and gets no other. */
  confirm(worker: Worker, isRefused: boolean): void {
    const socket = this.#handed.get(worker)
    if (socket === undefined) return
    this.#handed.delete(worker)
    if (isRefused) this.#waiting.unshift(socket)
    else {
      // This closes only our copy of it.
      socket.destroy()
      this.#free.add(worker)
    }
    this.#dispatch()
  }

  /** Removes a worker that has exited. Its connection is closed, since it may be partly read. */
  remove(worker: Worker): void {
    this.#handed.get(worker)?.destroy()
    this.#handed.delete(worker)
    this.#free.delete(worker)
    this.#dispatch()
  }

  close(): void {
    this.#server.close()
  }

  #dispatch(): void {
    for (const worker of this.#free) {
      const socket = this.#waiting.shift()
      if (socket === undefined) return
      this.#free.delete(worker)
      this.#handed.set(worker, socket)
      this.#send(worker, socket)
    }
    // Without a worker, the caller is better off trying another replica than waiting for one.
    if (this.#handed.size === 0) for (const socket of this.#waiting.splice(0)) socket.destroy()
  }
}
