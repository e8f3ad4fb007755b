import { expect, test } from 'vitest'
import type { UnresponsiveTarget } from '#shared/registry/circuit-breaker.ts'
import { createRegistryClient } from '#shared/registry/client.ts'
import { manifestUnknown, never } from './setup.ts'

const HOST = 'registry.example.com'

/** A registry with a token service on its own host. Calls whose URL matches take five seconds, and fail. */
function registryThatStalls(stalls: RegExp) {
  let now = 0
  const waitedFor: string[] = []
  const client = createRegistryClient({
    fetch: async (url, { headers }) => {
      if (stalls.test(decodeURIComponent(url))) {
        waitedFor.push(new URL(url).pathname)
        now += 5000
        throw new TypeError('timed out')
      }
      if (url.includes('/token')) return Response.json({ token: 'abc' })
      if (headers?.authorization !== undefined) return manifestUnknown()
      const challenge = { 'www-authenticate': `Bearer realm="https://${HOST}/token"` }
      return new Response(null, { status: 401, headers: challenge })
    },
    now: () => now,
    credentials: async () => ({ kind: 'basic', username: 'u', password: 'p' }),
  })
  const ask = (repository: string, silent: UnresponsiveTarget[] = []) =>
    client
      .session(never(), { cluster: 'prod', silent, timeMs: 5000 })
      .manifest({ host: HOST, repository }, '1')
      .then(
        () => 'answered',
        ({ message }: Error) => (message.endsWith('a recent timeout') ? 'cut off' : 'failed'),
      )
  return { ask, waitedFor }
}

test.each([
  ['one repository', /\/a\/manifests/, 'answered', ['/v2/a/manifests/1']],
  ['the token for one repository', /repository:a:/, 'answered', ['/token']],
  ['the registry', /\/v2\//, 'cut off', ['/v2/a/manifests/1', '/v2/']],
  ['the token service', /\/token/, 'cut off', ['/token', '/token']],
])('when %s hangs, only that is cut off', async (_, stalls, others, waits) => {
  const { ask, waitedFor } = registryThatStalls(stalls)
  const results = [await ask('a'), await ask('a'), await ask('a/b'), await ask('c')]
  expect(results).toEqual(['failed', 'cut off', others, others])
  expect(waitedFor).toEqual(waits)
})

test.each([
  ['a host, as older functions write it', HOST, /^$/, 'cut off'],
  ['another repository of a registry that is well', `${HOST} a`, /^$/, 'answered'],
  ['another repository of a registry that is down', `${HOST} a`, /\/v2\//, 'cut off'],
])('a seal that names %s', async (_, name, stalls, expected) => {
  expect(await registryThatStalls(stalls).ask('b', [[name, 5000]])).toBe(expected)
})
