import { describe, expect, it } from 'vitest'
import type { ChainResult } from '#shared/tools/apiserver/types.ts'
import { play } from './play.ts'
import { SCENARIOS } from './scenarios/all.ts'
import {
  AGAIN,
  adds,
  callsIn,
  covers,
  IGNORE,
  KITE,
  labels,
  MAP,
  metadata,
  POD,
  patches,
  playScenario,
  type Row,
  selects,
  staged,
} from './scenarios/scenario.ts'

function summary(result: ChainResult): string {
  return [result.status.code, ...callsIn(result).map(({ webhook }) => webhook.split('.')[0])].join(
    ' ',
  )
}

const EXEC = {
  operation: 'CONNECT',
  subresource: 'exec',
  existing: [POD],
  object: { command: ['sh'] },
} satisfies Partial<Row[1]>
const TERMINATING = {
  ...POD,
  metadata: {
    ...metadata,
    deletionTimestamp: '2026-01-01T00:00:00Z',
    deletionGracePeriodSeconds: 30,
  },
}
const times = <T>(length: number, make: (index: number) => T) =>
  Array.from({ length }, (_, index) => make(index))

/** What a real API server answers only by chance, with a node, or after a long time. */
const OFFLINE: Row[] = [
  [
    'megabytes of garbage are not parsed',
    { hooks: { a: { says: { http: { body: '['.repeat(2_000_000) } } } } },
    '500 a',
    'not a JSON object',
  ],
  [
    'a patch cannot have operations without bound',
    { hooks: { a: { says: { patch: `[${'{},'.repeat(50_000)}{}]` } } } },
    '500 a',
    'cannot be simulated',
  ],
  [
    'a CONNECT shows its options, which no objectSelector matches',
    { ...EXEC, hooks: { a: selects('x', 'DoesNotExist'), v: {} } },
    '200 v',
    'PodExecOptions',
  ],
  [
    'an unscheduled Pod passes admission twice on its way out',
    { hooks: { v: {} }, existing: [POD], operation: 'DELETE' },
    '200 v v',
  ],
  [
    'a terminating Pod is not admitted again',
    { hooks: { v: {} }, existing: [TERMINATING], operation: 'DELETE' },
    '200',
    'terminating already',
  ],
  [
    'a placeholder for a CA fails before the call',
    { hooks: { a: { clientConfig: { url: 'https://hooks.test', caBundle: 'Cg==' } } } },
    '500',
    'unable to parse bytes as PEM block',
  ],
  ['a subresource that does not exist is not found', { hooks: {}, subresource: 'none' }, '404'],
  ['a ConfigMap takes no CONNECT', { hooks: {}, operation: 'CONNECT' }, '405'],
  [
    'an object that keeps changing times out',
    {
      hooks: { v: { says: times(20, (n) => ({ touch: { data: { n: `${n}` } } })) } },
      existing: [MAP],
      operation: 'DELETE',
    },
    `504${' v'.repeat(10)}`,
  ],
  [
    'a patch cannot nest an object without bound',
    {
      object: KITE,
      hooks: {
        a: patches(
          ...times(14, (n) => ({ op: 'copy', from: '/spec', path: `/spec${'/a'.repeat(2 ** n)}` })),
        ),
      },
    },
    '500 a',
  ],
  [
    'a patch cannot grow an object without bound',
    {
      object: KITE,
      hooks: {
        a: adds('/spec/a', 'x'.repeat(1_400_000)),
        ...Object.fromEntries(
          times(9, (n) => [`c${n}`, patches({ op: 'copy', from: '/spec/a', path: `/spec/${n}` })]),
        ),
      },
    },
    '500 a c0 c1 c2 c3 c4',
  ],
]

describe.each(Object.entries({ ...SCENARIOS, edges: OFFLINE }))('the chain: %s', (_, rows) => {
  it.for(rows)('%s', async ([, scenario, expected, part]) => {
    const result = await playScenario(scenario)
    expect(summary(result)).toBe(expected)
    expect(result.verdict).toBe(expected.startsWith('2') ? 'admitted' : 'refused')
    if (part) expect(JSON.stringify({ ...result, headers: result.warnings })).toContain(part)
  })
})

