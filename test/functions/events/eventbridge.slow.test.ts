import { describe, expect, test } from 'vitest'
import type { Platform } from '#functions/adapters/ports.ts'
import { SINK_PAUSE_MS } from '#functions/events/queue.ts'
import { createSinks } from '#functions/events/sinks.ts'
import { hideAwsCredentials } from '#test/fakes/aws-machine.ts'
import { eventWith, type Received } from '#test/fakes/sink.ts'
import { configWith, platformWith, sinkServer, useSinks } from './sinks-setup.ts'

useSinks()

const NOTHING: Received = { path: '', headers: {}, body: '' }

describe('an EventBridge sink', () => {
  const keys = { AWS_ACCESS_KEY_ID: 'AKIDEXAMPLE', AWS_SECRET_ACCESS_KEY: 'wJalr' }

  /** Redirects AWS calls to a local server. Tests check the host they were signed for. */
  async function bridge(answer: (received: Received) => object, env: Platform['env'] = keys) {
    const server = await sinkServer((response, received) =>
      response.end(JSON.stringify(answer(received))),
    )
    const urls: string[] = []
    const made = platformWith({
      env,
      fetch: (url, init) => {
        urls.push(url)
        return fetch(server.url, init)
      },
    })
    return { ...made, server, urls }
  }

  const ok = ({ body }: Received) => ({
    FailedEntryCount: 0,
    Entries: JSON.parse(body).Entries.map(() => ({ EventId: 'x' })),
  })

  test.each<[string, object, Platform['env'], string]>([
    ['the region of the config', { region: 'eu-west-1' }, {}, 'events.eu-west-1.amazonaws.com'],
    [
      'the region of the function',
      {},
      { AWS_REGION: 'us-east-2' },
      'events.us-east-2.amazonaws.com',
    ],
    [
      'the region of the ARN',
      { bus: 'arn:aws-cn:events:cn-north-1:111122223333:event-bus/audit' },
      { AWS_REGION: 'us-east-2' },
      'events.cn-north-1.amazonaws.com.cn',
    ],
    ['a sovereign region', { region: 'eusc-de-east-1' }, {}, 'events.eusc-de-east-1.amazonaws.eu'],
    [
      'an isolated region',
      { bus: 'arn:aws-iso-b:events:us-isob-east-1:111122223333:event-bus/audit' },
      {},
      'events.us-isob-east-1.sc2s.sgov.gov',
    ],
  ])('puts entries on its bus in %s', async (_, fields, env, host) => {
    const { platform, server, urls, lines } = await bridge(ok, { ...keys, ...env })
    const sink = { kind: 'eventbridge', bus: 'audit', ...fields }
    const event = eventWith()
    await createSinks(configWith([sink]), platform).deliver([event])
    expect(urls).toEqual([`https://${host}/`])
    const [{ headers, body } = NOTHING] = server.received
    expect(headers['x-amz-target']).toBe('AWSEvents.PutEvents')
    expect(headers.authorization).toMatch(
      /^AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE\/\d{8}\/[a-z0-9-]+\/events\/aws4_request, /,
    )
    const [entry] = JSON.parse(body).Entries
    expect(entry).toMatchObject({ Source: 'countersign', DetailType: 'Image policy pass' })
    expect(entry.EventBusName).toBe(sink.bus)
    expect(entry.Time).toBe(Date.parse(event.time) / 1000)
    expect(JSON.parse(entry.Detail)).toEqual(event)
    expect(lines).toEqual([])
  })

  test('puts ten entries at most, and fewer where they are large', async () => {
    const { platform, server } = await bridge(ok)
    const small = Array.from({ length: 11 }, (_, i) => eventWith({ policy: `p${i}` }))
    const large = ['x', 'y', 'z'].map((policy) =>
      eventWith({ policy, message: policy.repeat(100_000) }),
    )
    const sinks = createSinks(
      configWith([{ kind: 'eventbridge', bus: 'b', region: 'eu-west-1' }]),
      platform,
    )
    await sinks.deliver(small)
    await sinks.deliver(large)
    const sizes = server.received.map(({ body }) => JSON.parse(body).Entries.length)
    expect(sizes).toEqual([10, 1, 2, 1])
  })

  test('tries again only what was not taken', async () => {
    const { platform, server, lines, clock } = await bridge(({ body }) => ({
      FailedEntryCount: body.includes('"late') ? 1 : 0,
      Entries: JSON.parse(body).Entries.map(({ Detail }: { Detail: string }) =>
        Detail.includes('"late"') ? { ErrorCode: 'ThrottlingException' } : { EventId: 'x' },
      ),
    }))
    const sinks = createSinks(
      configWith([{ kind: 'eventbridge', bus: 'b', region: 'eu-west-1' }]),
      platform,
    )
    await sinks.deliver([eventWith({ policy: 'a' }), eventWith({ policy: 'late' })])
    clock.now += SINK_PAUSE_MS
    await sinks.deliver([])
    const policies = server.received.map(({ body }) =>
      JSON.parse(body).Entries.map(({ Detail }: { Detail: string }) => JSON.parse(Detail).policy),
    )
    expect(policies).toEqual([['a', 'late'], ['late']])
    expect(lines.map(({ waiting, dropped }) => [waiting, dropped])).toEqual([
      [1, 0],
      [0, 1],
    ])
  })

  /** The policies of each call when the one at `at` is answered with 400, and a later flush. */
  async function refusedOnce(at: number, body: string, events: ReturnType<typeof eventWith>[]) {
    let calls = 0
    const server = await sinkServer((response) =>
      calls++ === at ? response.writeHead(400).end(body) : response.end('{}'),
    )
    const { platform, clock } = platformWith({
      env: keys,
      fetch: (_, init) => fetch(server.url, init),
    })
    const sink = { kind: 'eventbridge', bus: 'b', region: 'eu-west-1' }
    const sinks = createSinks(configWith([sink]), platform)
    await sinks.deliver(events)
    clock.now += SINK_PAUSE_MS
    await sinks.deliver([])
    return server.received.map(({ body }) =>
      JSON.parse(body).Entries.map(({ Detail }: { Detail: string }) => JSON.parse(Detail).policy),
    )
  }

  test.each([
    ['{"__type":"ThrottlingException","message":"Rate exceeded"}', 2],
    ['{"__type":"com.amazon.coral.availability#ThrottlingException"}', 2],
    ['{"__type":"AccessDeniedException","message":"ThrottlingException"}', 1],
    ['null', 1],
    ['<html>', 1],
  ])('after a 400 with %s has made %i tries', async (body, tries) => {
    expect(await refusedOnce(0, body, [eventWith()])).toHaveLength(tries)
  })

  test('does not repeat what was taken before it was throttled', async () => {
    const large = ['x', 'y', 'z'].map((policy) =>
      eventWith({ policy, message: policy.repeat(100_000) }),
    )
    const calls = await refusedOnce(1, '{"__type":"ThrottlingException"}', large)
    expect(calls).toEqual([['x', 'y'], ['z'], ['z']])
  })

  test.each<[string, object, Platform['env'], string]>([
    [
      'without credentials',
      { region: 'eu-west-1' },
      {},
      'no AWS credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or use a profile or role',
    ],
    ['without a region', {}, keys, 'no region for event bus b'],
  ])('%s says so and makes no call', async (_, fields, env, reason) => {
    hideAwsCredentials()
    const { platform, server, lines } = await bridge(ok, env)
    const sinks = createSinks(configWith([{ kind: 'eventbridge', bus: 'b', ...fields }]), platform)
    await sinks.deliver([eventWith()])
    expect(server.received).toEqual([])
    expect(lines).toMatchObject([{ sink: 'eventbridge b', reason, dropped: 1 }])
  })

  test('takes an answer that is no JSON, or too long, for a failure', async () => {
    const server = await sinkServer((response) => response.end('x'.repeat(100_000)))
    const { platform, lines } = platformWith({
      env: keys,
      fetch: (_, init) => fetch(server.url, init),
    })
    const sink = { kind: 'eventbridge', bus: 'b', region: 'eu-west-1' }
    await createSinks(configWith([sink]), platform).deliver([eventWith()])
    expect(lines).toMatchObject([{ reason: expect.stringContaining('more than'), waiting: 1 }])
  })
})
