import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { parseConfig } from '#cli/config/parse.ts'
import { SECRET_TRIES } from '#functions/adapters/secrets/source.ts'
import { MIN_READ_INTERVAL_MS } from '#functions/adapters/secrets/store.ts'
import { readVariable, withSecrets } from '#functions/adapters/variables.ts'
import { ANSWERED, withTimeout } from '#shared/timeout.ts'
import { minimal } from '#test/cli/config/parse-setup.ts'
import { type SecretService, startSecrets } from '#test/fakes/secrets.ts'
import { holdTimers, useHeldTimers } from '#test/fakes/timers.ts'
import { FULL_ONLY } from '#test/runner/full.ts'

// Only a read that hangs may time out. The pause after a throttled one is shorter than a second.
useHeldTimers((ms) => ms >= 1000 && aws.failure !== 'hang')

const REFRESH_MS = 300_000
const MAX_AGE_MS = 3_600_000
const DENIED = { status: 400, type: 'AccessDeniedException' }

let aws: SecretService
beforeEach(async () => {
  aws = await startSecrets()
  aws.values.set('tokens', { a: 's3cr3t-a', b: 's3cr3t-b' }).set('/app/c', ' s3cr3t-c\n')
})
afterEach(() => aws.close())

function start(env: Record<string, string> = {}) {
  const config = parseConfig({
    ...minimal,
    registries: {
      credentials: [
        { host: 'a.shop.test', usernameEnv: 'A', passwordEnv: 'B' },
        { host: 'c.shop.test', usernameEnv: 'C', passwordEnv: 'D' },
      ],
      secrets: [{ name: 'pull', dockerConfigEnv: 'DOCKER' }],
    },
    kms: { google: { serviceAccountKeyEnv: 'GOOGLE' } },
    secrets: {
      variables: {
        A: { secretsManager: 'tokens', key: 'a' },
        B: { secretsManager: 'tokens', key: 'b' },
        C: { parameter: '/app/c' },
        D: { secretsManager: 'tokens', key: 'd' },
        DOCKER: { secretsManager: 'tokens', key: 'docker' },
        GOOGLE: { secretsManager: 'tokens', key: 'google' },
      },
    },
  })
  const clock = { now: 0 }
  const logged: Record<string, unknown>[] = []
  const platform = withSecrets(config, {
    env: { ...aws.env, ...env },
    now: () => clock.now,
    log: (record: Record<string, unknown>) => void logged.push(record),
  })
  const read = (name: string, { signal = new AbortController().signal, wasRefused = false } = {}) =>
    readVariable(platform, name, signal, wasRefused).catch(
      (error: { code: string; message: string }) => `${error.code}: ${error.message}`,
    )
  return { clock, logged, read }
}

test('only the source that is needed is read, once for all of its variables', async () => {
  const { read } = start({ A: 'from the environment', SEAL: 'plain' })
  expect([await read('SEAL'), aws.reads.length]).toEqual(['plain', 0])
  const request = { signal: new AbortController().signal }
  expect(await Promise.all([read('A', request), read('B', request)])).toEqual([
    's3cr3t-a',
    's3cr3t-b',
  ])
  expect([await read('A'), aws.reads]).toEqual(['s3cr3t-a', ['tokens']])
  expect(await read('C')).toBe('s3cr3t-c')
})

test('a request does not depend on the read of another, which may be cancelled', async () => {
  const { read } = start()
  const other = new AbortController()
  const both = Promise.all([read('A', { signal: other.signal }), read('A')])
  other.abort()
  expect(await both).toEqual([expect.stringMatching(/^DEADLINE_EXCEEDED/), 's3cr3t-a'])
})

describe.each([
  ['a first read', 'secret-unavailable', undefined],
  ['a refresh', 'secret-stale', 2 * REFRESH_MS],
])('%s', (_, event, ageMs) => {
  test.each<[string, unknown, number, string[]]>([
    ['that is cancelled with its review raises no alarm', ANSWERED, 900, []],
    ['that began just before the deadline raises no alarm', undefined, 499, []],
    ['that the deadline ends after a long wait is logged', undefined, 500, [event]],
  ])('%s', async (_, reason, waitedMs, events) => {
    const { read, clock, logged } = start()
    // Reading any variable loads the store.
    await read(ageMs === undefined ? 'A' : 'C')
    clock.now += ageMs ?? 0
    const review = new AbortController()
    let reading: Promise<string> | undefined
    // A login or a key service reads with the signal of its own call.
    const call = withTimeout(review.signal, 60_000, 'a call', (signal) => {
      reading = read('C', { signal })
      return reading
    })
    clock.now += waitedMs
    review.abort(reason)
    await Promise.allSettled([call, reading])
    expect(await read('C')).toBe('s3cr3t-c')
    expect(logged.map((line) => line.event)).toEqual(events)
  })
})

test('a cancelled refresh is made up for by the next request', async () => {
  const { read, clock } = start()
  await read('C')
  aws.values.set('/app/c', 'rotated')
  clock.now = 2 * REFRESH_MS
  expect(await read('C', { signal: AbortSignal.abort(ANSWERED) })).toBe('s3cr3t-c')
  expect(await read('C')).toBe('rotated')
})

