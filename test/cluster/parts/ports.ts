import { randomInt } from 'node:crypto'
import { createServer } from 'node:http'
import { closeServer, listenLocally } from '#cli/http/loopback.ts'

const PORTS_PER_WORKER = 1000
const FIRST = 10_000 + (Number(process.env.VITEST_POOL_ID ?? 0) % 16) * PORTS_PER_WORKER
let next = randomInt(PORTS_PER_WORKER)

/**
 * A free port for a program that has to be told one. It lies below those that the system hands out and in a range of this worker alone, so that
 * nobody takes it before the program listens, or while the program is down.
 */
export async function freePort(): Promise<number> {
  for (let tries = 0; tries < PORTS_PER_WORKER; tries++) {
    const server = createServer()
    const port = await listenLocally(server, FIRST + (next++ % PORTS_PER_WORKER)).catch(
      () => undefined,
    )
    await closeServer(server)
    if (port !== undefined) return port
  }
  throw new Error(`no free port from ${FIRST} on`)
}
