import { describe, expect, test } from 'vitest'
import { getUrlHashes } from '#cli/common/webhooks/url-hashes.ts'
import { admitted, denied } from '#shared/admission/response.ts'
import type { EngineCall } from '#shared/engine/types.ts'
import { AdmissionError } from '#shared/errors.ts'
import type { AppOptions } from '#test/fakes/app.ts'
import { hashOf, UID } from '#test/fakes/review.ts'
import { at, BEARER, fakeEngine, policies, SET, setUp } from './webhooks-setup.ts'

describe('time', () => {
  /** A schedule whose clock never runs by itself. */
  function clock() {
    const timers: { work: () => void; ms: number; cancelled: boolean }[] = []
    return {
      timers,
      schedule: (work: () => void, ms: number) => {
        const timer = { work, ms, cancelled: false }
        timers.push(timer)
        return () => {
          timer.cancelled = true
        }
      },
    }
  }

  test.each([
    ['validate', { uid: UID, allowed: false, status: { code: 503, reason: 'ServiceUnavailable' } }],
    [
      'mutate',
      {
        uid: UID,
        allowed: true,
        auditAnnotations: { ...SET, 'mutate-error': 'DEADLINE_EXCEEDED' },
      },
    ],
  ] as const)('%s answers in time when the engine does not', async (phase, expected) => {
    const { schedule, timers } = clock()
    const aborted: boolean[] = []
    const { engine } = fakeEngine({
      [phase]: (_: unknown, { signal }: EngineCall) => {
        aborted.push(signal.aborted)
        for (const { work } of timers) work()
        aborted.push(signal.aborted)
        return new Promise(() => undefined)
      },
    })
    const { post } = setUp({ engine, schedule })
    const answer = await post(at('prod', `ivpol/${phase}?timeout=10s`))
    expect(answer.review()).toMatchObject(expected)
    expect(answer.review().patch).toBeUndefined()
    expect(aborted).toEqual([false, true])
    expect(timers.map(({ ms, cancelled }) => [ms, cancelled])).toEqual([
      [8700, true],
      [8800, true],
    ])
  })

  test('what the engine says after it was told to stop still counts', async () => {
    const { schedule, timers } = clock()
    const { engine } = fakeEngine({
      validate: async () => {
        timers[0]?.work()
        return denied('registry.example did not answer', {
          code: 503,
          reason: 'ServiceUnavailable',
        })
      },
    })
    const answer = await setUp({ engine, schedule }).post(at('prod'))
    expect(answer.review().status.message).toBe('registry.example did not answer')
  })

  test('an engine that fails after its time is up does no harm', async () => {
    const { schedule, timers } = clock()
    let fail = (_: Error) => {}
    const { engine } = fakeEngine({
      validate: () => {
        for (const { work } of timers) work()
        return new Promise((_, reject) => {
          fail = reject
        })
      },
    })
    const answer = await setUp({ engine, schedule }).post(at('prod'))
    fail(new Error('too late'))
    expect(answer.review().status.code).toBe(503)
  })

  test('the platform may give less', async () => {
    const { schedule, timers } = clock()
    await setUp({ schedule }).post(at('prod', 'ivpol/validate?timeout=10s'), {
      transport: { remainingMs: () => 2000 },
    })
    expect(timers[0]?.ms).toBe(1700)
  })
})

describe('errors outside any policy', () => {
  test.each([
    [
      'throws',
      () => {
        throw new TypeError('secret detail')
      },
    ],
    ['rejects', () => Promise.reject(new TypeError('secret detail'))],
  ])('validate denies when the engine %s, without the detail', async (_, validate) => {
    const { engine } = fakeEngine({ validate })
    const { post, lines } = setUp({ engine })
    const answer = await post(at('prod'))
    expect(answer.review()).toEqual({
      uid: UID,
      allowed: false,
      auditAnnotations: SET,
      status: {
        status: 'Failure',
        code: 500,
        reason: 'InternalError',
        message: 'Countersign failed internally; see the function log',
      },
    })
    expect(lines[0]).toMatchObject({
      level: 'error',
      verdict: 'deny',
      error: {
        code: 'INTERNAL',
        message: 'evaluating the validate phase: TypeError: secret detail',
      },
    })
  })

  test('mutate changes nothing and warns', async () => {
    const { engine } = fakeEngine({
      mutate: () => Promise.reject(new AdmissionError('KMS_REFUSED', 'no')),
    })
    const answer = await setUp({ engine }).post(at('prod', 'ivpol/mutate'))
    expect(answer.review()).toEqual({
      uid: UID,
      allowed: true,
      warnings: ['images were not pinned: the mutate phase did not finish'],
      auditAnnotations: { ...SET, 'mutate-error': 'KMS_REFUSED' },
    })
  })

  test('a patch never leaves validate', async () => {
    const patch = [{ op: 'remove', path: '/spec' }] as const
    const { engine } = fakeEngine({ validate: async () => admitted({ patch }) })
    expect((await setUp({ engine }).post(at('prod'))).review()).toEqual({
      uid: UID,
      allowed: true,
      auditAnnotations: SET,
    })
  })
})

describe('the log', () => {
  test('has one line per decision, with no token and no object in it', async () => {
    const { engine } = fakeEngine({
      validate: async () => ({
        ...denied('no signature'),
        record: { policies: { signed: 'fail' }, images: 1, registryCalls: 0 },
      }),
    })
    const { post, lines } = setUp({ engine })
    const trace = '4bf92f3577b34da6a3ce929d0e0e4736'
    const hashes = await getUrlHashes({ policies })
    await post(at('prod', `ivpol/validate/signed/${hashes}?timeout=5s`), {
      headers: {
        traceparent: `00-${trace}-00f067aa0ba902b7-01`,
        authorization: `Bearer ${BEARER}`,
      },
    })
    const user = hashOf('prod\nalice').slice(0, 16)
    expect(lines).toEqual([
      {
        level: 'info',
        event: 'decision',
        cluster: 'prod',
        phase: 'validate',
        scope: 'ivpol',
        asked: ['signed'],
        uid: UID,
        operation: 'CREATE',
        kind: 'v1/Pod',
        namespace: 'shop',
        name: 'web',
        user,
        verdict: 'deny',
        code: 403,
        message: 'no signature',
        policies: { signed: 'fail' },
        images: 1,
        registryCalls: 0,
        trace,
        deployment: 'ffffffffffff',
        cause: 'rejected',
        policySet: SET['image-policy-set'],
        timeoutMs: 3700,
        ms: 0,
      },
    ])
  })

  test('has a line for a body that could not be read', async () => {
    const { post, lines } = setUp()
    await post(at('prod'), { transport: { body: '{' } })
    expect(lines).toMatchObject([
      { cluster: 'prod', verdict: 'unreadable', code: 400, error: { code: 'JSON_INVALID' } },
    ])
  })
})

test('a log that fails after the decision gives 500, logged once, and no admission', async () => {
  const errors: unknown[] = []
  const log: AppOptions['log'] = (record) => {
    if (record.event === 'decision') throw new Error('the log is broken')
    errors.push(record.event)
  }
  const { status, text } = await setUp({ log }).post(at('prod'))
  expect([status, text, errors]).toEqual([500, 'internal error\n', ['fault']])
})
