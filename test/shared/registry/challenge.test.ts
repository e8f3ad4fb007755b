import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { type Challenge, listScopes, parseChallenges } from '#shared/registry/challenge.ts'

function challenge(scheme: string, params: Record<string, string>): Challenge {
  return { scheme, params: new Map(Object.entries(params)) }
}

describe('parseChallenges', () => {
  test.each([
    {
      name: 'the challenge of a token service',
      header:
        'Bearer realm="https://auth.example/token",service="registry.example",scope="repository:a/b:pull"',
      expected: [
        challenge('bearer', {
          realm: 'https://auth.example/token',
          service: 'registry.example',
          scope: 'repository:a/b:pull',
        }),
      ],
    },
    {
      name: 'a comma inside quotes',
      header: 'Bearer realm="x", scope="repository:a:pull,push"',
      expected: [challenge('bearer', { realm: 'x', scope: 'repository:a:pull,push' })],
    },
    {
      name: 'several challenges in one header',
      header: 'Basic realm="a", charset="UTF-8", Bearer realm="b",service=c',
      expected: [
        challenge('basic', { realm: 'a', charset: 'UTF-8' }),
        challenge('bearer', { realm: 'b', service: 'c' }),
      ],
    },
    {
      name: 'schemes without parameters',
      header: 'Negotiate, NTLM , Basic realm="x"',
      expected: [
        challenge('negotiate', {}),
        challenge('ntlm', {}),
        challenge('basic', { realm: 'x' }),
      ],
    },
    {
      name: 'a token68',
      header: 'Negotiate YWJj==, Basic realm=x',
      expected: [
        expect.objectContaining({ scheme: 'negotiate' }),
        challenge('basic', { realm: 'x' }),
      ],
    },
    {
      name: 'space around the equals sign and empty list members',
      header: ' ,, Bearer realm = "x" ,, service="y",',
      expected: [challenge('bearer', { realm: 'x', service: 'y' })],
    },
    {
      name: 'escapes in a quoted string',
      header: 'Basic realm="a\\"b\\\\c"',
      expected: [challenge('basic', { realm: 'a"b\\c' })],
    },
    {
      name: 'names in any case',
      header: 'BEARER Realm="x"',
      expected: [challenge('bearer', { realm: 'x' })],
    },
    {
      name: 'a parameter named like something inherited',
      header: 'Bearer __proto__="x",constructor=y',
      expected: [
        {
          scheme: 'bearer',
          params: new Map([
            ['__proto__', 'x'],
            ['constructor', 'y'],
          ]),
        },
      ],
    },
    { name: 'an empty header', header: '', expected: [] },
    {
      name: 'a bare value with a space',
      header: 'Basic realm=Our Registry, Bearer realm=x',
      expected: [challenge('basic', { realm: 'Our' }), challenge('bearer', { realm: 'x' })],
    },
    {
      name: 'bare values with colons, slashes and actions',
      header: 'Bearer realm=http://a:1/t?a=b,scope=repository:a:pull,push,service=a:1',
      expected: [
        challenge('bearer', {
          realm: 'http://a:1/t?a=b',
          scope: 'repository:a:pull,push',
          service: 'a:1',
        }),
      ],
    },
    {
      name: 'parameters twice',
      header: 'Bearer realm="x",scope="a",REALM="y",scope="b"',
      expected: [challenge('bearer', { realm: 'y', scope: 'a b' })],
    },
    {
      name: 'parameters without a comma',
      header: 'Bearer realm="x" service="y"',
      expected: [challenge('bearer', { realm: 'x', service: 'y' })],
    },
    {
      name: 'a quote that never ends',
      header: 'Bearer realm="x",service="y',
      expected: [challenge('bearer', { realm: 'x', service: '' })],
    },
    { name: 'parameters without a scheme', header: 'realm="x"', expected: [] },
    { name: 'more than 8 KiB', header: `Bearer realm="${'x'.repeat(8192)}"`, expected: [] },
  ])('$name', ({ header, expected }) => {
    expect(parseChallenges(header)).toEqual(expected)
  })

  const word = fc.stringMatching(/^[!#$%&'*+.^_`|~0-9A-Za-z-]{1,12}$/)
  const value = fc.stringMatching(/^[\t -~\u00a0-\u00ff]{0,40}$/)
  const parsed = fc.array(
    fc.oneof(
      fc.record({
        scheme: word.map((text) => text.toLowerCase()),
        params: fc
          .dictionary(
            word.map((text) => text.toLowerCase()),
            value,
            { maxKeys: 5 },
          )
          .map((record) => new Map(Object.entries(record))),
      }),
    ),
    { maxLength: 4 },
  )

  function format(challenges: readonly Challenge[]): string {
    const one = ({ scheme, params }: Challenge): string => {
      const written = [...params].map(
        ([name, text]) => `${name}="${text.replace(/["\\]/g, '\\$&')}"`,
      )
      return [scheme, written.join(', ')].join(' ').trim()
    }
    return challenges.map(one).join(', ')
  }

  test('gives back what was formatted', async () => {
    await fc.assert(
      fc.property(parsed, (challenges) => {
        expect(parseChallenges(format(challenges))).toEqual(challenges)
      }),
    )
  })

  test('never throws, and takes no longer for a header made to be slow', async () => {
    const piece = fc.oneof(
      fc.string(),
      fc.constantFrom('Bearer ', 'realm=', '"', '\\', ',', ' ', '=', '==', 'a', '\t', '\u0000'),
    )
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 60 }), (pieces) => {
        expect(() => parseChallenges(pieces.join(''))).not.toThrow()
      }),
    )
    for (const slow of ['a=', ' ', 'a ', '"\\', 'a==', 'a,', '=']) {
      parseChallenges(`Bearer ${slow.repeat(8000 / slow.length)}`)
      parseChallenges(`Bearer realm="${slow.repeat(8000 / slow.length)}`)
    }
  })
})

test.each([
  ['repository:a:pull repository:b:pull', false, ['repository:a:pull', 'repository:b:pull']],
  ['repository:a:pull,push,delete', false, ['repository:a:pull']],
  ['repository:a:pull,push,delete', true, ['repository:a:pull,push']],
  ['registry:catalog:* repository:a:push', false, []],
  ['aws', false, ['aws']],
])('of the scope %s, with pushing %s, %j is asked for', (scope, mayPush, expected) => {
  expect(listScopes(parseChallenges(`Bearer scope="${scope}"`), mayPush)).toEqual(expected)
})
