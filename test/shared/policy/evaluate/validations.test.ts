import { describe, expect, test } from 'vitest'
import { run } from './setup.ts'
import { broken, no, yes } from './validations-fixtures.ts'

describe('validations', () => {
  test.each<{ name: string; validations: object[]; status: string; message: string }>([
    { name: 'all true', validations: [yes, yes], status: 'pass', message: 'success' },
    {
      name: 'the first false decides',
      validations: [yes, no({ message: 'a' }), no({ message: 'b' })],
      status: 'fail',
      message: 'a',
    },
    {
      name: 'an error before a false',
      validations: [broken, no()],
      status: 'error',
      message: 'failed to evaluate policy: no such key: nothing',
    },
  ])('$name', async ({ validations, status, message }) => {
    expect(await run({ validations })).toMatchObject({ status, message })
  })
})
