import { writeFile } from 'node:fs/promises'
import { createServer as createTcpServer } from 'node:net'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import { closedPort } from '#test/cluster/parts/ports.ts'
import { hashOf } from '#test/fakes/review.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { type CertificateOptions, extension, mint, mintRoot, pemOf } from '../../fakes/pki.ts'
import {
  CONFIG,
  type Diagnostics,
  deploy,
  doctor,
  folder,
  listening,
  POLICY,
  TOKEN,
  useDoctorProject,
} from './doctor-setup.ts'

useDoctorProject()

const days = (count: number) => new Date(Date.now() + count * 86_400_000)

describe('doctor', () => {
  test('finds nothing wrong with functions as they should be', async () => {
    const { code, checks, err } = await doctor(await deploy())
    expect({ code, err }).toEqual({ code: 0, err: '' })
    expect(checks.map(({ check, status }) => `${check} ${status}`)).toEqual([
      'url ok',
      // It is on this machine.
      'dns warn',
      'tls ok',
      'http ok',
      'health ok',
      'auth ok',
      'mutate ok',
      'validate ok',
      'policies ok',
      'latency ok',
      'clock ok',
      'body ok',
      // The policy names no registry.
      'image skip',
      // Nobody sees that from here.
      'egress skip',
    ])
  })

  test('asks policies that select namespaces by labels apart, as their webhooks do', async () => {
    for (const env of ['lab', 'prod']) {
      const policy = POLICY.replace('name: names', `name: ${env}`)
        .replace(
          '  matchConstraints:\n',
          `$&    namespaceSelector: { matchLabels: { env: ${env} } }\n`,
        )
        .replace('"taken"', env === 'prod' ? '"countersign-doctor"' : '$&')
      await writeFile(path.join(folder, `policies/${env}.yaml`), policy)
    }
    const { code, of } = await doctor(await deploy())
    const found = ['validate', 'validate by lab', 'validate by prod'].map((name) => of(name)?.found)
    expect(found).toEqual(['allowed', 'allowed', 'denied (403): Policy prod failed: taken'])
    expect([code, of('policies')?.status]).toEqual([0, 'ok'])
  })

  test('tells what a policy that only audits has found', async () => {
    const policy = POLICY.replace('"taken"', '"countersign-doctor"')
    await writeFile(
      path.join(folder, 'policies/names.yaml'),
      `${policy}  validationActions: [Audit]\n`,
    )
    const { of } = await doctor(await deploy())
    expect(of('validate')?.found).toBe('allowed; warns: Policy names failed: taken')
  })

  test('tells that a policy with a selector on labels is not deployed', async () => {
    const endpoint = await deploy()
    const selecting = '$&    namespaceSelector: { matchLabels: { env: prod } }\n'
    const policy = POLICY.replace('name: names', 'name: prod').replace(
      '  matchConstraints:\n',
      selecting,
    )
    await writeFile(path.join(folder, 'policies/names.yaml'), policy)
    const { code, of } = await doctor(endpoint)
    expect([code, of('policies')?.found]).toEqual([
      1,
      expect.stringContaining('but your files have'),
    ])
    expect(of('names')?.status).toBe('ok')
  })

  testVariants(
    [
      ['no image where nobody named one', '', [], 'sees []'],
      ['the registry of a policy', 'shop.test/*', [], 'sees [shop.test/countersign-doctor]'],
      ['the image that it is given', '*', ['--image', 'shop.test/api:1'], 'sees [shop.test/api:1]'],
    ],
    oneIn(3),
  )('asks about %s', async (_, glob, args, seen) => {
    const message = `'sees [' + object.spec.containers.map(c, c.image).join(' ') + ']'`
    const policy = POLICY.replace(/expression: .*/, "expression: 'false'")
      .replace('message: taken', `messageExpression: "${message}"`)
      .concat(glob && `  matchImageReferences: [{ glob: '${glob}' }]\n`)
    await writeFile(path.join(folder, 'policies/names.yaml'), policy)
    const { of } = await doctor(await deploy(), ...args)
    expect(of('validate')?.found).toContain(seen)
    expect(of('image')?.status).toBe(glob === '' ? 'skip' : undefined)
  })

  testVariants(
    [
      ['a policy checks it', "matchImageReferences: [{ glob: 'shop.test/*' }]", undefined],
      [
        'no policy matches it',
        "matchImageReferences: [{ glob: 'other.test/*' }]",
        'no policy matches shop.test/api:1:',
      ],
      [
        'the policy skips the test Pod',
        "matchConditions: [{ name: labelled, expression: 'has(object.metadata.labels)' }]",
        'no policy checks shop.test/api:1 in',
      ],
    ],
    oneIn(3),
  )('tells whether --image was tried where %s', async (_, spec, found) => {
    await writeFile(path.join(folder, 'policies/names.yaml'), `${POLICY}  ${spec}\n`)
    const { code, of } = await doctor(await deploy(), '--image', 'shop.test/api:1')
    expect(code).toBe(0)
    expect(of('image')).toEqual(
      found && expect.objectContaining({ status: 'warn', found: expect.stringContaining(found) }),
    )
  })

  test('reads well as text', async () => {
    const endpoint = await deploy({ skewMs: 20_000 })
    const { out, code } = await doctor(endpoint, '--output', 'text')
    expect(code).toBe(0)
    expect(out).toMatch(/^ok {4}tls {7}TLSv1\.3, trusted, expires 20\d\d-\S+ \(\d+ days\)$/m)
    expect(out).toMatch(
      /^warn {2}clock {5}\d+ s from the clock of this machine\n {16}→ synchronize /m,
    )
    expect(out).toMatch(/^prod: no checks failed, 2 warnings$/m)
  })

  test.each<{
    name: string
    errors: () => Promise<Diagnostics>
    check: string
    status: string
    found: RegExp
  }>([
    {
      name: 'a function that is slow',
      errors: async () => ({ delayMs: 4100 }),
      check: 'latency',
      status: 'warn',
      found: /slowest 4100 ms of 2; validate may take 8 s, mutate 10 s$/,
    },
    {
      name: 'a function slower than its timeout',
      errors: async () => ({ delayMs: 8100 }),
      check: 'latency',
      status: 'fail',
      found: /slowest 8100 ms/,
    },
    {
      name: 'a clock that is a little off',
      errors: async () => ({ skewMs: -15_000 }),
      check: 'clock',
      status: 'warn',
      found: /^-1[456] s from the clock of this machine$/,
    },
    {
      name: 'a clock that is off by hours',
      errors: async () => ({ skewMs: 7_200_000 }),
      check: 'clock',
      status: 'fail',
      found: /^7(199|200) s from/,
    },
    {
      name: 'an endpoint that takes small bodies only',
      errors: async () => ({ maxBodyBytes: 1_000_000 }),
      check: 'body',
      status: 'fail',
      found: /^a review of 3 MiB gets HTTP 413$/,
    },
    {
      name: 'an endpoint that accepts any token',
      errors: async () => ({ answer: (where) => (where.includes('/v1/') ? 200 : undefined) }),
      check: 'auth',
      status: 'fail',
      found: /^a wrong token gets HTTP 200 instead of 404$/,
    },
    {
      name: 'an endpoint without health routes',
      errors: async () => ({ answer: (where) => (where.endsWith('z') ? 403 : undefined) }),
      check: 'health',
      status: 'warn',
      found: /^\/livez 403, \/readyz 403$/,
    },
    {
      name: 'an instance that is not ready',
      errors: async () => ({ answer: (where) => (where === '/readyz' ? 503 : undefined) }),
      check: 'health',
      status: 'fail',
      found: /^\/livez 200, \/readyz 503$/,
    },
    {
      name: 'an endpoint that fails now and then',
      errors: async () => {
        let reviews = 0
        const isThird = (where: string) => where.includes('/validate?') && ++reviews === 3
        return { answer: (where) => (isThird(where) ? 502 : undefined) }
      },
      check: 'latency',
      status: 'fail',
      found: /^1 of 2 calls failed: HTTP 502$/,
    },
    {
      name: 'a function of one phase',
      errors: async () => ({ answer: (where) => (where.includes('/mutate') ? 404 : undefined) }),
      check: 'mutate',
      status: 'fail',
      found: /^HTTP 404$/,
    },
  ])('sees $name', async ({ errors, check, status, found }) => {
    const { code, of } = await doctor(await deploy(await errors()))
    expect(of(check)).toMatchObject({ status, found: expect.stringMatching(found) })
    expect(of(check)?.fix).toMatch(/\S/)
    expect(code).toBe(status === 'fail' ? 1 : 0)
  })

  testVariants(
    [
      ['429 to everything', 429, '/', 'calls', /throttles calls.*reserved concurrency/],
      ['429 to mutate', 429, '/mutate', 'calls', /throttles calls/],
      ['403 to everything', 403, '/', 'auth', /forbids the call.*firewall/],
      ['403 to mutate', 403, '/mutate', 'mutate', /forbids the call/],
      ['502 to reviews', 502, '/v1/', 'auth', /fails or is not Countersign/],
    ],
    oneIn(3),
  )('names the cause if the platform answers %s', async (_, status, path, check, cause) => {
    const answer = (where: string) => (where.includes(path) ? status : undefined)
    const { code, of } = await doctor(await deploy({ answer }))
    expect([code, `${of(check)?.found} ${of(check)?.fix}`]).toEqual([
      1,
      expect.stringMatching(cause),
    ])
  })

  testVariants<{
    name: string
    options: CertificateOptions
    host: string
    ca?: true
    found: RegExp
  }>(
    [
      {
        name: 'has ended',
        options: { validity: [days(-90), days(-1)] },
        host: 'localhost',
        found: /^the certificate expired on /,
      },
      {
        name: 'has not begun',
        options: { validity: [days(1), days(90)] },
        host: 'localhost',
        found: /^the certificate is not valid before /,
      },
      {
        name: 'is for another host',
        options: { validity: [days(-1), days(90)] },
        host: 'other.example.com',
        found: /^the certificate is valid for DNS:other\.example\.com, not localhost$/,
      },
      {
        name: 'is of another authority',
        options: { validity: [days(-1), days(90)] },
        host: 'localhost',
        ca: true,
        found: /^the chain is not trusted \(\w+\)$/,
      },
    ],
    oneIn(3),
  )(
    'does not send the token to a host whose certificate $name',
    async ({ options, host, ca, found }) => {
      const issuer = mintRoot({ validity: [days(-100), days(100)] })
      const name = der.sequence(der.contextPrimitive(2, Buffer.from(host)))
      const server = mint({
        issuer,
        keyName: 'server',
        subject: [['2.5.4.3', host]],
        purposes: ['1.3.6.1.5.5.7.3.1'],
        extra: [extension('2.5.29.17', name)],
        ...options,
      })
      if (!ca) await writeFile(path.join(folder, 'ca.pem'), pemOf(issuer))
      const key = server.keys.privateKey.export({ type: 'pkcs8', format: 'pem' }) as string
      let isAsked = false
      const answer = () => {
        isAsked = true
        return undefined
      }
      const certificates = { ca: '', key, cert: pemOf(server) }
      const { code, of } = await doctor(await deploy({ certificates, answer }))
      expect([code, of('tls')?.status, of('auth')?.status]).toEqual([1, 'fail', 'skip'])
      expect(of('tls')?.found).toMatch(found)
      expect(isAsked).toBe(false)
    },
  )

  test('sees that a certificate ends soon', async () => {
    const issuer = mintRoot({ validity: [days(-100), days(100)] })
    const name = der.sequence(der.contextPrimitive(2, Buffer.from('localhost')))
    const server = mint({
      issuer,
      keyName: 'server',
      purposes: ['1.3.6.1.5.5.7.3.1'],
      extra: [extension('2.5.29.17', name)],
      validity: [days(-80), days(5)],
    })
    await writeFile(path.join(folder, 'ca.pem'), pemOf(issuer))
    const key = server.keys.privateKey.export({ type: 'pkcs8', format: 'pem' }) as string
    const certificates = { ca: '', key, cert: pemOf(server) }
    const { code, of } = await doctor(await deploy({ certificates }))
    expect([code, of('tls')?.status]).toEqual([0, 'warn'])
    expect(of('tls')?.found).toMatch(/\([45] days\)$/)
  })

  test('sees that other policies are deployed than are here', async () => {
    const endpoint = await deploy()
    await writeFile(path.join(folder, 'policies/names.yaml'), POLICY.replace('"taken"', '"free"'))
    const { code, of } = await doctor(endpoint)
    expect(code).toBe(1)
    expect(of('policies')).toMatchObject({
      status: 'fail',
      found: expect.stringMatching(
        /^the functions run policy set [0-9a-f]{12}, but your files have policy set [0-9a-f]{12}$/,
      ),
    })
  })

  testVariants(
    [
      ['fails', 'token', 'x'.repeat(32), 'fail'],
      [
        'warns until that is deployed',
        'countersign.yaml',
        CONFIG.replace(hashOf(TOKEN), hashOf('x')),
        'warn',
      ],
    ],
    oneIn(3),
  )('%s for a token whose hash is not in the config', async (_, name, text, status) => {
    const endpoint = await deploy()
    await writeFile(path.join(folder, name), text)
    const found = expect.stringMatching(/its hash is not in the config, so it was revoked/)
    expect((await doctor(endpoint)).of('auth')).toMatchObject({ status, found })
  })

  test('sees a token that is not deployed, and says what else it may be', async () => {
    const endpoint = await deploy()
    await writeFile(path.join(folder, 'token'), 'x'.repeat(32))
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace(
        /tokens: .*/,
        `tokens: ["${hashOf('x'.repeat(32))}"]\n    cidrs: [203.0.113.0/24]`,
      ),
    )
    const { code, of } = await doctor(endpoint)
    expect(code).toBe(1)
    expect(of('auth')).toMatchObject({
      status: 'fail',
      found: 'the endpoint rejected the token (404)',
      fix: expect.stringMatching(/deploy this config.*is not in cidrs.*not in the deployed config/),
    })
    expect(of('mutate')?.status).toBe('skip')
  })

  testVariants(
    [
      {
        name: 'nothing is listening',
        how: 'nothing',
        found: /^connection failed \(ECONNREFUSED\)$/,
      },
      { name: 'the server does not use TLS', how: 'plain', found: /^connection failed \(/ },
    ],
    oneIn(3),
  )('sees that $name', async ({ how, found }) => {
    const server = createTcpServer((socket) => socket.end('HTTP/1.1 400 no\r\n\r\n'))
    const endpoint =
      how === 'nothing' ? `https://127.0.0.1:${await closedPort()}` : await listening(server)
    const { code, of } = await doctor(endpoint)
    expect(code).toBe(1)
    expect(of('tls')).toMatchObject({ status: 'fail', found: expect.stringMatching(found) })
  })

  test('sees that the endpoint is no name', async () => {
    const { code, of } = await doctor('https://nowhere.invalid')
    expect([code, of('dns')?.status, of('tls')?.status]).toEqual([1, 'fail', 'skip'])
  })

  test.each(['http://localhost', 'https://user@localhost', 'https://localhost/?a=b', 'nothing'])(
    'sees that API servers take no %s',
    async (endpoint) => {
      const { code, of } = await doctor(endpoint)
      expect([code, of('url')?.status, of('dns')?.status]).toEqual([1, 'fail', 'skip'])
    },
  )

  test('says that a cluster is in audit mode', async () => {
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace('    timeouts', '    mode: audit\n    timeouts'),
    )
    const { code, of } = await doctor(await deploy())
    expect([code, of('mode')?.status]).toEqual([0, 'warn'])
  })
})
