import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { admitted, denied } from '#shared/admission/response.ts'
import { parseJson } from '#shared/json.ts'
import { formatUrlHashes, markTrial } from '#shared/policy/url-hashes.ts'
import { formatHashedNames, formatShortName } from '#shared/policy/url-short-name.ts'
import { readAcceptedResponse } from '#shared/tools/apiserver/webhooks/accepted.ts'
import type { Told } from '#test/fakes/ask.ts'
import { hashOf, review, UID } from '#test/fakes/review.ts'
import { scale } from '#test/runner/random.ts'
import { at, BEARER, OTHER_TOKEN, SET, setUp, setUpWith, TOKEN } from './webhooks-setup.ts'

describe('callers', () => {
  test.each<[string, string, { headers?: Record<string, string>; transport?: Told }]>([
    ['the newer token', at('prod'), {}],
    ['the older token', at('prod', 'ivpol/validate', OTHER_TOKEN), {}],
    ['a bearer', at('bearer'), { headers: { authorization: `Bearer ${BEARER}` } }],
    ['a bearer in lower case', at('bearer'), { headers: { authorization: `bearer ${BEARER}` } }],
    ['an address in an IPv4 range', at('ranges'), { transport: { address: '203.0.113.77' } }],
    ['an address in an IPv6 range', at('ranges'), { transport: { address: '2001:db8::7' } }],
    ['a mapped address', at('ranges'), { transport: { address: '::ffff:203.0.113.77' } }],
    ['a cluster that has not ended yet', at('expiring'), {}],
  ])('with %s get in', async (_, path, options) => {
    const answer = await setUp().post(path, options)
    expect(answer.status).toBe(200)
    expect(answer.review()).toEqual({ uid: UID, allowed: true, auditAnnotations: SET })
  })

  test.each<[string, string, string, Parameters<ReturnType<typeof setUp>['post']>[1]]>([
    ['of an unknown cluster', 'cluster', at('nowhere'), {}],
    ['with a wrong token', 'token', at('prod', 'ivpol/validate', 'wrong'), {}],
    ['with the token of a hash', 'token', at('prod', 'ivpol/validate', hashOf(TOKEN)), {}],
    [
      'with the token of another case',
      'token',
      at('prod', 'ivpol/validate', TOKEN.toUpperCase()),
      {},
    ],
    ['without a bearer', 'bearer', at('bearer'), {}],
    [
      'with a wrong bearer',
      'bearer',
      at('bearer'),
      { headers: { authorization: `Bearer ${TOKEN}` } },
    ],
    [
      'with a bearer by another scheme',
      'bearer',
      at('bearer'),
      { headers: { authorization: `Basic ${BEARER}` } },
    ],
    ['from outside the ranges', 'address', at('ranges'), { transport: { address: '203.0.114.1' } }],
    ['from an unknown address', 'address', at('ranges'), {}],
    ['from an address that is none', 'address', at('ranges'), { transport: { address: 'unix' } }],
    [
      'with a header that claims another address',
      'address',
      at('ranges'),
      {
        transport: { address: '198.51.100.1' },
        headers: {
          'x-forwarded-for': '203.0.113.7',
          'cf-connecting-ip': '203.0.113.7',
          forwarded: 'for=203.0.113.7',
        },
      },
    ],
    ['of a cluster that has ended', 'expired', at('expired'), {}],
  ])('%s get the same empty 404', async (_, refusal, path, options) => {
    const { post, lines, calls } = setUp()
    const nowhere = await post('/nothing/here')
    expect(nowhere).toMatchObject({ status: 404, text: '', headers: [] })
    const answer = await post(path, options)
    expect({ ...answer, review: null }).toEqual({ ...nowhere, review: null })
    expect(calls).toEqual([])
    expect(lines).toMatchObject([{ event: 'refused', refusal }])
    expect(JSON.stringify(lines)).not.toMatch(new RegExp(`${TOKEN}|${BEARER}|wrong`, 'i'))
  })

  test.each([
    ['GET of a review route', 'GET', at('prod')],
    ['PUT of a review route', 'PUT', at('prod')],
    ['a route without its token', 'POST', '/v1/prod/ivpol/validate'],
    ['an empty token', 'POST', '/v1/prod//ivpol/validate'],
    ['another version', 'POST', `/v2/prod/${TOKEN}/ivpol/validate`],
    ['another phase', 'POST', at('prod', 'ivpol/delete')],
    ['image-review', 'POST', at('prod', 'image-review')],
    ['a phase with more to its name', 'POST', at('prod', 'ivpol/validated')],
    ['POST of livez', 'POST', '/livez'],
  ])('by %s get it, too', async (_, method, path) => {
    const { app } = setUp()
    const response = await handleRequest(
      app,
      new Request(`https://functions.example${path}`, { method }),
      {},
    )
    expect([response.status, await response.text(), [...response.headers]]).toEqual([404, '', []])
  })

  test('of an unknown cluster leave neither its name nor the token in the log', async () => {
    const { post, lines } = setUp()
    await post(at('nowhere'))
    expect(JSON.stringify(lines)).not.toMatch(new RegExp(`nowhere|${TOKEN}`))
  })
})

