import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Bindings } from '#functions/middleware/http.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { admitted } from '#shared/admission/response.ts'
import type { Decision } from '#shared/admission/types.ts'
import type { Config } from '#shared/deployment/config.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import type { Reviewed } from '#shared/events/from-review.ts'
import { type AppOptions, appWithEngine, DENYING_POLICY } from '#test/fakes/app.ts'
import { hashOf, review } from '#test/fakes/review.ts'

export const TOKEN = 'tokentokentokentokentokentoken22'
export const NOW = Date.parse('2026-06-01T00:00:00Z')
export const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736'

export const BASE = { tokens: [hashOf(TOKEN)] }

export function document(...clusters: object[]) {
  return {
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters,
  }
}

export const configOf = (...clusters: object[]): Config => parseConfig(document(...clusters))

/** An app with a scripted validate flow that records its calls, log lines and events. */
export function setUp(
  clusters: object[],
  decide: () => Decision | Promise<Decision> = admitted,
  options: Partial<AppOptions> = {},
) {
  const calls: EngineCall[] = []
  const lines: Record<string, unknown>[] = []
  const told: Reviewed[] = []
  const flow = async (_: unknown, call: EngineCall) => {
    calls.push(call)
    return decide()
  }
  const app = appWithEngine({
    deployment: { config: configOf(...clusters), policies: [DENYING_POLICY], hash: 'f'.repeat(64) },
    engine: { mutate: flow, validate: flow },
    hash: nodeHash,
    maxBodyBytes: 1_000_000,
    now: () => NOW,
    log: (record) => lines.push(record),
    events: (reviewed) => told.push(reviewed),
    ...options,
  })
  const post = async (
    cluster: string,
    transport: Partial<Bindings> = {},
    body: unknown = review(),
  ) => {
    const response = await handleRequest(
      app,
      new Request(`https://functions.example/v1/${cluster}/${TOKEN}/ivpol/validate`, {
        method: 'POST',
        headers: {
          'content-type': 'application/json',
          traceparent: `00-${TRACE}-00f067aa0ba902b7-01`,
        },
        body: JSON.stringify(body),
      }),
      transport,
    )
    const text = await response.text()
    return { status: response.status, answer: text === '' ? undefined : JSON.parse(text).response }
  }
  return { app, post, calls, lines, told }
}
