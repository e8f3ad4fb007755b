import { describe, expect, test } from 'vitest'
import { admitted } from '#shared/admission/response.ts'
import { AdmissionError } from '#shared/errors.ts'
import { review } from '#test/fakes/review.ts'
import { BASE, NOW, setUp } from './tenants-setup.ts'

describe('limits', () => {
  test('of a body are those of the cluster where they are smaller than the platform\u2019s', async () => {
    const { post } = setUp([
      { ...BASE, name: 'small', limits: { bodyBytes: 65_536 } },
      { ...BASE, name: 'large', limits: { bodyBytes: 7_000_000 } },
    ])
    const body = review({ object: { padding: 'x'.repeat(100_000) } })
    expect((await post('small', {}, body)).answer).toMatchObject({
      allowed: false,
      status: { code: 413 },
    })
    expect((await post('large', {}, body)).answer).toMatchObject({ allowed: true })
    const larger = review({ object: { padding: 'x'.repeat(1_000_000) } })
    expect((await post('large', {}, larger)).answer).toMatchObject({ status: { code: 413 } })
  })

  test('of reviews at once deny what is more, for this cluster alone, until one has ended', async () => {
    let [open, begin] = [() => {}, () => {}]
    const gate = new Promise<void>((resolve) => {
      open = resolve
    })
    const begun = new Promise<void>((resolve) => {
      begin = resolve
    })
    const { post } = setUp(
      [
        { ...BASE, name: 'few', limits: { concurrentReviews: 1 } },
        { ...BASE, name: 'free' },
      ],
      async () => {
        begin()
        await gate
        return admitted()
      },
    )
    const first = post('few')
    await begun
    expect((await post('few')).answer).toMatchObject({
      allowed: false,
      status: {
        code: 429,
        reason: 'TooManyRequests',
        message: 'cluster few has reached limits.concurrentReviews; try again',
      },
    })
    const other = post('free')
    open()
    expect([(await first).answer.allowed, (await other).answer.allowed]).toEqual([true, true])
    expect((await post('few')).answer.allowed).toBe(true)
  })
})

describe('reviews under way', () => {
  const few = [{ ...BASE, name: 'few', limits: { concurrentReviews: 1 } }]

  test.each([
    { name: 'whose flow throws', decide: () => Promise.reject(new TypeError('a bug')) },
    {
      name: 'whose policies cannot be determined',
      decide: () => Promise.reject(new AdmissionError('KMS_UNAVAILABLE', 'KMS is away')),
    },
  ])('one $name is over with its answer', async ({ decide }) => {
    const { post } = setUp(few, decide)
    for (let call = 0; call < 3; call++) {
      expect((await post('few')).answer.status.code).not.toBe(429)
    }
  })

  test('one whose answer or log fails is over, too', async () => {
    const { post } = setUp(few, admitted, {
      log: (record) => {
        if (record.event === 'decision') throw new Error('the log is full')
      },
    })
    for (let call = 0; call < 3; call++) {
      await expect(post('few')).rejects.toThrow(/"internal error/)
    }
  })

  test('one that a platform gave up when its caller hung up counts until its time is over, and not for ever', async () => {
    let [now, begin] = [NOW, () => {}]
    const options = {
      now: () => now,
      // The timers of such a request never fire and its promises never settle.
      schedule: () => () => undefined,
    }
    const stuck = () => {
      begin()
      return new Promise<never>(() => {})
    }
    const { post } = setUp(few, stuck, options)
    const begun = () =>
      new Promise<'begun'>((resolve) => {
        begin = () => resolve('begun')
      })
    for (const later of [0, 31_000]) {
      now += later
      const [start, answered] = [begun(), post('few')]
      expect(await Promise.race([start, answered])).toBe('begun')
      expect((await post('few')).answer.status.code).toBe(429)
    }
  })
})