test('a new value is used after refreshSeconds, and logged without it', async () => {
  const { read, clock, logged } = start()
  await read('C')
  aws.values.set('/app/c', 'rotated')
  clock.now = REFRESH_MS - 1
  expect(await read('C')).toBe('s3cr3t-c')
  clock.now = REFRESH_MS
  expect(await read('C')).toBe('rotated')
  expect(logged).toEqual([
    { level: 'info', event: 'secret-changed', source: 'SSM parameter /app/c' },
  ])
})

test.each([
  ['has just become due serves the others', REFRESH_MS, 's3cr3t-c'],
  ['is long overdue serves nobody', 2 * REFRESH_MS, 'rotated'],
])('while one request reads, a value that %s', async (_, ageMs, second) => {
  const { read, clock } = start()
  await read('C')
  aws.values.set('/app/c', 'rotated')
  clock.now = ageMs
  expect(await Promise.all([read('C'), read('C')])).toEqual(['rotated', second])
})

test('variables that are read together come from one version, also as it becomes due', async () => {
  const { read, clock } = start()
  await read('A')
  aws.values.set('tokens', { a: 'new-a', b: 'new-b' })
  const request = { signal: new AbortController().signal }
  const first = read('A', request)
  clock.now = REFRESH_MS
  expect(await Promise.all([first, read('B', request)])).toEqual(['s3cr3t-a', 's3cr3t-b'])
  expect(await read('B', request)).toBe('new-b')
})

test('a refused value is read again early, but not for each refusal', async () => {
  const { read, clock } = start()
  await read('C')
  aws.values.set('/app/c', 'rotated')
  clock.now = MIN_READ_INTERVAL_MS - 1
  expect(await read('C', { wasRefused: true })).toBe('s3cr3t-c')
  clock.now = MIN_READ_INTERVAL_MS
  for (const _ of [1, 2, 3]) expect(await read('C', { wasRefused: true })).toBe('rotated')
  expect(aws.reads).toHaveLength(2)
})

describe('requests that are refused together', () => {
  async function rotate() {
    const { read, clock } = start()
    await read('C')
    aws.values.set('/app/c', 'rotated')
    clock.now = MIN_READ_INTERVAL_MS
    return (signal = new AbortController().signal) => read('C', { signal, wasRefused: true })
  }

  test('all get the new value from one read', async () => {
    const reread = await rotate()
    expect(await Promise.all([reread(), reread(), reread()])).toEqual(Array(3).fill('rotated'))
    expect(aws.reads).toHaveLength(2)
  })

  test('get it although the request that began the read has ended', async () => {
    const reread = await rotate()
    const first = new AbortController()
    const all = Promise.all([reread(first.signal), reread(), reread()])
    first.abort()
    expect((await all).slice(1)).toEqual(['rotated', 'rotated'])
  })

  test('wait no longer than their own deadlines', async () => {
    const reread = await rotate()
    const both = await Promise.all([reread(), reread(AbortSignal.abort())])
    expect(both).toEqual(['rotated', expect.stringMatching(/^DEADLINE_EXCEEDED/)])
  })
})

describe('a half-written version', () => {
  const docker = (password: string) => ({ auths: { 'a.shop.test': { username: 'u', password } } })
  const google = (secret: string) => ({
    type: 'authorized_user',
    client_id: 'id',
    client_secret: secret,
    refresh_token: 'token',
  })
  const version = (mark: string) => ({
    a: `${mark}-a`,
    b: `${mark}-b`,
    d: `${mark}-d`,
    docker: docker(mark),
    google: google(mark),
  })

  test.each<[string, string, object]>([
    ['an empty key', 'B', { b: '' }],
    ['a missing key', 'B', { b: undefined }],
    ['a key that is null', 'B', { b: null }],
    ['a new user without its password', 'A', { b: '' }],
    ['a Docker config that is cut off', 'DOCKER', { docker: '{"auths": {"s3cr3t' }],
    ["an empty object for Google's key", 'GOOGLE', { google: {} }],
  ])('with %s leaves the last value, and is read again within seconds', async (_, name, fault) => {
    const { read, clock, logged } = start()
    aws.values.set('tokens', version('s3cr3t-1'))
    await read(name)
    aws.values.set('tokens', { ...version('s3cr3t-2'), ...fault })
    clock.now = REFRESH_MS
    expect(await read(name)).toContain('s3cr3t-1')
    expect(await read('D')).toBe('s3cr3t-2-d')
    expect(logged).toMatchObject([{ event: 'secret-changed' }, { event: 'secret-stale' }])
    expect(JSON.stringify(logged)).not.toContain('s3cr3t')
    aws.values.set('tokens', version('s3cr3t-3'))
    clock.now += MIN_READ_INTERVAL_MS
    const request = { signal: new AbortController().signal }
    expect((await Promise.all([read('D', request), read(name, request)]))[1]).toContain('s3cr3t-3')
    expect(aws.reads).toHaveLength(3)
  })

  test('that a new instance reads first is read again within seconds', async () => {
    const { read, clock, logged } = start()
    aws.values.set('/app/c', '')
    for (const _ of [1, 2]) expect(await read('C')).toMatch(/^SECRET_UNAVAILABLE: .* it is empty/)
    expect(logged).toMatchObject([{ level: 'error', event: 'secret-unavailable' }])
    aws.values.set('/app/c', 'fixed')
    clock.now = MIN_READ_INTERVAL_MS
    expect([await read('C'), aws.reads.length]).toEqual(['fixed', 2])
  })
})