describe('simulated time', () => {
  const hangs = { ...IGNORE, says: { hang: true } }
  const denies = (delaySeconds: number) => ({ says: { delaySeconds, allowed: false } })
  it.for<[string, Row[1], number, number, string, string?]>([
    ['mutating calls add up', { hooks: { a: hangs, b: hangs } }, 201, 20, '10s 10s'],
    ['validating calls overlap', { hooks: { v: hangs, v2: hangs } }, 201, 10, '10s 10s'],
    [
      'a write ends after 34 s, also under Ignore',
      { hooks: { a: hangs, b: hangs, c: hangs, v: hangs } },
      504,
      34,
      '10s 10s 10s 4s',
      'v',
    ],
    [
      'a CONNECT has a minute',
      { ...EXEC, hooks: { a: hangs, b: hangs, c: hangs, v: hangs } },
      200,
      40,
      '10s 10s 10s 10s',
    ],
    [
      "the client's limit is rounded up for the webhook",
      { hooks: { a: hangs }, timeoutMs: 1500 },
      504,
      1.5,
      '2s',
      'a',
    ],
    [
      'the earliest denial is heard after the slowest',
      { hooks: { v: denies(3), v2: denies(1) } },
      400,
      3,
      '10s 10s',
      'v2',
    ],
    [
      'a denial that comes too late is lost',
      { hooks: { v: { ...IGNORE, ...denies(11) } } },
      201,
      10,
      '10s',
    ],
  ])('%s', async ([, scenario, code, seconds, told, cause]) => {
    const result = await playScenario(scenario)
    expect([result.status.code, result.ms / 1000]).toEqual([code, seconds])
    expect(
      callsIn(result)
        .map(({ url }) => url.split('=')[1])
        .join(' '),
    ).toBe(told)
    expect(result.steps[result.refusedAt ?? -1]?.name).toBe(cause && `${cause}.hooks.test`)
  })
})

describe('a cluster from files', () => {
  const site = { namespace: 'default', origin: 'https://hooks.test', caBundle: '' }
  const { objects, configurations } = staged(
    { hooks: { a: { ...IGNORE, ...covers() }, v: {} } },
    site,
  )
  const [mutating] = configurations
  const cluster = [...objects, ...configurations]

  it.each([
    ['a webhook that cannot be asked leaves the verdict open, also under Ignore', {}, 'undecided'],
    ['a denial decides although another webhook cannot be asked', { allowed: false }, 'refused'],
  ])('%s', async (_, answer, verdict) => {
    const result = await play(cluster, { object: MAP }, { answers: { 'v.hooks.test': answer } })
    expect(result.verdict).toBe(verdict)
  })

  it('calls configurations in the order of their names', async () => {
    const copies = ['b', 'a-b', 'a'].map((name) => ({ ...mutating, metadata: { name } }))
    const result = await play([...objects, ...copies], { object: MAP })
    expect(callsIn(result).map(({ configuration }) => configuration)).toEqual(['a', 'a-b', 'b'])
  })

  it('takes sideEffects Unknown only from a dump, and then refuses a dry run', async () => {
    const webhook = { ...mutating?.webhooks[0], sideEffects: 'Unknown' }
    const written = { ...mutating, webhooks: [webhook, webhook] }
    const dumped = [...objects, { ...written, metadata: { name: 'old', uid: '1' } }]
    await expect(play([written], { object: MAP })).rejects.toThrow('Unsupported value')
    expect(summary(await play(dumped, { object: MAP }))).toBe('201 a a')
    const { status } = await play(dumped, { object: MAP, dryRun: true })
    expect(status.message).toBe('admission webhook "a.hooks.test" does not support dry run')
  })

  it('calls no webhook about a webhook configuration', async () => {
    expect(summary(await play(cluster, { object: { ...mutating, metadata } }))).toBe('201')
  })

  it('calls each of 300 webhooks at most twice', async () => {
    const hooks = Object.fromEntries(
      times(300, (n) => [`h${n}`, { ...AGAIN, ...labels('last', `${n}`) }]),
    )
    expect(callsIn(await playScenario({ hooks }))).toHaveLength(600)
  })

  it.each([
    ['a namespace that was not given', configurations, 'namespace default'],
    ['a misspelled field', [{ ...mutating, webhook: [] }], 'unknown field "webhook"'],
  ])('says what it assumes about %s', async (_, given, text) => {
    expect((await play(given, { object: MAP })).assumptions.join()).toContain(text)
  })

  it.each([
    ['two different objects of one name', [MAP, { ...MAP, data: {} }], 'differs from another'],
    ['an object without metadata', [{ ...MAP, metadata: null }], 'metadata.name: Required value'],
    ['a kind without its CRD', [KITE], 'needs its CustomResourceDefinition'],
    ['a field of the wrong type', [{ ...mutating, webhooks: 1 }], 'cannot unmarshal number'],
    ['an invalid webhook', [{ ...mutating, webhooks: [{}] }], 'webhooks[0].name: Required value'],
  ])('refuses %s', async (_, given, text) => {
    await expect(play(given, { object: POD })).rejects.toThrow(text)
  })
})