describe('routes', () => {
  test.each(['/livez', '/readyz'])('%s needs no tenant', async (path) => {
    const { app, lines } = setUp()
    const response = await handleRequest(app, new Request(`https://functions.example${path}`), {})
    expect([response.status, await response.text(), lines]).toEqual([200, 'ok\n', []])
  })

  test.each([
    ['ivpol/validate', { scope: 'ivpol', policies: [] }],
    ['ivpol/validate/', { scope: 'ivpol', policies: [] }],
    ['ivpol/mutate///', { scope: 'ivpol', policies: [] }],
    ['ivpol/mutate/signed', { scope: 'ivpol', policies: ['signed'] }],
    ['ivpol/validate//signed/other/', { scope: 'ivpol', policies: ['signed', 'other'] }],
    ['ivpol/validate/s%69gned', { scope: 'ivpol', policies: ['signed'] }],
  ])('%s asks the engine for %j', async (rest, expected) => {
    const { post, calls } = setUp()
    await post(at('prod', rest))
    expect(calls).toMatchObject([{ cluster: 'prod', ...expected }])
  })

  test.each([
    ['prod', 'ivpol/validate/missing', ['"missing"']],
    ['prod', 'ivpol/mutate/signed/missing', ['"missing"']],
    ['prod', 'ivpol/validate/Signed', ['"Signed"']],
    ['prod', 'ivpol/validate/toString', ['"toString"']],
    ['prod', 'ivpol/validate/%zz', ['"%zz"']],
    ['prod', 'ivpol/validate/own', ['"own"']],
    ['prod', 'nivpol/validate/signed', ['"signed"']],
    ['few', 'ivpol/validate/other', ['"other"']],
    ['few', 'nivpol/validate/own', ['"own"']],
    ['prod', `ivpol/validate/${'x/'.repeat(9)}`, ['"x"', 'and 4 more']],
  ])(
    'of %s, %s names a policy that is not loaded: all policies are evaluated, and the answer says why',
    async (cluster, rest, words) => {
      const { post, calls, lines } = setUp()
      const { status, review } = await post(at(cluster, rest))
      expect(status).toBe(200)
      const warning = review().auditAnnotations['image-policy-not-loaded']
      expect(review()).toMatchObject({
        uid: UID,
        warnings: [expect.stringContaining('run `countersign sync`')],
      })
      for (const word of words) expect(warning).toContain(word)
      expect(calls).toMatchObject([{ stale: { hasOtherSelectors: false } }])
      expect(lines).toMatchObject([{ notLoaded: expect.stringContaining(words[0] ?? '') }])
    },
  )

  test.each([
    ['prod', 'ivpol/validate', ['signed', 'other', 'shop/own']],
    ['prod', 'nivpol/mutate', ['signed', 'other', 'shop/own']],
    ['few', 'ivpol/validate', ['signed']],
    ['few', 'nivpol/validate', ['signed']],
  ])('of %s, %s may reach the policies %j', async (cluster, rest, keys) => {
    const { post, calls } = setUp()
    const { review } = await post(at(cluster, rest))
    expect(calls.map(({ granted }) => [...(granted ?? [])])).toEqual([keys])
    expect(review().warnings).toBeUndefined()
  })

  test('with a short name ask the engine for every policy that it stands for', async () => {
    const names = [...'abcdefg']
    const { post, calls } = setUpWith(names.map((name) => ({ name })))
    const hashed = nodeHash.sha256(formatHashedNames({ policies: names }))
    const places = { policies: [...names.keys()], signers: undefined }
    await post(at('prod', `ivpol/validate/${formatShortName(hashed, places)}`))
    expect(calls).toMatchObject([{ policies: names }])
  })

  test.each([
    ['turn a denial into a warning while no policy denies', 'Audit', true],
    ['keep a denial, since they stand in for a denying policy', 'Deny', false],
  ])('of a stale trial %s', async (_, action, allowed) => {
    const { post } = setUpWith(
      [
        { name: 'tried', validationActions: ['Audit'] },
        { name: 'added', validationActions: [action] },
      ],
      { engine: { validate: async () => denied('not signed') } },
    )
    const hashes = markTrial(formatUrlHashes({ policySet: 'a', selector: 'b', labelWebhooks: 'c' }))
    const { review } = await post(at('prod', `ivpol/validate/tried/${hashes}`))
    expect(review().allowed).toBe(allowed)
  })

  test('of the other phase do not exist in a function of one phase', async () => {
    const { post } = setUp({ engine: { validate: async () => admitted() } })
    expect((await post(at('prod', 'ivpol/mutate'))).status).toBe(404)
    expect((await post(at('prod', 'ivpol/validate'))).status).toBe(200)
  })
})

