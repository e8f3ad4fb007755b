import { describe, expect, test } from 'vitest'
import type { Host, HostAnswer, HostCall } from '#shared/cel/types.ts'
import { evaluate } from '#shared/policy/evaluate.ts'
import { createView } from '#shared/policy/request-view.ts'
import { keyAttestor } from '../documents.ts'
import { pod, review } from '../review.ts'
import { prepared, run, TAGS } from './setup.ts'

/** A host with answers by image, and the calls it got. */
function hostOf(answers: Record<string, HostAnswer | number>): { host: Host; calls: HostCall[] } {
  const calls: HostCall[] = []
  return {
    calls,
    host: (call) => {
      calls.push(call)
      const answer = answers[String(call.args[0])] ?? { kind: 'pending' }
      return typeof answer === 'number' ? { kind: 'value', value: answer } : answer
    },
  }
}

const SIGNED = {
  validations: [
    {
      expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.release]) > 0)',
      message: 'not signed',
    },
  ],
}

describe('host calls', () => {
  const TWO = { object: pod('a.test/xx:1', 'a.test/yy:1') }

  test('what is not known yet is pending, and everything is asked for in one pass', async () => {
    const { host, calls } = hostOf({})
    expect(await run(SIGNED, TWO, host)).toEqual({ status: 'pending' })
    expect(calls).toEqual([
      { name: 'verifyImageSignatures', args: ['a.test/xx:1', ['release']] },
      { name: 'verifyImageSignatures', args: ['a.test/yy:1', ['release']] },
    ])
  })

  test('later validations ask in the same pass', async () => {
    const validations = [
      ...SIGNED.validations,
      { expression: 'images.containers.all(i, getImageData(i).config.os == "linux")' },
    ]
    const { host, calls } = hostOf({})
    expect(await run({ validations }, { object: pod('a.test/xx:1') }, host)).toEqual({
      status: 'pending',
    })
    expect(calls.map(({ name }) => name)).toEqual(['verifyImageSignatures', 'getImageData'])
  })

  test.each<{ name: string; answers: Record<string, HostAnswer | number>; is: object }>([
    {
      name: 'all verified',
      answers: { 'a.test/xx:1': 1, 'a.test/yy:1': 1 },
      is: { status: 'pass', message: 'success', images: ['a.test/xx:1', 'a.test/yy:1'] },
    },
    {
      name: 'one not verified',
      answers: { 'a.test/xx:1': 1, 'a.test/yy:1': 0 },
      is: { status: 'fail', message: 'not signed' },
    },
    {
      name: 'one not verified decides while another is not known',
      answers: { 'a.test/xx:1': 0 },
      is: { status: 'fail', message: 'not signed' },
    },
    {
      name: 'one that could not be checked is an error',
      answers: {
        'a.test/xx:1': 1,
        'a.test/yy:1': { kind: 'error', message: 'failed to get imagedata: no answer' },
      },
      is: {
        status: 'error',
        message: 'failed to evaluate policy: failed to get imagedata: no answer',
      },
    },
    {
      name: 'one that is not known is pending, not passed',
      answers: { 'a.test/xx:1': 1 },
      is: { status: 'pending' },
    },
  ])('$name', async ({ answers, is }) => {
    expect(await run(SIGNED, TWO, hostOf(answers).host)).toMatchObject(is)
  })

  test('a later answer never decides before an earlier one that is not known', async () => {
    const validations = [...SIGNED.validations, { expression: 'false', message: 'later' }]
    expect(await run({ validations }, TWO, hostOf({}).host)).toEqual({ status: 'pending' })
    const error = [...SIGNED.validations, { expression: 'object.nothing == 1' }]
    expect(await run({ validations: error }, TWO, hostOf({}).host)).toEqual({ status: 'pending' })
    const known = hostOf({ 'a.test/xx:1': 0 })
    expect(await run({ validations }, TWO, known.host)).toMatchObject({
      status: 'fail',
      message: 'not signed',
    })
  })

  test('an image that is not the policy’s counts no attestor and nobody is asked', async () => {
    const spec = {
      matchImageReferences: [{ glob: 'b.test/*' }],
      validations: [
        { expression: 'verifyImageSignatures("a.test/xx:1", [attestors.release]) == 0' },
      ],
    }
    expect(await run(spec, TWO)).toMatchObject({ status: 'pass', images: [] })
  })

  test('several attestors are one call', async () => {
    const spec = {
      attestors: [keyAttestor('a'), keyAttestor('b')],
      validations: [
        {
          expression:
            'images.containers.all(i, verifyImageSignatures(i, [attestors.a, attestors.b]) == 2)',
        },
      ],
    }
    const { host, calls } = hostOf({ 'a.test/xx:1': 2 })
    expect(await run(spec, { object: pod('a.test/xx:1') }, host)).toMatchObject({ status: 'pass' })
    expect(calls).toEqual([{ name: 'verifyImageSignatures', args: ['a.test/xx:1', ['a', 'b']] }])
  })

  test('image data is a map', async () => {
    const validations = [
      {
        expression:
          'image.GetMetadata("a.test/xx:1").config.os == "linux" && image.getMetadata("a.test/xx:1") == getImageData("a.test/xx:1")',
      },
    ]
    const { host, calls } = hostOf({
      'a.test/xx:1': { kind: 'value', value: { config: { os: 'linux' } } },
    })
    expect(await run({ validations }, {}, host)).toMatchObject({ status: 'pass' })
    expect(new Set(calls.map(({ name }) => name))).toEqual(new Set(['getImageData']))
  })

  test('variables, messages and audit annotations wait too', async () => {
    const data = 'getImageData("a.test/xx:1").digest'
    const variables = [{ name: 'digest', expression: data }]
    const specs = [
      { variables, validations: [{ expression: 'variables.digest == "d"' }] },
      {
        variables,
        validations: [
          { expression: 'object == null', messageExpression: '"digest " + variables.digest' },
        ],
      },
      { variables, auditAnnotations: [{ key: 'k', valueExpression: 'string(variables.digest)' }] },
    ]
    const known = hostOf({ 'a.test/xx:1': { kind: 'value', value: { digest: 'd' } } })
    const results = []
    for (const spec of specs) {
      expect(await run(spec, {}, hostOf({}).host)).toEqual({ status: 'pending' })
      results.push(await run(spec, {}, known.host))
    }
    expect(results).toMatchObject([
      { status: 'pass' },
      { status: 'fail', message: 'digest d' },
      { status: 'pass', auditAnnotations: { k: 'd' } },
    ])
  })

  test('the host is asked again in every pass, nothing is remembered between them', async () => {
    const policy = await prepared({ ...TAGS, ...SIGNED })
    const subject = createView(review({ object: pod('a.test/xx:1') }))
    expect(evaluate(policy, subject, hostOf({}).host)).toEqual({ status: 'pending' })
    expect(evaluate(policy, subject, hostOf({ 'a.test/xx:1': 1 }).host)).toMatchObject({
      status: 'pass',
    })
    expect(evaluate(policy, subject, hostOf({ 'a.test/xx:1': 0 }).host)).toMatchObject({
      status: 'fail',
    })
  })
})
