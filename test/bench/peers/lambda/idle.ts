import { setTimeout as sleep } from 'node:timers/promises'
import type { Api } from '#test/cluster/parts/api.ts'
import type { LambdaOptions } from '#test/contract/runtimes/lambda.ts'
import type { TaggedImage } from '../images.ts'
import { send } from '../load.ts'
import { createClock } from './clock.ts'
import type { Entrant } from './functions.ts'
import { startCounting } from './measure.ts'
import type { Pool } from './pool.ts'
import type { Pings } from './report.ts'
import type { Services } from './services.ts'

export const PING = { countersign: 'ping' }
export const PING_INTERVAL_MS = 300_000
export const IDLE_MS = 3_600_000
/** The API server and Ratify need a moment to notice that a connection has been closed. */
const CLOSING_MS = 50

interface IdleHour {
  /** Before the hour, the instances admit a Pod of each of these images. */
  earlier: readonly TaggedImage[]
  /** The clock ends at this share of the way from the last ping to the next. */
  share: number
}

type Field = Services & { api: Api }

/**
 * Replaces the entrant's instances by one of each function, which a ping starts and which gets only
 * pings for an hour. Ratify has no instances, so it only loses its connections to the registry.
 */
export async function passIdleHour(
  field: Field,
  entrant: Entrant,
  hour: IdleHour,
): Promise<Pings | undefined> {
  const pings = entrant.lambda && (await pingForAnHour(field, entrant, hour))
  await closeConnections(field, entrant)
  return pings
}

/** Replaces the entrant's instances by provisioned ones, which get no request for an hour. */
export async function provision(field: Field, entrant: Entrant, count: number): Promise<void> {
  for (const pool of entrant.lambda?.pools ?? []) {
    const clock = createClock(toProvisioned(pool.built))
    await pool.clear(clock.options)
    await pool.provision(count)
    clock.setAhead(IDLE_MS)
  }
  await closeConnections(field, entrant)
}

export function toProvisioned(built: LambdaOptions): LambdaOptions {
  const env = { ...built.env, AWS_LAMBDA_INITIALIZATION_TYPE: 'provisioned-concurrency' }
  return { ...built, env }
}

async function closeConnections(field: Field, entrant: Entrant): Promise<void> {
  field.aws.server.closeAllConnections()
  entrant.lambda?.closeConnections()
  await sleep(CLOSING_MS)
}

async function pingForAnHour(
  field: Field,
  entrant: Entrant,
  { earlier, share }: IdleHour,
): Promise<Pings> {
  const { pools } = entrant.lambda!
  const clocks = pools.map((pool) => createClock(pool.built))
  const moveClocks = (ms: number) => {
    for (const clock of clocks) clock.setAhead(ms)
  }
  for (const [at, pool] of pools.entries()) await pool.clear(clocks[at]!.options)
  const readFirst = startCounting(field, entrant)
  await ping(pools)
  const first = readFirst()
  for (const image of earlier) await send(field.api, entrant, [[image]], 1)
  const readHour = startCounting(field, entrant)
  for (let ms = PING_INTERVAL_MS; ms <= IDLE_MS; ms += PING_INTERVAL_MS) {
    // The instances are frozen, so they find their connections closed when they wake up.
    field.aws.server.closeAllConnections()
    moveClocks(ms)
    await ping(pools)
  }
  moveClocks(IDLE_MS + Math.round(share * PING_INTERVAL_MS))
  return { first, hour: readHour() }
}

/** The functions take turns, so that sharing cores does not add to their billed time. */
async function ping(pools: readonly Pool[]): Promise<void> {
  for (const pool of pools) {
    const outcome = await pool.invoke(PING)
    // Another checkout may be too old to know pings, and then names no failures.
    const failures = outcome.status === 'error' ? [outcome.reason] : Object(outcome.result).failures
    if (failures?.length > 0) throw new Error(`a ping failed: ${failures.join('; ')}`)
  }
}
