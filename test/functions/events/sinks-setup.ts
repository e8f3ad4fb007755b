import type http from 'node:http'
import { afterEach } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import type { Platform } from '#functions/adapters/ports.ts'
import type { Config } from '#shared/deployment/config.ts'
import { type Received, startSink } from '#test/fakes/sink.ts'

const NOW = Date.parse('2026-11-30T12:00:00Z')
const closing: (() => Promise<void>)[] = []
export async function sinkServer(
  answer?: (response: http.ServerResponse, received: Received) => void,
) {
  const sink = await startSink(answer)
  closing.push(sink.close)
  return sink
}

export function configWith(sinks: object[], more: object = {}): Config {
  return parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: [{ name: 'prod', tokens: ['a'.repeat(64)] }],
    events: { sinks, ...more },
  })
}

export function platformWith(more: Partial<Platform> = {}) {
  const lines: Record<string, unknown>[] = []
  const clock = { now: NOW }
  const platform: Platform = {
    env: {},
    log: (record) => lines.push(record),
    hash: nodeHash,
    maxBodyBytes: 1e6,
    now: () => clock.now,
    ...more,
  }
  return { platform, lines, clock }
}

/** Registers the setup and cleanup for the tests of the calling file. */
export function useSinks(): void {
  afterEach(async () => {
    for (const close of closing.splice(0)) await close()
  })
}
