import { Hono } from 'hono/tiny'
import { listen } from '#cli/common/listen.ts'
import { type Env, INTERNAL_ERROR, respond, textReply, toApp } from '#functions/middleware/http.ts'
import type { NodeServer } from '#functions/runtimes/node.ts'
import { formatSamples, type Samples } from './samples.ts'

const EXPOSITION = { 'content-type': 'text/plain; version=0.0.4; charset=utf-8' }

/** Serves `/metrics`, if there is an address. `hostFlag` is for the message if it cannot listen. */
export async function serveMetrics(
  metrics: { host: string | undefined; port: number } | undefined,
  samples: () => Promise<Samples[]>,
  hostFlag = '--metrics-host or --listen',
): Promise<NodeServer | undefined> {
  if (metrics === undefined) return undefined
  const hono = new Hono<Env>()
  hono.all('/metrics', async () =>
    respond({ status: 200, headers: EXPOSITION, body: await formatSamples(await samples()) }),
  )
  hono.notFound(() => respond(textReply(404, 'see /metrics\n')))
  hono.onError(() => respond(INTERNAL_ERROR))
  return listen({ app: toApp(hono), ...metrics }, { host: hostFlag, port: '--metrics-port' })
}
