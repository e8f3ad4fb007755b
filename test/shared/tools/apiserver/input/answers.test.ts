import { describe, expect, test } from 'vitest'
import { readAnswers } from '#shared/tools/apiserver/input/answers.ts'

describe('an answers file', () => {
  test.each([
    ['a: [allow, timeout]', [{}, { hang: true }]],
    ['a: deny:not today', [{ allowed: false, status: { message: 'not today' } }]],
    ['a: delay:1500ms', [{ delaySeconds: 1.5 }]],
    ['a: http:503', [{ http: { status: 503, body: '' } }]],
    ['a: {allowed: maybe}', [{ allowed: 'maybe' }]],
    ['{"a": {"delaySeconds": 2.0}}', [{ delaySeconds: 2 }]],
  ])('may say %s', (text, script) => {
    const { scripts, errors } = readAnswers('f', text)
    expect({ scripts, errors }).toEqual({ scripts: { a: script }, errors: [] })
  })

  test.each([
    ['- allow', 1, 'expected a map from webhook names'],
    ['a: []', 1, 'at least one answer'],
    ['a:\n- allow\n- alow', 3, 'expected a map, or allow'],
    ['a: delay:-1s', 1, 'expected a map, or allow'],
    ['a:\n  alowed: false', 2, 'unknown field "alowed"; did you mean "allowed"?'],
    ['a:\n  delaySeconds: 3s', 2, 'a number of seconds'],
    ['a:\n  http: {code: 500}', 2, 'status, headers and body'],
  ])('may not say %j', (text, line, message) => {
    expect(readAnswers('f', text).errors).toMatchObject([
      { message: expect.stringContaining(message), place: { line } },
    ])
  })
})