describe('bodies', () => {
  test.each([
    'application/json',
    'Application/JSON',
    'application/json; charset=utf-8',
    'application/json ;x=y',
  ])('of type %s are read', async (type) => {
    const { post } = setUp()
    expect((await post(at('prod'), { headers: { 'content-type': type } })).status).toBe(200)
  })

  test.each([
    '',
    'text/plain',
    'application/json-patch+json',
    'application/jsonp',
    'application/yaml',
    'x application/json',
  ])('of type %j are refused with 415 and not read', async (type) => {
    const { post, calls } = setUp()
    const answer = await post(at('prod'), { headers: { 'content-type': type } })
    expect(answer.status).toBe(415)
    expect(answer.text).toBe(`Content-Type must be application/json, is ${JSON.stringify(type)}\n`)
    expect(calls).toEqual([])
  })

  const large = JSON.stringify(review({ object: { kind: 'Pod', padding: 'x'.repeat(200_000) } }))

  test.each<[string, BodyInit, Told]>([
    ['from a stream', large, {}],
    ['as text', '', { body: large }],
    ['as bytes', '', { body: new TextEncoder().encode(large) as Uint8Array<ArrayBuffer> }],
    [
      'in characters of three bytes',
      '',
      { body: large.replaceAll('x', '\u20ac').slice(0, 60_000) },
    ],
  ])('too large %s are denied by their uid', async (_, body, transport) => {
    const { post, calls } = setUp()
    const answer = await post(at('prod'), { body, transport })
    expect(answer.status).toBe(200)
    expect(answer.review()).toMatchObject({
      uid: UID,
      allowed: false,
      status: { code: 413, reason: 'RequestEntityTooLarge' },
    })
    expect(calls).toEqual([])
  })

  test('without an end are left alone after a bounded amount', async () => {
    let sent = 0
    const endless = new ReadableStream<Uint8Array>({
      pull(controller) {
        sent += 65_536
        controller.enqueue(new Uint8Array(65_536).fill(0x20))
      },
    })
    const answer = await setUp().post(at('prod'), { body: endless })
    expect([answer.status, answer.text]).toEqual([
      413,
      'the AdmissionReview is larger than 100000 bytes; make the object smaller, or else a matchCondition in each policy can let it in unchecked\n',
    ])
    expect(sent).toBeLessThan(1_000_000)
  })

  test('that break off are denied by their uid', async () => {
    const text = JSON.stringify(review())
    const broken = new ReadableStream<Uint8Array>({
      start(controller) {
        controller.enqueue(new TextEncoder().encode(text.slice(0, 400)))
      },
      pull(controller) {
        controller.error(new Error('reset'))
      },
    })
    const answer = await setUp().post(at('prod'), { body: broken })
    expect(answer.review()).toMatchObject({ uid: UID, allowed: false, status: { code: 400 } })
  })

  test('that stall are denied by their uid when the time is up', async () => {
    const timers: (() => void)[] = []
    const stalling = new ReadableStream<Uint8Array>({
      start(controller) {
        controller.enqueue(new TextEncoder().encode(JSON.stringify(review()).slice(0, 400)))
      },
      pull: () => {
        timers[0]?.()
        return new Promise(() => undefined)
      },
    })
    const { post } = setUp({
      schedule: (work) => {
        timers.push(work)
        return () => undefined
      },
    })
    const answer = await post(at('prod'), { body: stalling })
    expect(answer.review()).toMatchObject({
      uid: UID,
      allowed: false,
      status: { code: 503, reason: 'ServiceUnavailable' },
    })
  })

  test('that are no UTF-8 are denied by their uid', async () => {
    const bytes = new TextEncoder().encode(JSON.stringify(review()))
    bytes[bytes.length - 4] = 0xff
    const answer = await setUp().post(at('prod'), { body: bytes })
    expect(answer.review()).toMatchObject({ uid: UID, status: { code: 400 } })
  })

  test.each<[string, string]>([
    ['nothing', ''],
    ['no JSON', '{'],
    ['null', 'null'],
    ['a list', '[]'],
    ['no request', '{"apiVersion":"admission.k8s.io/v1","kind":"AdmissionReview"}'],
    ['no uid', JSON.stringify(review({ uid: '' }))],
    ['a uid that is no text', JSON.stringify(review({ uid: 7 }))],
  ])('with %s get 400 and a text', async (_, body) => {
    const { post, calls } = setUp()
    const answer = await post(at('prod'), { transport: { body } })
    expect(answer.status).toBe(400)
    expect(answer.headers).toEqual([['content-type', 'text/plain; charset=utf-8']])
    expect(answer.text.length).toBeGreaterThan(10)
    expect(calls).toEqual([])
  })

  test('that are wrong in several places are denied with every bad path', async () => {
    const { post } = setUp()
    const bad = review({ operation: 'PATCH', kind: { group: 7, version: 'v1' }, userInfo: null })
    const { review: answer } = await post(at('prod'), { body: JSON.stringify(bad) })
    const { status } = answer()
    expect(status.code).toBe(400)
    expect(status.details.causes.map(({ field }: { field: string }) => field)).toEqual([
      'request.kind.group',
      'request.kind.kind',
      'request.operation',
      'request.userInfo',
    ])
  })
})

describe('whatever comes', () => {
  /** A review with some bytes of it replaced, left out or repeated. */
  const damaged = fc
    .tuple(fc.nat(), fc.nat(40), fc.uint8Array({ maxLength: 40 }))
    .map(([at, length, bytes]) => {
      const text = Buffer.from(JSON.stringify(review()))
      const start = at % text.length
      return Buffer.concat([text.subarray(0, start), bytes, text.subarray(start + length)])
    })
  const json = fc.json().map((text) => Buffer.from(text))

  test('the answer is a review that the API server accepts or a text, and only what can be read gets to the engine', async () => {
    const { post, calls } = setUp()
    await fc.assert(
      fc.property(fc.oneof(damaged, json, fc.uint8Array()), async (bytes) => {
        calls.length = 0
        const body = new Uint8Array(bytes)
        const { status, text } = await post(at('prod'), { transport: { body } })
        if (status !== 200) {
          expect([status, calls.length]).toEqual([400, 0])
          return
        }
        const value = parseJson(text)
        const { uid } = JSON.parse(text).response
        expect(readAcceptedResponse(JSON.stringify(value), uid, 'validate').allowed).toBe(
          calls.length === 1,
        )
      }),
      { numRuns: scale(300, 60) },
    )
  })
})
