import { describe, expect, test } from 'vitest'
import { loadRuntime, preparePolicy } from '#shared/policy/prepare.ts'
import { compiledPolicy } from '../documents.ts'

describe('preparePolicy', () => {
  test.each([
    { name: 'an ordinary policy needs nothing more', expression: '"a" in ["a"]', parts: [] },
    {
      name: 'a pattern needs the regex engine',
      expression: '"a".matches(object.kind)',
      parts: ['regex'],
    },
    {
      name: 'a function few policies use needs the library',
      expression: 'isIP(object.kind)',
      parts: ['library'],
    },
    {
      name: 'both may be needed, also in a macro',
      expression: '["a"].all(x, x.matches("a") && isQuantity(x))',
      parts: ['library', 'regex'],
    },
  ])('$name', async ({ expression, parts }) => {
    const policy = await compiledPolicy({ validations: [{ expression }] })
    expect(Object.keys(await loadRuntime(policy)).sort()).toEqual(parts)
  })

  test('refuses a policy whose programs cannot be made', async () => {
    const policy = await compiledPolicy({ validations: [{ expression: 'isImage("a")' }] })
    const text = JSON.stringify(policy)
      .replaceAll('isImage', 'nobody')
      .replaceAll('is_image_string', 'nobody_string')
    expect(() => preparePolicy(JSON.parse(text))).toThrow(
      expect.objectContaining({ code: 'CEL_PROGRAM' }),
    )
  })
})
