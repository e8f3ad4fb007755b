import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { AWS_CREDENTIALS_TIMEOUT_MS } from '#functions/adapters/aws/transport.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { createKms, type EnvVars, type Platform } from '#functions/adapters/ports.ts'
import { getAmazonCredentials } from '#functions/adapters/registry-credentials/amazon.ts'
import { putEvents } from '#functions/events/eventbridge-client.ts'
import { fetchBundle } from '#functions/policy-bundle/source/fetch.ts'
import { utf8 } from '#shared/bytes.ts'
import type { FetchInit } from '#shared/ports.ts'
import { hideAwsCredentials } from '#test/fakes/aws-machine.ts'
import { configWith, newKey } from '../../policy-bundle/setup.ts'

const KEYS = { AWS_ACCESS_KEY_ID: 'KEY', AWS_SECRET_ACCESS_KEY: 's3cr3t' }
const ROLE = 'arn:aws:iam::123456789012:role/countersign'
const HOUR_MS = 3_600_000
const PROFILES = `
[profile keys]
aws_access_key_id = PROFILE
aws_secret_access_key = test
[profile role]
role_arn = ${ROLE}
source_profile = keys
`
const config = configWith({ url: 'https://x.example/' }, newKey())
const never = () => new AbortController().signal

/** One call of each service, and its hosts in us-east-2. */
const SERVICES = [
  {
    id: 'KMS',
    call: (platform: Platform, region: string) =>
      createKms(platform).generateMac({ keyId: 'alias/a', region }, utf8('a'), never()),
    usual: 'kms.us-east-2.amazonaws.com',
    fips: 'kms-fips.us-east-2.amazonaws.com',
    dualStack: 'kms.us-east-2.api.aws',
  },
  {
    id: 'ECR',
    call: (platform: Platform, region: string) =>
      getAmazonCredentials(
        { service: 'ecr', region, fips: false, dualStack: false },
        platform,
        never(),
      ),
    usual: 'api.ecr.us-east-2.amazonaws.com',
    fips: 'api.ecr-fips.us-east-2.amazonaws.com',
    dualStack: 'ecr.us-east-2.api.aws',
  },
  {
    id: 'S3',
    call: (platform: Platform, region: string) =>
      fetchBundle({ source: { kind: 's3', bucket: 'bucket', key: 'k', region } }, undefined, {
        config,
        platform,
        signal: never(),
      }),
    usual: 'bucket.s3.us-east-2.amazonaws.com',
    fips: 'bucket.s3-fips.us-east-2.amazonaws.com',
    dualStack: 'bucket.s3.dualstack.us-east-2.amazonaws.com',
  },
  {
    id: 'EVENTBRIDGE',
    call: (platform: Platform, region: string) =>
      putEvents(platform, { bus: 'b', region }, [{ Source: 'a' }], never()),
    usual: 'events.us-east-2.amazonaws.com',
    fips: 'events-fips.us-east-2.amazonaws.com',
    dualStack: 'events.us-east-2.api.aws',
  },
]

type Respond = (host: string, init: FetchInit) => Response | Promise<Response> | undefined

/** A platform whose fetch is all of AWS, so that no request leaves the process. */
function platformWith(env: EnvVars, respond: Respond = () => undefined) {
  const hosts: string[] = []
  const signers: (string | undefined)[] = []
  const platform: Platform = {
    env,
    log() {},
    hash: nodeHash,
    maxBodyBytes: 1,
    async fetch(url, init) {
      const { host } = new URL(url)
      expect(init.redirect).toBe('manual')
      hosts.push(host)
      signers.push(/Credential=(\w*)/.exec(init.headers?.authorization ?? '')?.[1])
      return respond(host, init) ?? success(await new Response(init.body).text())
    },
  }
  return { platform, hosts, signers }
}

function success(request: string): Response {
  const action = /Action=(\w+)/.exec(request)?.[1]
  const authorizationData = [{ authorizationToken: btoa('AWS:token'), expiresAt: 1 }]
  if (action === undefined) return Response.json({ Mac: 'AAAA', authorizationData })
  const expires = new Date(Date.now() + HOUR_MS).toISOString()
  const keys = `<AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>test</SecretAccessKey><SessionToken>test</SessionToken><Expiration>${expires}</Expiration>`
  return new Response(
    `<${action}Response><${action}Result><Credentials>${keys}</Credentials></${action}Result></${action}Response>`,
  )
}

let folder: string
beforeAll(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-aws-'))
  await writeFile(path.join(folder, 'config'), PROFILES)
  await writeFile(path.join(folder, 'token'), 'test')
})
afterAll(() => rm(folder, { recursive: true }))

