import { expect, test } from 'vitest'
import { type AdmissionError, classifyError } from '#shared/errors.ts'
import { parseReference } from '#shared/image/reference.ts'
import type { FetchPort } from '#shared/ports.ts'
import { client, never } from './setup.ts'

const DIGEST = `sha256:${'1'.repeat(64)}`
const WHERE = { host: 'registry.example.com', repository: 'vulnerable-app' }
const LOGIN = { kind: 'basic', username: 'robot-7', password: 'hunter2' } as const
const BASIC = btoa(`${LOGIN.username}:${LOGIN.password}`)

const toDocument = (code: string, message: string) =>
  JSON.stringify({ errors: [{ code, message }] })

/** A session at a registry that is only ever answered in this process, and asks for a login first. */
function open(answer: (url: string, method: string) => Response) {
  const fetch: FetchPort = async (url, { headers, method = 'GET' }) =>
    headers?.authorization === undefined && url.includes(WHERE.host)
      ? new Response(null, { status: 401, headers: { 'www-authenticate': 'Basic' } })
      : answer(url, method)
  return client([], { fetch, credentials: async () => LOGIN }).session(never())
}

type Session = ReturnType<typeof open>

const READS: Record<string, (session: Session) => Promise<unknown>> = {
  tag: (session) => session.resolve(parseReference(`${WHERE.host}/${WHERE.repository}:1`)),
  manifest: (session) => session.manifest(WHERE, DIGEST),
  blob: (session) => session.blob(WHERE, { mediaType: 'text/plain', digest: DIGEST, size: 1 }, 1),
  referrers: (session) => session.referrers(WHERE, DIGEST),
}

function getError(status: number, body: string, read = 'manifest'): Promise<AdmissionError> {
  const session = open((_, method) => new Response(method === 'HEAD' ? null : body, { status }))
  return READS[read]!(session).then(
    () => expect.unreachable(),
    (thrown) => thrown,
  )
}

test.each<[number, string, string]>([
  [412, 'image-refused', toDocument('PROJECTPOLICYVIOLATION', 'it has 12 vulnerabilities')],
  [412, 'image-refused', ''],
  [451, 'image-refused', '<html>'],
  [410, 'image-refused', toDocument('DENIED', 'withdrawn')],
  [403, 'image-refused', toDocument('DENIED', 'the image is in quarantine')],
  [403, 'image-refused', 'Requested item is quarantined'],
  [403, 'other', toDocument('DENIED', 'no policy allows you to read vulnerable-app')],
  [403, 'other', '<html>malicious traffic</html>'],
  [410, 'outage', '<html>'],
  [408, 'outage', toDocument('UNKNOWN', 'too slow')],
  [409, 'outage', toDocument('UNAVAILABLE', 'not now')],
])('status %i has the cause %s with the body %j', async (status, cause, body) => {
  for (const read of Object.keys(READS))
    expect([read, classifyError(await getError(status, body, read))]).toEqual([read, cause])
})

test.each([
  ['is quoted', 'it is "bad"', ': "it is \'bad\'"'],
  ['loses its control characters', 'a\n\u001b[2Jb', ': "a [2Jb"'],
  ['is cut', 'long '.repeat(99), `: "${'long '.repeat(40).slice(0, 199)}…"`],
  ['loses a signed URL', 'see https://a.example.com/?sig=1 now', ': "see … now"'],
  ['loses what may be a token', `token ${'x'.repeat(40)}`, ': "token …"'],
  ['is left out if it has the password', `not for ${LOGIN.password}`, ''],
  ['is left out if it has the user', `not for ${LOGIN.username}`, ''],
  ['is left out if it has the header', `not for Basic ${BASIC}`, ''],
])("the registry's reason %s", async (_, reason, end) => {
  const { message } = await getError(412, toDocument('DENIED', reason))
  expect(message).toBe(`registry.example.com/vulnerable-app: answered 412 DENIED${end}`)
})

test('a host that the registry redirects to is not quoted', async () => {
  const session = open((url) =>
    url.includes(WHERE.host)
      ? Response.redirect('https://storage.example.com/blob')
      : new Response(toDocument('DENIED', 'internal words'), { status: 451 }),
  )
  await expect(READS.blob!(session)).rejects.toThrow(/answered 451 DENIED$/)
})