test.each<[string, () => unknown]>([
  ['the new version has lost a key', () => aws.values.set('tokens', { a: 's3cr3t-new' })],
  ['access is denied', () => Object.assign(aws, { failure: DENIED })],
  ['AWS does not answer', () => Object.assign(aws, { failure: 'hang' })],
  ['the new version is not JSON', () => aws.values.set('tokens', '{"a": s3cr3t')],
])('if %s, the last value serves until maxAgeSeconds', async (_, breakIt) => {
  const { read, clock, logged } = start()
  await read('A')
  breakIt()
  clock.now = MAX_AGE_MS - 1000
  expect([await read('A'), await read('B')]).toEqual(['s3cr3t-a', 's3cr3t-b'])
  expect(logged.filter(({ level }) => level === 'warn')).toMatchObject([
    { event: 'secret-stale', usableSeconds: 1 },
  ])
  expect(JSON.stringify(logged)).not.toContain('s3cr3t')
  aws.failure = DENIED
  clock.now = MAX_AGE_MS
  expect(await read('A')).toMatch(/^SECRET_UNAVAILABLE: variable A /)
  aws.failure = undefined
  aws.values.set('tokens', { a: 'fixed' })
  clock.now += MIN_READ_INTERVAL_MS
  expect(await read('A')).toBe('fixed')
})

describe('a variable cannot be read', () => {
  const FROM = 'SECRET_UNAVAILABLE: variable A cannot be read from Secrets Manager secret tokens'

  test.each<[string, string | object, string]>([
    [
      'from a binary secret',
      Buffer.from('s3cr3t'),
      'it holds no text; binary secrets are not supported',
    ],
    [
      'from broken JSON',
      '{"a": s3cr3t',
      'it is not a JSON object, but the config names a key in it',
    ],
    ['without its key', { b: 's3cr3t' }, 'it has no key "a"'],
    ['if it is blank', { a: ' ' }, 'its key "a" is empty'],
    ['if it is null', { a: null }, 'its key "a" is neither a string nor an object'],
  ])('%s', async (_, stored, why) => {
    aws.values.set('tokens', stored)
    expect(await start().read('A')).toBe(`${FROM}: ${why}`)
  })

  test.each([
    [400, 'ResourceNotFoundException', 'check that it exists in this account and region', 1],
    [400, 'AccessDeniedException', 'allow secretsmanager:GetSecretValue, and kms:Decrypt', 1],
    [500, 'InternalServiceError', 'answered 500', 4],
  ])(
    'after %i %s, and only an outage is asked about again at once',
    async (status, type, why, calls) => {
      aws.failure = { status, type }
      const { read, logged } = start()
      for (const _ of [1, 2]) expect(await read('A')).toMatch(new RegExp(`^${FROM}: .*${why}`))
      expect(aws.reads).toHaveLength(calls)
      expect(logged[0]).toMatchObject({ level: 'error', event: 'secret-unavailable' })
    },
  )

  test('from an oversized response', async () => {
    aws.values.set('tokens', { a: 'x'.repeat(300_000) })
    expect(await start().read('A')).toMatch(FROM)
  })

  test('without a region', async () => {
    const said = await start({ AWS_REGION: '' }).read('A')
    expect(said).toBe(`${FROM}: no region: set secrets.region or AWS_REGION`)
  })
})

describe('while AWS throttles', () => {
  const failure = { status: 400, type: 'ThrottlingException' }

  test('a new instance reads until its turn comes', async () => {
    Object.defineProperty(aws, 'failure', {
      get: () => (aws.reads.length <= SECRET_TRIES ? failure : undefined),
    })
    expect(await start().read('C')).toBe('s3cr3t-c')
  })

  test(
    "a new instance whose turn never comes names Parameter Store's switch",
    FULL_ONLY,
    async () => {
      holdTimers((ms) => ms >= 1000 && aws.reads.length <= SECRET_TRIES)
      aws.failure = failure
      expect(await start().read('C')).toMatch(
        /^SECRET_UNAVAILABLE: .*Throttling.*higher throughput/,
      )
    },
  )

  test('an instance that has a value leaves the quota to the others', async () => {
    const { read, clock } = start()
    await read('C')
    aws.failure = failure
    clock.now = REFRESH_MS
    expect(await read('C')).toBe('s3cr3t-c')
    expect(aws.reads.length).toBeLessThanOrEqual(1 + SECRET_TRIES)
  })
})
