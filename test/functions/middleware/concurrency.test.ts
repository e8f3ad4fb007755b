import { gzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { InFlightReviews, SLOW_BODY_MS } from '#functions/middleware/concurrency.ts'
import type { Bindings, BodySource } from '#functions/middleware/http.ts'
import { admitted } from '#shared/admission/response.ts'
import { utf8 } from '#shared/bytes.ts'
import { MAX_BODY_BYTES } from '#shared/limits/review.ts'
import { MIB } from '#shared/limits/units.ts'
import { appWithEngine, DENYING_POLICY } from '#test/fakes/app.ts'
import { arrayOf, JSON_SHAPES } from '#test/fakes/json-shapes.ts'
import { hashOf, review, UID } from '#test/fakes/review.ts'

const TOKEN = 'tokentokentokentokentokentoken22'
const SMALL = JSON.stringify(review())
const withJson = (json: string) =>
  JSON.stringify(review({ object: { padding: '?' } })).replace('"?"', json)
/** Two of these fit into a cluster's share of 8 MiB, and a third does not. */
const LARGE = withJson(`"${'x'.repeat(550_000)}"`)
const FULL = {
  uid: UID,
  allowed: false,
  status: {
    code: 429,
    message:
      'this instance is at its memory limit of 8 MiB for concurrent reviews and cannot accept this review of cluster a; try again',
  },
}

/** An app with 8 MiB for reviews. Those that it evaluates wait until `finish` is called. */
function instance() {
  const clock = { now: 0 }
  const now = () => clock.now
  const waiting: (() => void)[] = []
  let onEvaluate = () => {}
  const flow = async () => {
    onEvaluate()
    await new Promise<void>((resolve) => waiting.push(resolve))
    return admitted()
  }
  const config = parseConfig({
    policies: 'policies',
    endpoint: 'https://admission.example.com',
    outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
    clusters: ['a', 'b', 'c'].map((name) => ({ name, tokens: [hashOf(TOKEN)] })),
  })
  const app = appWithEngine({
    deployment: { config, policies: [DENYING_POLICY], hash: 'f'.repeat(64) },
    engine: { mutate: flow, validate: flow },
    hash: nodeHash,
    maxBodyBytes: MAX_BODY_BYTES,
    inFlight: new InFlightReviews(now, 8 * MIB),
    now,
    log: () => undefined,
    schedule: () => () => undefined,
  })
  const answers: Promise<unknown>[] = []
  /** Resolves with `evaluated`, or with the answer to a review that was not. */
  const send = (
    body: Bindings['body'],
    { cluster = 'a', phase = 'validate', token = TOKEN } = {},
  ) =>
    new Promise<unknown>((resolve) => {
      onEvaluate = () => resolve('evaluated')
      const url = `https://x/v1/${cluster}/${token}/ivpol/${phase}`
      const headers = new Map([['content-type', 'application/json']])
      const answer = app.fetch({ method: 'POST', url, headers }, { body })
      answers.push(answer)
      void answer.then(({ status, body }) =>
        resolve(status === 200 ? JSON.parse(body).response : status),
      )
    })
  /** Sends the same review until one is refused, and counts those before it. */
  const fill = async (body: string, cluster = 'a') => {
    let count = 0
    while (count < 1000 && (await send(body, { cluster })) === 'evaluated') count++
    return count
  }
  const finish = async () => {
    for (const resolve of waiting.splice(0)) resolve()
    await Promise.all(answers)
  }
  /** Sends the beginning of a body. The function that it returns ends the body and gives the answer. */
  const stall = async (text: string) => {
    let end = () => {}
    let answer: Promise<unknown> | undefined
    await new Promise<void>((sent) => {
      answer = send(async (take) => {
        take(utf8(text))
        sent()
        await new Promise<void>((resolve) => {
          end = resolve
        })
      })
    })
    return () =>
      new Promise<unknown>((resolve) => {
        onEvaluate = () => resolve('evaluated')
        void answer?.then(resolve)
        end()
      })
  }
  return { clock, send, fill, finish, stall }
}

/** A body in pieces, as it arrives without a Content-Length. */
function inChunks(text: string, size: number): BodySource {
  const bytes = utf8(text)
  return async (take) => {
    for (let at = 0; at < bytes.length; at += size) take(bytes.subarray(at, at + size))
  }
}

describe('when large reviews fill the memory', () => {
  test.each([
    { name: 'validate denies another', body: LARGE, expected: FULL },
    {
      name: 'validate denies one that comes in chunks',
      body: inChunks(LARGE, 9000),
      expected: FULL,
    },
    {
      name: 'mutate leaves another unchanged',
      body: LARGE,
      phase: 'mutate',
      expected: { allowed: true, auditAnnotations: { 'mutate-error': 'TOO_MANY_REVIEWS' } },
    },
  ])('$name', async ({ body, phase, expected }) => {
    const { send, fill } = instance()
    expect(await fill(LARGE)).toBe(2)
    expect(await send(body, { ...(phase && { phase }) })).toMatchObject(expected)
  })

  test('one whose uid is not at its beginning gets HTTP 429', async () => {
    const { send, fill } = instance()
    await fill(LARGE)
    expect(await send(LARGE.replace('{', '{"first":0,'))).toBe(429)
  })

  test.each(['a', 'b'])('a small review of cluster %s is evaluated', async (cluster) => {
    const { send, fill } = instance()
    await fill(LARGE)
    expect(await send(SMALL, { cluster })).toBe('evaluated')
  })

  test('all of it is free again once they are answered', async () => {
    const { fill, finish } = instance()
    const before = [await fill(LARGE), await fill(SMALL)]
    await finish()
    expect([await fill(LARGE), await fill(SMALL)]).toEqual(before)
  })

  test('those that the platform dropped count until their deadline', async () => {
    const { clock, fill } = instance()
    await fill(LARGE)
    clock.now += 9000
    expect(await fill(LARGE)).toBe(0)
    clock.now += 1000
    expect(await fill(LARGE)).toBe(2)
  })
})

test('clusters that send reviews of every size until they are refused leave room for the next', async () => {
  const { send, fill } = instance()
  for (const cluster of ['a', 'b']) {
    await fill(LARGE, cluster)
    expect(await fill(SMALL, cluster)).toBeLessThan(1000)
  }
  expect(await send(SMALL, { cluster: 'c' })).toBe('evaluated')
})

describe('a body counts by what it takes when it is parsed', () => {
  test.each([
    ['empty objects', 300_000],
    ['nested arrays', 80_000],
    ['keys that occur once', 280_000],
    ['doubles', 350_000],
    ['numeric keys', 6000],
    ['rising numeric keys', 6000],
    ['escaped numeric keys', 12_000],
  ])('%s in %i bytes are too much, and the same text in a string is not', async (shape, chars) => {
    const json = arrayOf(JSON_SHAPES[shape]!, chars, true)
    const { send } = instance()
    expect(await send(withJson(json))).toMatchObject({
      allowed: false,
      status: { code: 413, message: expect.stringContaining('allows one review 6 MiB') },
    })
    expect(await send(withJson(JSON.stringify(json)))).toBe('evaluated')
  })

  test('a string that ends in a backslash does not hide what follows it', async () => {
    const json = `["\\\\",${arrayOf(() => '{}', 300_000, false)}]`
    expect(await instance().send(withJson(json))).toMatchObject({ status: { code: 413 } })
  })

  test('a compressed one is not unpacked', async () => {
    expect(await instance().send(new Uint8Array(gzipSync(LARGE)))).toBe(400)
  })

  test('one that comes byte by byte counts by its pieces', async () => {
    const body = inChunks(withJson(`"${'x'.repeat(20_000)}"`), 1)
    expect(await instance().send(body)).toMatchObject({ uid: UID, allowed: false })
  })
})

describe('a sender', () => {
  const ALMOST_ALL = withJson(`"${'x'.repeat(5 * MIB)}`)

  test('without the token has nothing read', async () => {
    let isRead = false
    const body = async () => {
      isRead = true
    }
    expect([await instance().send(body, { token: 'wrong' }), isRead]).toEqual([404, false])
  })

  test('that stalls holds no more than it has sent', async () => {
    const { stall, fill } = instance()
    for (let count = 0; count < 100; count++) await stall(LARGE.slice(0, 200))
    expect(await fill(LARGE)).toBe(2)
  })

  test('that is slow loses its memory to a review that needs it, and is denied', async () => {
    const { clock, stall, fill } = instance()
    const end = await stall(ALMOST_ALL)
    expect(await fill(LARGE, 'b')).toBe(0)
    clock.now += SLOW_BODY_MS
    expect(await fill(LARGE, 'b')).toBe(2)
    expect(await end()).toMatchObject(FULL)
  })

  test('that is slow is evaluated if nobody needs its memory', async () => {
    const { clock, stall, send } = instance()
    const end = await stall(LARGE)
    clock.now += SLOW_BODY_MS
    expect(await send(LARGE, { cluster: 'b' })).toBe('evaluated')
    expect(await end()).toBe('evaluated')
  })
})
