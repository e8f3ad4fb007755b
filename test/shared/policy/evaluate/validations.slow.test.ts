import { describe, expect, test } from 'vitest'
import { CEL_PER_CALL_COST } from '#shared/cel/run/frame.ts'
import { pod } from '../review.ts'
import { run } from './setup.ts'
import { broken, no, yes } from './validations-fixtures.ts'

describe('validations', () => {
  test.each<{ name: string; validations: object[]; status: string; message: string }>([
    { name: 'none', validations: [], status: 'pass', message: 'success' },
    {
      name: 'a false before an error',
      validations: [no({ message: 'a' }), broken],
      status: 'fail',
      message: 'a',
    },
    {
      name: 'no message',
      validations: [yes, no()],
      status: 'fail',
      message: 'CEL expression validation failed at index 1',
    },
    {
      name: 'an empty message',
      validations: [no({ message: '' })],
      status: 'fail',
      message: 'CEL expression validation failed at index 0',
    },
    {
      name: 'a message expression instead of the message',
      validations: [no({ message: 'a', messageExpression: '"b " + object.metadata.name' })],
      status: 'fail',
      message: 'b web',
    },
    {
      name: 'an empty message expression',
      validations: [no({ message: 'a', messageExpression: '""' })],
      status: 'fail',
      message: 'CEL expression validation failed at index 0',
    },
    {
      name: 'a message expression that fails',
      validations: [no({ message: 'a', messageExpression: 'object.nothing + ""' })],
      status: 'fail',
      message: 'failed to evaluate message expression: no such key: nothing',
    },
  ])('$name', async ({ validations, status, message }) => {
    expect(await run({ validations })).toMatchObject({ status, message })
  })

  test('an expression that costs too much is an error', async () => {
    const object = { ...pod('a:1'), list: Array.from({ length: 5000 }, (_, i) => i) }
    const validations = [{ expression: 'object.list.all(a, object.list.all(b, a + b >= 0))' }]
    expect(await run({ validations }, { object })).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: 'failed to evaluate policy: operation cancelled: actual cost limit exceeded',
    })
  })

  test('expressions that cost too much together are an error, never a pass', async () => {
    const object = { ...pod('a:1'), list: Array.from({ length: 300 }, () => 1) }
    const validations = Array.from({ length: 40 }, () => ({
      expression: 'object.list.all(a, object.list.all(b, a + b == 2))',
    }))
    const one = await run({ validations: validations.slice(0, 1) }, { object })
    expect(one).toMatchObject({ status: 'pass' })
    expect(await run({ validations }, { object })).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: expect.stringContaining('running out of cost budget'),
      fault: { kind: 'budget' },
    })
    expect(CEL_PER_CALL_COST).toBe(1_000_000)
  })

  test('a variable nobody reads cannot fail, one that is read fails who reads it', async () => {
    const variables = [{ name: 'bad', expression: 'object.nothing' }]
    expect(await run({ variables, validations: [yes] })).toMatchObject({ status: 'pass' })
    expect(await run({ variables, validations: [{ expression: 'variables.bad == 1' }] })).toEqual({
      status: 'error',
      detail: expect.any(String),
      message: expect.stringContaining('no such key: nothing'),
      fault: { kind: 'nested', causes: [{ kind: 'missing-key' }] },
    })
  })

  test('patterns run on RE2', async () => {
    const validations = [
      { expression: 'images.containers.all(i, i.matches("^registry\\\\.test/(?i:APP):[0-9]+$"))' },
    ]
    expect(await run({ validations })).toMatchObject({ status: 'pass' })
  })
})

describe('audit annotations', () => {
  const annotations = (...expressions: string[]) => ({
    auditAnnotations: expressions.map((valueExpression, index) => ({
      key: `k${index}`,
      valueExpression,
    })),
  })

  test.each<{ name: string; spec: object; is: object }>([
    {
      name: 'on a pass',
      spec: annotations('string(object.metadata.name)'),
      is: { status: 'pass', auditAnnotations: { k0: 'web' } },
    },
    {
      name: 'on a failure',
      spec: { ...annotations('"x"'), validations: [{ expression: 'false', message: 'm' }] },
      is: { status: 'fail', message: 'm', auditAnnotations: { k0: 'x' } },
    },
    {
      name: 'empty text and null are left out',
      spec: annotations('""', 'null', '"x"'),
      is: { status: 'pass', auditAnnotations: { k2: 'x' } },
    },
    {
      name: 'one that fails is an error of the policy',
      spec: annotations('object.nothing + ""'),
      is: {
        status: 'error',
        message:
          "failed to evaluate policy: failed to evaluate auditAnnotation 'k0': no such key: nothing",
      },
    },
  ])('$name', async ({ spec, is }) => {
    expect(await run(spec)).toMatchObject(is)
  })
})
