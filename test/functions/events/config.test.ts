import { describe, expect, test } from 'vitest'
import { configWith, useSinks } from './sinks-setup.ts'

useSinks()

describe('the config of events', () => {
  const errorsOf = (sinks: object[], more: object = {}) => {
    try {
      configWith(sinks, more)
      return []
    } catch (thrown) {
      return (thrown as { errors: { path: string }[] }).errors.map(({ path }) => path)
    }
  }

  test.each<[string, object, string[]]>([
    [
      'an address without TLS',
      { kind: 'http', url: 'http://sink.example.com' },
      ['events.sinks[0].url'],
    ],
    [
      'an address with a login',
      { kind: 'http', url: 'https://u:p@sink.example.com' },
      ['events.sinks[0].url'],
    ],
    [
      'an address with a query',
      { kind: 'http', url: 'https://sink.example.com/?k=1' },
      ['events.sinks[0].url'],
    ],
    ['no address', { kind: 'http' }, ['events.sinks[0].url']],
    ['no bus', { kind: 'eventbridge' }, ['events.sinks[0].bus']],
    [
      'fields of another kind',
      { kind: 'http', url: 'https://s.example', bus: 'b' },
      ['events.sinks[0].bus'],
    ],
    [
      'a source of AWS',
      { kind: 'eventbridge', bus: 'b', source: 'aws.ecr' },
      ['events.sinks[0].source'],
    ],
    [
      'a header that frames the body',
      {
        kind: 'http',
        url: 'https://s.example',
        headers: [{ name: 'Content-Length', valueEnv: 'A' }],
      },
      ['events.sinks[0].headers[0].name'],
    ],
    [
      'the value of a header itself',
      { kind: 'http', url: 'https://s.example', headers: [{ name: 'X', valueEnv: 'Bearer abc' }] },
      ['events.sinks[0].headers[0].valueEnv'],
    ],
  ])('refuses %s', (_, sink, paths) => {
    expect(errorsOf([sink])).toEqual(paths)
  })

  test('refuses a bus that the classic API does not serve, and says how to reach it', () => {
    const bus = `arn:aws:events:eu-west-1:111122223333:event-busv2/audit/${'a'.repeat(25)}`
    expect(() => configWith([{ kind: 'eventbridge', bus }])).toThrow(/rule that forwards/)
  })

  test('refuses statuses and phases that do not exist', () => {
    expect(errorsOf([], { include: ['passed'], phases: ['audit'] })).toEqual([
      'events.include[0]',
      'events.phases[0]',
    ])
  })
})
