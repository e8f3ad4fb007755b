import { describe, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import { createAddressPolicy } from '#shared/http/address.ts'
import { withoutLimits } from '#shared/http/context.ts'
import { createGuardedFetch, type GuardedRequest } from '#shared/http/fetch.ts'
import { withoutRedirects } from '#shared/http/redirects.ts'
import type { FetchPort } from '#shared/ports.ts'

const HOST = 'api.example.com:8443'

const answer =
  (status: number, headers: Record<string, string> = {}, body = ''): FetchPort =>
  async () =>
    new Response(body, { status, headers })

const fail =
  (cause: Error): FetchPort =>
  async () => {
    throw new TypeError('fetch failed', { cause })
  }

const hang: FetchPort = () => new Promise(() => undefined)

interface Call {
  fetch: FetchPort
  request?: Partial<GuardedRequest>
  signal?: AbortSignal
  callTimeoutMs?: number
  unreachable?: AdmissionError['code']
}

/** The error of a call whose caller has a different code for each failure. */
async function getError({
  fetch,
  request,
  signal,
  callTimeoutMs = 60_000,
  unreachable = 'KMS_UNAVAILABLE',
}: Call) {
  const guarded = createGuardedFetch({
    fetch,
    now: Date.now,
    random: () => 0,
    codes: {
      unreachable,
      throttled: 'HTTP_UNAVAILABLE',
      tooLarge: 'KEY_INVALID',
    },
    addresses: createAddressPolicy('HTTP_REFUSED'),
    callTimeoutMs,
  })
  const thrown: unknown = await guarded(
    { url: new URL(`https://${HOST}/path?token=secret`), maxBytes: 4, ...request },
    withoutLimits(signal ?? new AbortController().signal),
  ).catch((error: unknown) => error)
  if (thrown instanceof AdmissionError) return thrown
  throw new Error('the call did not throw an AdmissionError')
}

describe("a failed call has its caller's code, and its cause as fields", () => {
  test.each<Call & { name: string; error: object }>([
    { name: 'a 503', fetch: answer(503), error: { code: 'KMS_UNAVAILABLE', status: 503 } },
    { name: 'a 429', fetch: answer(429), error: { code: 'HTTP_UNAVAILABLE', status: 429 } },
    {
      name: 'a refused connection',
      fetch: fail(Object.assign(new Error('connect'), { code: 'ECONNREFUSED' })),
      error: { code: 'KMS_UNAVAILABLE', reason: 'connection-failed', networkCode: 'ECONNREFUSED' },
    },
    {
      name: "a proxy's failure, which is not the network code of the host",
      fetch: fail(Object.assign(new Error('the proxy failed: ENOTFOUND'), { name: 'ProxyError' })),
      error: { code: 'KMS_UNAVAILABLE', reason: 'connection-failed' },
    },
    {
      name: 'a timeout',
      fetch: hang,
      callTimeoutMs: 0,
      error: { code: 'KMS_UNAVAILABLE', reason: 'timeout' },
    },
    {
      name: "the request's deadline",
      fetch: hang,
      signal: AbortSignal.abort(),
      error: { code: 'DEADLINE_EXCEEDED', reason: 'deadline' },
    },
    {
      name: 'a body over the limit',
      fetch: answer(200, {}, 'large'),
      error: { code: 'KEY_INVALID', reason: 'too-large' },
    },
    {
      name: 'an endless redirect',
      fetch: answer(302, { location: '/path' }),
      error: { code: 'KMS_UNAVAILABLE', status: 302, reason: 'redirect' },
    },
    {
      name: 'a redirect where none is followed',
      fetch: withoutRedirects(answer(307, { location: '/path' }), 'CLUSTER_REFUSED'),
      error: { code: 'CLUSTER_REFUSED', status: 307, reason: 'redirect' },
    },
    {
      name: 'a redirect of a token request',
      fetch: async (url) =>
        url.endsWith('/moved') ? new Response() : Response.redirect(`https://${HOST}/moved`, 307),
      request: { post: new URLSearchParams({ refresh_token: 'secret' }) },
      error: { code: 'KMS_UNAVAILABLE', status: 307, reason: 'redirect' },
    },
    {
      name: 'a redirect to a private host',
      fetch: answer(302, { location: 'https://db.internal/' }),
      error: { code: 'HTTP_REFUSED', host: 'db.internal', reason: 'forbidden-address' },
    },
  ])('$name', async ({ error, ...call }) => {
    const { code, host, status, reason, networkCode } = await getError(call)
    expect({ code, host, status, reason, networkCode }).toEqual({ host: HOST, ...error })
  })
})

test.each([
  { name: 'method, host and path, without the query', request: {}, starts: `GET ${HOST}/path` },
  { name: 'name that the caller gave', request: { what: 'Fulcio' }, starts: 'Fulcio' },
])('a message starts with the $name', async ({ request, starts }) => {
  const { message } = await getError({ fetch: answer(503), request })
  expect(message.split(': ')[0]).toBe(starts)
})

describe('an error that wraps a failed call', () => {
  test('keeps the fields of that call, unless it has its own', async () => {
    const cause = await getError({ fetch: answer(503) })
    const { host, status } = new AdmissionError('KMS_REFUSED', 'reworded', { cause, status: 403 })
    expect({ host, status }).toEqual({ host: HOST, status: 403 })
  })

  test('shows none of them in JSON', async () => {
    const cause = await getError({ fetch: answer(503) })
    const printed = JSON.stringify(new AdmissionError('KMS_REFUSED', 'reworded', { cause }))
    expect(Object.keys(JSON.parse(printed))).toEqual(['name', 'code', 'errors'])
  })
})

test.each([
  ['REGISTRY_UNREACHABLE', 'EPROTO', true],
  ['REGISTRY_UNREACHABLE', 'ECONNREFUSED', false],
  ['KMS_UNAVAILABLE', 'EPROTO', false],
] as const)('%s after %s names registries.plainHttp: %s', async (unreachable, code, isNamed) => {
  const fetch = fail(Object.assign(new Error('write'), { code }))
  const { message } = await getError({ fetch, unreachable })
  expect(message.includes('registries.plainHttp, which sends its login unencrypted')).toBe(isNamed)
})
