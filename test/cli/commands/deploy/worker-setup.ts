import { onTestFinished, vi } from 'vitest'
import { ROUND_PAUSE_MS } from '#cli/commands/deploy/workers/serving.ts'
import { overrideFetch } from '#functions/adapters/network-node.ts'
import { formatCheckResults } from '#shared/admission/dry-run/checks.ts'
import { VERSION_HEADER, VERSION_OVERRIDE_HEADER } from '#shared/deployment/worker-version.ts'
import { skipPauses } from '#test/fakes/timers.ts'

const PASSED = formatCheckResults('00', [
  { phase: 'validate', type: 'call', name: '', state: 'ok' },
])
/** What functions of 0.10.0 say about themselves. */
export const DESCRIBED = {
  trusted: [],
  description: { version: '0.10.0', clusters: [], policies: [] },
}
/** It answers both questions of the check. */
const ANSWER = { ...DESCRIBED, allowed: true, message: '', warnings: PASSED.join('\n') }

const RESPONSES: Record<string, () => Response> = {
  n: () => Response.json(ANSWER, { headers: { [VERSION_HEADER]: 'new' } }),
  o: () => new Response('', { status: 404 }),
  c: () => Response.json({ error: 'no policies' }, { status: 500 }),
  e: () => new Response('error code: 1101', { status: 500 }),
  p: () => new Response('<html>'),
  x: () => {
    throw new Error('ECONNRESET')
  },
}

/**
 * Plays Cloudflare's edge, where an override reaches the version `new` at once. Other calls take a
 * second each, and get the responses that the letters name, the last one for ever: the new version,
 * the old one, a crash, an error page, another page, or none (x).
 */
export function useLaggingEdge(pattern: string) {
  const left = [...pattern]
  vi.useFakeTimers({ toFake: ['Date'] })
  skipPauses(ROUND_PAUSE_MS)
  overrideFetch(async (_, { headers = {} }) => {
    if (VERSION_OVERRIDE_HEADER in headers) return RESPONSES.n!()
    vi.setSystemTime(Date.now() + 1000)
    return RESPONSES[left.shift() ?? pattern.slice(-1)]!()
  })
  onTestFinished(() => {
    overrideFetch(undefined)
    vi.useRealTimers()
  })
  return { left }
}