beforeEach(() => {
  hideAwsCredentials()
  vi.stubEnv('AWS_CONFIG_FILE', path.join(folder, 'config'))
})
afterEach(() => void vi.useRealTimers())

function useWebIdentity(): void {
  vi.stubEnv('AWS_ROLE_ARN', ROLE)
  vi.stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', path.join(folder, 'token'))
}

describe.each(SERVICES)('$id', ({ id, call, usual, fips, dualStack }) => {
  const URL_1 = { AWS_ENDPOINT_URL: 'http://127.0.0.1:1' }

  describe.each(['the variables of a process', 'the bindings of a Worker'])('with %s', (where) => {
    test.each<[string, Record<string, string>, string]>([
      ['no setting', {}, usual],
      ['the FIPS setting', { AWS_USE_FIPS_ENDPOINT: 'true' }, fips],
      ['the FIPS setting turned off', { AWS_USE_FIPS_ENDPOINT: 'false' }, usual],
      ['the dual-stack setting', { AWS_USE_DUALSTACK_ENDPOINT: 'true' }, dualStack],
      ['an endpoint for all services', URL_1, '127.0.0.1:1'],
      [
        'an endpoint of its own',
        { ...URL_1, [`AWS_ENDPOINT_URL_${id}`]: 'http://127.0.0.1:2' },
        '127.0.0.1:2',
      ],
      ['the endpoint of another service', { AWS_ENDPOINT_URL_SQS: 'http://127.0.0.1:2' }, usual],
      ['an empty endpoint', { AWS_ENDPOINT_URL: '' }, usual],
      ['an ignored endpoint', { ...URL_1, AWS_IGNORE_CONFIGURED_ENDPOINT_URLS: 'true' }, usual],
    ])('calls the host that belongs to %s', async (_, settings, host) => {
      const env = { ...KEYS, ...settings }
      const isProcess = where.endsWith('process')
      if (isProcess) for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
      const { platform, hosts } = platformWith(isProcess ? process.env : env)
      await call(platform, 'us-east-2')
      expect(hosts).toEqual([host])
    })
  })

  test('makes no call and says why if the settings contradict each other', async () => {
    const { platform, hosts } = platformWith({ ...KEYS, ...URL_1, AWS_USE_FIPS_ENDPOINT: 'true' })
    await expect(call(platform, 'us-east-2')).rejects.toThrow('AWS has no endpoint for these')
    expect(hosts).toEqual([])
  })

  test.each([
    ['both keys are empty', { AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' }, 'PROFILE'],
    ['the secret is empty', { ...KEYS, AWS_SECRET_ACCESS_KEY: '' }, 'PROFILE'],
    ['both keys are set', KEYS, 'KEY'],
  ])('signs with the right key if there is a profile and %s', async (_, env, signer) => {
    vi.stubEnv('AWS_PROFILE', 'keys')
    const { platform, signers } = platformWith(env)
    await call(platform, 'us-east-2')
    expect(signers).toEqual([signer])
  })

  test('makes no call without credentials', async () => {
    const { platform, hosts } = platformWith({ AWS_ACCESS_KEY_ID: '', AWS_SECRET_ACCESS_KEY: '' })
    await expect(call(platform, 'us-east-2')).rejects.toThrow('no AWS credentials')
    expect(hosts).toEqual([])
  })

  describe.each([
    ['a web identity', useWebIdentity],
    ['a profile', () => void vi.stubEnv('AWS_PROFILE', 'role')],
  ])('with the role of %s', (_, useRole) => {
    test.each([
      ['us-gov-west-1', {}, 'sts.us-gov-west-1.amazonaws.com'],
      ['cn-north-1', {}, 'sts.cn-north-1.amazonaws.com.cn'],
      ['us-east-2', { AWS_REGION: 'eu-west-1' }, 'sts.eu-west-1.amazonaws.com'],
    ])('in %s with %j asks %s, once for two calls', async (region, env, sts) => {
      useRole()
      const { platform, hosts, signers } = platformWith(env)
      await call(platform, region)
      await call(platform, region)
      expect(hosts.filter((host) => host.startsWith('sts.'))).toEqual([sts])
      expect(signers.slice(1)).toEqual(['ROLE', 'ROLE'])
    })
  })

  test('is not called if STS refuses the role, and is called once STS agrees', async () => {
    useWebIdentity()
    const refusal = '<ErrorResponse><Error><Code>AccessDenied</Code></Error></ErrorResponse>'
    const { platform, hosts } = platformWith({}, () =>
      hosts.length === 1 ? new Response(refusal, { status: 403 }) : undefined,
    )
    await expect(call(platform, 'us-east-2')).rejects.toThrow(/403.*AccessDenied/)
    await call(platform, 'us-east-2')
    const sts = 'sts.us-east-2.amazonaws.com'
    expect(hosts).toEqual([sts, sts, usual])
  })

  test('gets over an STS that did not respond', async () => {
    useWebIdentity()
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
    const { platform, hosts } = platformWith({}, () => {
      if (hosts.length > 1) return undefined
      queueMicrotask(() => vi.advanceTimersByTime(AWS_CREDENTIALS_TIMEOUT_MS))
      return new Promise(() => {})
    })
    await expect(call(platform, 'us-east-2')).rejects.toThrow('no answer in')
    await call(platform, 'us-east-2')
    expect(hosts.at(-1)).toBe(usual)
  })

  test('is never called with expired credentials, and is called once STS has renewed them', async () => {
    useWebIdentity()
    vi.useFakeTimers({ toFake: ['Date'] })
    let isDown = false
    const { platform, hosts } = platformWith({}, (host) =>
      isDown && host.startsWith('sts.') ? new Response('', { status: 404 }) : undefined,
    )
    await call(platform, 'us-east-2')
    vi.setSystemTime(Date.now() + 2 * HOUR_MS)
    hosts.length = 0
    isDown = true
    await expect(call(platform, 'us-east-2')).rejects.toThrow('404')
    expect(hosts).not.toContain(usual)
    hosts.length = 0
    isDown = false
    await call(platform, 'us-east-2')
    expect(hosts).toEqual(['sts.us-east-2.amazonaws.com', usual])
  })

  test('follows no redirect', async () => {
    const { platform, hosts } = platformWith(KEYS, () =>
      Response.redirect('https://elsewhere.example/', 307),
    )
    await expect(call(platform, 'us-east-2')).rejects.toThrow()
    expect(new Set(hosts)).toEqual(new Set([usual]))
  })

  test.each([
    [200, /more than \d+ bytes/],
    [403, /403/],
  ])('stops reading an endless body with status %i', async (status, message) => {
    const endless = () => new ReadableStream({ pull: (to) => to.enqueue(new Uint8Array(65_536)) })
    const { platform } = platformWith(KEYS, () => new Response(endless(), { status }))
    await expect(call(platform, 'us-east-2')).rejects.toThrow(message)
  })

  test('leaves out the message of an error, which may quote the request', async () => {
    const body = { __type: 'InvalidSignatureException', message: 'quoted s3cr3t' }
    const { platform } = platformWith(KEYS, () => Response.json(body, { status: 400 }))
    await expect(call(platform, 'us-east-2')).rejects.toThrow(/^(?!.*s3cr3t).*400/)
  })
})

test('all services and regions share the credentials of a role', async () => {
  useWebIdentity()
  const { platform, hosts } = platformWith({ AWS_REGION: 'eu-west-1' })
  for (const { call } of SERVICES) {
    await Promise.all(['us-east-2', 'eu-west-1'].map((region) => call(platform, region)))
  }
  expect(hosts.filter((host) => host.startsWith('sts.'))).toHaveLength(1)
})

test('the credentials of a role are renewed when they have expired', async () => {
  useWebIdentity()
  const { platform, hosts } = platformWith({})
  const call = () => putEvents(platform, { bus: 'b', region: 'us-east-2' }, [{}], never())
  vi.useFakeTimers({ toFake: ['Date'], now: new Date('2030-01-01') })
  await call()
  vi.setSystemTime(Date.now() + 2 * HOUR_MS)
  await call()
  expect(hosts.map((host) => host.split('.')[0])).toEqual(['sts', 'events', 'sts', 'events'])
})

test('an endpoint that the config names wins over the settings', async () => {
  const env = { ...KEYS, AWS_USE_FIPS_ENDPOINT: 'true', AWS_ENDPOINT_URL: 'http://127.0.0.1:1' }
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  const { platform, hosts } = platformWith(process.env)
  const at = { region: 'us-east-2', endpoint: 'https://own.example' }
  await createKms(platform).generateMac({ keyId: 'alias/a', ...at }, utf8('a'), never())
  const source = { kind: 's3', bucket: 'bucket', key: 'k', ...at } as const
  await fetchBundle({ source }, undefined, { config, platform, signal: never() })
  expect(hosts).toEqual(['own.example', 'own.example'])
})
