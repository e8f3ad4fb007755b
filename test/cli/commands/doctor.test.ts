import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer, type Server } from 'node:https'
import { type AddressInfo, createServer as createTcpServer } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import * as der from '#cli/crypto/der.ts'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { createDevCertificates, type DevCertificates } from '#cli/emulators/tls.ts'
import { handleRequest } from '#functions/runtimes/web.ts'
import { hashOf } from '#test/fakes/review.ts'
import { createWorld, policyText, type World } from '#test/fakes/world.ts'
import { type CertificateOptions, extension, mint, mintRoot, pemOf } from '../../fakes/pki.ts'
import { appOf, countersign } from '../harness.ts'

const TOKEN = 'tokentokentokentokentokentoken22'

const CONFIG = `policies: policies
endpoint: https://admission.example.com
outcomes: { key: { secrets: [{ id: a, env: SEAL }] } }
clusters:
  - name: prod
    tokens: ["${hashOf(TOKEN)}"]
    timeouts: { mutateSeconds: 10, validateSeconds: 1 }
`

const POLICY = `apiVersion: policies.kyverno.io/v1
kind: ImageValidatingPolicy
metadata: { name: names }
spec:
  matchConstraints:
    resourceRules:
      - { apiGroups: [""], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [pods, pods/ephemeralcontainers] }
  validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false }
  attestors: []
  validations:
    - expression: object.metadata.name != "taken"
      message: taken
`

const days = (count: number) => new Date(Date.now() + count * 86_400_000)

let folder: string
let own: DevCertificates
const servers: { close(): unknown }[] = []

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  await mkdir(path.join(folder, 'policies'))
  await writeFile(path.join(folder, 'countersign.yaml'), CONFIG)
  await writeFile(path.join(folder, 'policies/names.yaml'), POLICY)
  await writeFile(path.join(folder, 'token'), `${TOKEN}\n`)
  own = await createDevCertificates({ hosts: ['localhost'] })
  await writeFile(path.join(folder, 'ca.pem'), own.ca)
})

afterEach(async () => {
  for (const server of servers.splice(0)) server.close()
  await rm(folder, { recursive: true })
})

/** What stands between a caller and the functions. */
interface Diagnostics {
  certificates?: DevCertificates
  delayMs?: number
  /** The Date header, milliseconds from now. */
  skewMs?: number
  maxBodyBytes?: number
  /** Ends the connection in place of an answer. */
  hangUp?: (path: string) => boolean
  /** Answers in place of the functions: a status, or a body. */
  answer?: (path: string) => number | string | undefined
  /** Collects the text of each answer. */
  answers?: string[]
}

/** The functions of the files as they are now, behind a door with these errors. Gives its URL. */
async function deploy(errors: Diagnostics = {}): Promise<string> {
  const app = await appOf(path.join(folder, 'countersign.yaml'), 7_000_000)
  const { key, cert } = errors.certificates ?? own
  const server: Server = createServer({ key, cert }, async (request, response) => {
    const chunks: Buffer[] = []
    for await (const chunk of request) chunks.push(chunk)
    if (errors.hangUp?.(request.url ?? '')) {
      request.socket.destroy()
      return
    }
    const body = Buffer.concat(chunks)
    const url = `https://door.example${request.url}`
    const headers = { 'content-type': request.headers['content-type'] ?? '' }
    const init = { method: request.method ?? 'GET', headers }
    const own = errors.answer?.(request.url ?? '')
    const isTooLarge = body.length > (errors.maxBodyBytes ?? Number.POSITIVE_INFINITY)
    const answer =
      own !== undefined || isTooLarge
        ? typeof own === 'string'
          ? new Response(own)
          : new Response('', { status: own ?? 413 })
        : await handleRequest(
            app,
            new Request(url, body.length > 0 ? { ...init, body: new Uint8Array(body) } : init),
            {},
          )
    const text = await answer.text()
    errors.answers?.push(text)
    if (errors.skewMs !== undefined) {
      response.setHeader('date', new Date(Date.now() + errors.skewMs).toUTCString())
    }
    const send = () => response.writeHead(answer.status).end(text)
    if (errors.delayMs === undefined) send()
    else setTimeout(send, errors.delayMs)
  })
  return listening(server)
}

async function listening(server: Server | ReturnType<typeof createTcpServer>): Promise<string> {
  servers.push(server)
  await new Promise<void>((resolve) => server.listen(0, resolve))
  return `https://localhost:${(server.address() as AddressInfo).port}`
}

/** The checks of `countersign doctor`, by name; at the endpoint of the config when none is given. */
async function doctor(endpoint: string | undefined, ...args: string[]) {
  const ran = await countersign([
    'doctor',
    '--cluster',
    'prod',
    '--config',
    path.join(folder, 'countersign.yaml'),
    '--token-file',
    path.join(folder, 'token'),
    '--ca-bundle',
    path.join(folder, 'ca.pem'),
    ...(endpoint === undefined ? [] : ['--endpoint', endpoint]),
    '--calls',
    '2',
    '--output',
    'json',
    ...args,
  ])
  type Checks = { check: string; status: string; found: string; fix?: string }[]
  const checks: Checks = ran.out.startsWith('{') ? JSON.parse(ran.out).checks : []
  expect(ran.out + ran.err).not.toContain(TOKEN)
  return { ...ran, checks, of: (name: string) => checks.find(({ check }) => check === name) }
}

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
    expect(of('validate')?.found).toBe('allowed; admitted under Audit: Policy names failed: taken')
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
    expect([code, of('policies')?.found]).toEqual([1, expect.stringContaining('is deployed')])
    expect(of('names')?.found).toContain('not deployed: "prod"')
  })

  test.each([
    ['no image where nobody named one', '', [], 'sees []'],
    ['the registry of a policy', 'shop.test/*', [], 'sees [shop.test/countersign-doctor]'],
    ['the image that it is given', '*', ['--image', 'shop.test/api:1'], 'sees [shop.test/api:1]'],
  ])('asks about %s', async (_, glob, args, seen) => {
    const message = `'sees [' + object.spec.containers.map(c, c.image).join(' ') + ']'`
    const policy = POLICY.replace(/expression: .*/, "expression: 'false'")
      .replace('message: taken', `messageExpression: "${message}"`)
      .concat(glob && `  matchImageReferences: [{ glob: '${glob}' }]\n`)
    await writeFile(path.join(folder, 'policies/names.yaml'), policy)
    const { of } = await doctor(await deploy(), ...args)
    expect(of('validate')?.found).toContain(seen)
    expect(of('image')?.status).toBe(glob === '' ? 'skip' : undefined)
  })

  test.each([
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
  ])('tells whether --image was tried where %s', async (_, spec, found) => {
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
      errors: async () => ({ delayMs: 600 }),
      check: 'latency',
      status: 'warn',
      found: /slowest \d+ ms of 2; validate may take 1 s, mutate 10 s$/,
    },
    {
      name: 'a function slower than its timeout',
      errors: async () => ({ delayMs: 1100 }),
      check: 'latency',
      status: 'fail',
      found: /slowest 1\d\d\d ms/,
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
      name: 'a door that takes small bodies only',
      errors: async () => ({ maxBodyBytes: 1_000_000 }),
      check: 'body',
      status: 'fail',
      found: /^a review of 3 MiB gets HTTP 413$/,
    },
    {
      name: 'a door that lets in anybody',
      errors: async () => ({ answer: (where) => (where.includes('/v1/') ? 200 : undefined) }),
      check: 'auth',
      status: 'fail',
      found: /^a wrong token gets HTTP 200 instead of 404$/,
    },
    {
      name: 'a door without health routes',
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
      name: 'a door that fails now and then',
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

  test.each<{ name: string; options: CertificateOptions; host: string; ca?: true; found: RegExp }>([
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
  ])('shows the token to nobody whose certificate $name', async ({ options, host, ca, found }) => {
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
  })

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
        /^policy set [0-9a-f]{12} is deployed, but the local files have [0-9a-f]{12}$/,
      ),
    })
  })

  test('sees a token that is not deployed, and says what else it may be', async () => {
    const endpoint = await deploy()
    await writeFile(path.join(folder, 'token'), 'x'.repeat(32))
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace('    timeouts', '    cidrs: [203.0.113.0/24]\n    timeouts'),
    )
    const { code, of } = await doctor(endpoint)
    expect(code).toBe(1)
    expect(of('auth')).toMatchObject({
      status: 'fail',
      found: 'the endpoint rejected the token (404)',
      fix: expect.stringMatching(/tokens rotate.*in none of cidrs.*not in the deployed config/),
    })
    expect(of('mutate')?.status).toBe('skip')
  })

  test.each([
    { name: 'nobody listens', how: 'nothing', found: /^connection failed \(ECONNREFUSED\)$/ },
    { name: 'whoever listens speaks no TLS', how: 'plain', found: /^connection failed \(/ },
  ])('sees that $name', async ({ how, found }) => {
    const server = createTcpServer((socket) => socket.end('HTTP/1.1 400 no\r\n\r\n'))
    const endpoint = await listening(server)
    if (how === 'nothing') await new Promise((resolve) => server.close(resolve))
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

  describe('an endpoint with a host for each function', () => {
    /** A config whose functions are behind these doors, and what it finds. */
    async function doctorAt(doors: { mutate: Diagnostics; validate: Diagnostics }) {
      const [mutate, validate] = [await deploy(doors.mutate), await deploy(doors.validate)]
      const each = `endpoint: { mutate: '${mutate}/', validate: '${validate}' }`
      await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, each))
      return { ...(await doctor(undefined)), mutate, validate }
    }
    const only = (phase: string): Diagnostics => ({
      answer: (where) => (where.endsWith('z') || where.includes(`/${phase}`) ? undefined : 404),
    })

    test('is looked at host by host', async () => {
      const ran = await doctorAt({ mutate: only('mutate'), validate: only('validate') })
      expect(ran.checks.map(({ check, status }) => `${check} ${status}`)).toEqual([
        'url mutate ok',
        'dns mutate warn',
        'tls mutate ok',
        'http mutate ok',
        'url validate ok',
        'dns validate warn',
        'tls validate ok',
        'http validate ok',
        'health mutate ok',
        'auth mutate ok',
        'health validate ok',
        'auth validate ok',
        'mutate ok',
        'validate ok',
        'policies ok',
        'latency ok',
        'clock ok',
        'body ok',
        'image skip',
        'egress skip',
      ])
      expect(ran.code).toBe(0)
      expect(ran.of('url mutate')?.found).toBe(`${ran.mutate}/v1/prod/<token>/ivpol/…`)
      const hosts = [ran.mutate, ran.validate].map((url) => new URL(url).host).join(' and ')
      expect(ran.of('egress')?.found).toBe(
        `cannot test from here whether the control plane can reach ${hosts}`,
      )
    })

    test('one host that nobody knows keeps the token, and the other is asked', async () => {
      const stranger = await createDevCertificates({ hosts: ['localhost'] })
      let isAsked = false
      const answer = () => {
        isAsked = true
        return undefined
      }
      const ran = await doctorAt({
        mutate: { certificates: stranger, answer },
        validate: only('validate'),
      })
      expect(ran.code).toBe(1)
      expect(isAsked).toBe(false)
      expect(ran.of('tls mutate')?.status).toBe('fail')
      for (const check of ['health mutate', 'auth mutate', 'mutate']) {
        expect(ran.of(check)).toEqual({
          check,
          status: 'skip',
          found:
            'skipped because tls mutate failed: the token is sent only to a host with a trusted certificate',
        })
      }
      for (const check of ['auth validate', 'validate', 'policies', 'latency', 'body']) {
        expect([check, ran.of(check)?.status]).toEqual([check, 'ok'])
      }
    })

    test('functions with policies of their own time are seen', async () => {
      const mutate = await deploy(only('mutate'))
      await writeFile(path.join(folder, 'policies/names.yaml'), POLICY.replace('"taken"', '"free"'))
      const validate = await deploy(only('validate'))
      const each = `endpoint: { mutate: '${mutate}', validate: '${validate}' }`
      await writeFile(path.join(folder, 'countersign.yaml'), CONFIG.replace(/endpoint: .*/, each))
      const { code, of } = await doctor(undefined)
      expect([code, of('policies')?.status]).toEqual([1, 'ok'])
      expect(of('policies of mutate')).toMatchObject({
        status: 'fail',
        found: expect.stringMatching(
          /^policy set \w{12} is deployed, but the local files have \w{12}$/,
        ),
      })
    })

    test('a door that lets in anybody closes what is behind it', async () => {
      const ran = await doctorAt({
        mutate: only('mutate'),
        validate: { answer: (where) => (where.includes('/v1/') ? 200 : undefined) },
      })
      expect(ran.code).toBe(1)
      expect([ran.of('auth validate')?.status, ran.of('mutate')?.status]).toEqual(['fail', 'ok'])
      for (const check of ['validate', 'policies', 'latency', 'clock', 'body']) {
        expect(ran.of(check)?.found).toBe('skipped because auth validate failed')
      }
    })
  })

  describe('ImageReviews', () => {
    beforeEach(async () => {
      // A review carries no name.
      await writeFile(
        path.join(folder, 'policies/names.yaml'),
        POLICY.replace(
          /expression: .*/,
          'expression: images.containers.all(i, i != "bad.example/x:1")',
        ),
      )
      await writeFile(
        path.join(folder, 'countersign.yaml'),
        CONFIG.replace('    timeouts', '    imageReview: true\n    timeouts'),
      )
    })

    test.each([
      { image: 'good.example/x:1', status: 'ok', found: /^allowed$/ },
      { image: 'bad.example/x:1', status: 'warn', found: /^denied: .*taken/ },
    ])('are asked for: $image', async ({ image, status, found }) => {
      const { code, of, checks } = await doctor(await deploy(), '--image', image)
      expect(of('image-review')).toMatchObject({
        status,
        found: expect.stringMatching(found),
      })
      expect(code).toBe(0)
      expect(checks.at(-1)?.fix).toMatch(/None of the three lets you set an AdmissionConfiguration/)
    })

    test.each<{ name: string; answer: (isRight: boolean) => number | string; found: RegExp }>([
      { name: 'no route', answer: () => 404, found: /^HTTP 404$/ },
      {
        name: 'a door that answers anybody',
        answer: () => 200,
        found: /^a wrong token gets HTTP 200 instead of 404$/,
      },
      {
        name: 'a function that fails',
        answer: (isRight) => (isRight ? 500 : 404),
        found: /^HTTP 500$/,
      },
      {
        name: 'an answer that is none',
        answer: (isRight) => (isRight ? 'no' : 404),
        found: /^the response is not valid JSON: /,
      },
      {
        name: 'an answer of another kind',
        answer: (isRight) => (isRight ? '{"kind":"AdmissionReview"}' : 404),
        found: /^the response is not an ImageReview of imagepolicy\.k8s\.io\/v1alpha1$/,
      },
      {
        name: 'an answer without a verdict',
        answer: (isRight) =>
          isRight ? '{"kind":"ImageReview","apiVersion":"imagepolicy.k8s.io/v1alpha1"}' : 404,
        found: /^the response has no status\.allowed/,
      },
    ])('$name is seen', async ({ answer, found }) => {
      const endpoint = await deploy({
        answer: (where) =>
          where.endsWith('/image-review?timeout=30s') ? answer(where.includes(TOKEN)) : undefined,
      })
      const { code, of } = await doctor(endpoint)
      expect(of('image-review')).toMatchObject({
        status: 'fail',
        found: expect.stringMatching(found),
        fix: expect.stringMatching(/\S/),
      })
      expect([code, of('validate')?.status]).toEqual([1, 'ok'])
    })

    test('have a host of their own where the config says so, and are not asked where nobody is to know the token', async () => {
      const [door, reviews] = [await deploy(), await deploy()]
      const each = `endpoint: { mutate: '${door}', validate: '${door}', imageReview: '${reviews}' }`
      const config = path.join(folder, 'countersign.yaml')
      const text = CONFIG.replace('    timeouts', '    imageReview: true\n    timeouts')
      await writeFile(config, text.replace(/endpoint: .*/, each))
      const { code, of } = await doctor(undefined)
      expect(code).toBe(0)
      expect(of('url image-review')?.found).toBe(`${reviews}/v1/prod/<token>/image-review`)
      expect(of('auth mutate+validate')?.status).toBe('ok')
      expect(of('image-review')?.status).toBe('ok')
      await writeFile(
        config,
        text.replace(/endpoint: .*/, each.replace(reviews, 'https://nowhere.invalid')),
      )
      const closed = await doctor(undefined)
      expect([closed.code, closed.of('dns image-review')?.status]).toEqual([1, 'fail'])
      expect(closed.of('image-review')).toMatchObject({
        status: 'skip',
        found: 'skipped because dns image-review failed',
      })
      expect(closed.of('validate')?.status).toBe('ok')
    })

    test('rest on the policies of the list for reviews, as deployed', async () => {
      await writeFile(
        path.join(folder, 'policies/more.yaml'),
        POLICY.replace('name: names', 'name: more'),
      )
      const config = path.join(folder, 'countersign.yaml')
      const having = (policies: string) =>
        CONFIG.replace('    timeouts', `    imageReview: { policies: [${policies}] }\n    timeouts`)
      await writeFile(config, having('names'))
      const endpoint = await deploy()
      const { code, of } = await doctor(endpoint)
      const check = 'policies of image-review'
      expect([code, of(check)?.status]).toEqual([0, 'ok'])
      expect(of(check)?.found).not.toBe(of('policies')?.found)
      await writeFile(
        path.join(folder, 'policies/names.yaml'),
        POLICY.replace(/expression: .*/, 'expression: images.containers.size() < 9'),
      )
      const other = await doctor(endpoint)
      expect([other.code, other.of(check)?.status]).toEqual([1, 'fail'])
      expect(other.of(check)?.found).toMatch(
        /^policy set \w{12} is deployed, but the local files have \w{12}$/,
      )
    })

    test('are left alone where the cluster has none', async () => {
      await writeFile(path.join(folder, 'countersign.yaml'), CONFIG)
      const { of } = await doctor(await deploy())
      expect(of('image-review')).toBeUndefined()
    })
  })

  test('keeps what it found where the connection breaks', async () => {
    const endpoint = await deploy({ hangUp: (where) => where.includes('/ivpol/mutate') })
    const { code, checks, of } = await doctor(endpoint)
    expect(code).toBe(1)
    expect(checks.map(({ check }) => check)).toEqual([
      ...['url', 'dns', 'tls', 'http', 'health', 'auth', 'calls', 'egress'],
    ])
    expect(of('calls')).toMatchObject({
      status: 'fail',
      found: 'the connection failed: ECONNRESET',
      fix: expect.stringMatching(/^check the log, timeouts and body size limit/),
    })
  })

  test('says what it cannot see: whether the control plane may call out, and what that means for managed ones', async () => {
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      CONFIG.replace(
        '    timeouts',
        '    cidrs: [203.0.113.0/24, 127.0.0.0/8, "::1/128"]\n    timeouts',
      ),
    )
    const { of } = await doctor('https://nowhere.invalid')
    expect(of('dns')?.fix).toMatch(/see also the egress check$/)
    expect(of('egress')).toEqual({
      check: 'egress',
      status: 'skip',
      found:
        'cannot test from here whether the control plane can reach nowhere.invalid from an address in cidrs',
      fix: expect.stringMatching(
        /GKE: .*NONE drops every call.*EKS: AWS_MANAGED.*CUSTOMER_ROUTED.*CUSTOMER_ISOLATED.*AKS/,
      ),
    })
    expect(of('egress')?.fix).not.toMatch(/AdmissionConfiguration/)
    const none = await doctor('http://localhost')
    expect(none.of('egress')).toBeUndefined()
  })

  test.each([
    {
      name: 'an unknown cluster',
      args: ['--cluster', 'none'],
      says: /has no cluster none; it has prod/,
    },
    { name: 'no number of calls', args: ['--calls', 'x'], says: /--calls: expected a number/ },
    {
      name: 'half of a client certificate',
      args: ['--client-cert', 'x'],
      says: /must be used together/,
    },
    {
      name: 'a caBundle that is none',
      args: ['--ca-bundle', 'TOKEN'],
      says: /is not a valid caBundle/,
    },
    {
      name: 'a client certificate that is none',
      args: ['--client-cert', 'TOKEN', '--client-key', 'TOKEN'],
      says: /^countersign doctor: --client-cert and --client-key must be a PEM certificate and its private key$/m,
    },
    {
      name: 'a bearer token of two lines',
      args: ['--bearer-file', 'package.json'],
      says: /^countersign doctor: package\.json: a bearer token must not contain spaces, line breaks or non-ASCII characters$/m,
    },
  ])('$name is bad input', async ({ args, says }) => {
    const given = args.map((arg) => (arg === 'TOKEN' ? path.join(folder, 'token') : arg))
    const { code, err } = await doctor('https://localhost:1', ...given)
    expect(code).toBe(2)
    expect(err).toMatch(says)
  })

  test('a port that there cannot be is told as a URL that nobody can call', async () => {
    const { code, of } = await doctor('https://localhost:99999')
    expect(code).toBe(1)
    expect(of('url')).toMatchObject({ status: 'fail', fix: expect.stringMatching(/^set endpoint/) })
    expect(of('dns')).toMatchObject({ status: 'skip' })
  })
})

describe('doctor, while policies change', () => {
  /** Makes these the policies of the files; `shop/a` is one of a namespace. */
  async function havePolicies(keys: string): Promise<void> {
    const documents = keys
      .split(' ')
      .map((key) =>
        key.startsWith('shop/')
          ? POLICY.replace('name: names', `name: ${key.slice(5)}, namespace: shop`).replace(
              'kind: ',
              'kind: Namespaced',
            )
          : POLICY.replace('name: names', `name: ${key}`),
      )
    await writeFile(path.join(folder, 'policies/names.yaml'), documents.join('---\n'))
  }

  async function webhooks(...args: string[]): Promise<string> {
    const config = path.join(folder, 'countersign.yaml')
    const env = { COUNTERSIGN_TOKEN: TOKEN }
    return (
      await countersign(['webhooks', '--cluster', 'prod', '--config', config, ...args], { env })
    ).out
  }

  async function doctorWith(endpoint: string, applied: string) {
    await writeFile(path.join(folder, 'applied'), applied)
    return doctor(endpoint, '--applied', path.join(folder, 'applied'))
  }

  const MANY = Array.from({ length: 20 }, (_, index) => `p${index}`).join(' ')
  const APPLICABLE = 'ok: all local policies are deployed: their webhooks can be applied'
  const DEPLOYABLE = 'ok: the webhooks name all local policies'
  const LACKS_B =
    'fail: not deployed: "b"; webhooks generated from the local files would deny everything'
  const UNASKED_B = 'warn: no validating webhook covers "b"'
  const stillNames = (name: string) =>
    `fail: the webhooks name "${name}", which the local files do not have`
  const DENYING =
    'fail: the webhooks name "b", which the functions do not have, so they deny everything'

  // In the cluster, in the functions, in the files; then what "names" and "applied" say.
  test.each([
    ['nothing is to be done', 'a shop/b', 'a shop/b', 'a shop/b', undefined, DEPLOYABLE],
    ['a new policy is deployed first', 'a', 'a', 'a b', LACKS_B, UNASKED_B],
    ['one among many is new', MANY, MANY, `${MANY} b`, LACKS_B, UNASKED_B],
    ['a deployed policy is not enforced yet', 'a', 'a b', 'a b', undefined, UNASKED_B],
    ['a removal is applied first', 'a b', 'a b', 'a', APPLICABLE, stillNames('b')],
    ['an applied removal can be deployed', 'a', 'a b', 'a', APPLICABLE, DEPLOYABLE],
    ['a rename has no order in one step', 'a', 'a', 'b', LACKS_B, stillNames('a')],
    ['a move into a namespace is a rename', 'b', 'b', 'shop/b', LACKS_B, stillNames('b')],
    ['a removal was deployed too early', 'a b', 'a', 'a', undefined, DENYING],
    ['a new policy was applied too early', 'a b', 'a', 'a b', LACKS_B, DENYING],
  ])('says that %s', async (_, cluster, functions, files, ...expected) => {
    await havePolicies(cluster)
    const applied = await webhooks()
    await havePolicies(functions)
    const endpoint = await deploy()
    await havePolicies(files)
    const { of } = await doctorWith(endpoint, applied)
    const said = [of('names'), of('applied')].map((each) => each && `${each.status}: ${each.found}`)
    expect(said).toEqual(expected)
  })

  test.each([
    ['a list in JSON', 'ok', () => webhooks('-o', 'json')],
    ['calls of a Service', 'ok', () => webhooks('--service', 'edge/door')],
    ['files of the API server', 'ok', () => webhooks('--flavour', 'static')],
    [
      'a URL without names',
      'ok',
      async () => (await webhooks()).replace('validate/names', 'validate'),
    ],
    [
      'URLs of another cluster',
      'warn',
      async () => (await webhooks()).replaceAll('/prod/', '/lab/'),
    ],
    ['an empty list', 'warn', async () => '{"kind":"List","items":[]}'],
  ])('reads %s: %s', async (_, status, applied) => {
    const { of } = await doctorWith(await deploy(), await applied())
    expect(of('applied')?.status).toBe(status)
  })

  type Edit = [from: string | RegExp, to: string]
  const constraint = (text: string): Edit => ['  matchConstraints:\n', `$&    ${text}\n`]
  const setting = (text: string): Edit => ['  attestors:', `  ${text}\n$&`]
  const envs = (list: string) =>
    constraint(
      `namespaceSelector: { matchExpressions: [{ key: env, operator: In, values: [${list}] }] }`,
    )
  const condition = (name: string) =>
    setting(`matchConditions: [{ name: c, expression: "request.name != '${name}'" }]`)
  const widgets = (more = ''): Edit => [
    / {4}resourceRules:\n.*/,
    `${more}    resourceRules: [{ apiGroups: [a.test], apiVersions: [v1], operations: [CREATE], resources: [widgets] }]`,
  ]
  const SAME: Edit = ['', '']
  const PINNING: Edit = ['mutateDigest: false', 'mutateDigest: true']
  const ALL = 'ok: the webhooks cover all requests that the policies match'
  const less = (text: string, phases = 'validating') =>
    `fail: the webhooks miss requests that the policies match: for "names" (${phases}) ${text}`
  const lenient = (text: string) => `warn: for "names" (validating) ${text}`
  const edit = (...edits: Edit[]) =>
    writeFile(
      path.join(folder, 'policies/names.yaml'),
      edits.reduce((text, [from, to]) => text.replace(from, to), POLICY),
    )
  const coverageIn = ({ checks }: Awaited<ReturnType<typeof doctor>>) =>
    checks
      .filter(({ check }) => check === 'coverage')
      .map(({ status, found }) => `${status}: ${found}`)
      .join('\n')
  /** Nothing listens there: the comparison needs no functions. */
  const NOWHERE = 'https://localhost:1'

  // The policy when the webhooks were applied, and now.
  test.each<[string, Edit, Edit, string]>([
    ['values in another order', envs('a, b'), envs('b, a'), ALL],
    [
      'a selector spelt otherwise',
      envs('a'),
      constraint('namespaceSelector: { matchLabels: { env: a } }'),
      ALL,
    ],
    ['fewer operations', SAME, ['CREATE, UPDATE', 'CREATE'], ALL],
    ['a new match condition', SAME, condition('x'), ALL],
    ['matchPolicy, which changes nothing for Pods', constraint('matchPolicy: Exact'), SAME, ALL],
    ['more namespaces', envs('a'), envs('a, b'), less('namespaceSelector requires env in (a)')],
    [
      'more objects',
      constraint('objectSelector: { matchLabels: { app: a } }'),
      SAME,
      less('objectSelector requires app in (a)'),
    ],
    [
      'another operation',
      SAME,
      ['CREATE, UPDATE', 'CREATE, UPDATE, DELETE'],
      less('rules lack DELETE of v1/pods, DELETE of v1/pods/ephemeralcontainers'),
    ],
    [
      'a subresource',
      [', pods/ephemeralcontainers', ''],
      SAME,
      less('rules lack CREATE and UPDATE of v1/pods/ephemeralcontainers'),
    ],
    [
      'a changed match condition',
      condition('x'),
      condition('y'),
      less('match condition "c" is out of date'),
    ],
    ['a removed match condition', condition('x'), SAME, less('match condition "c" is out of date')],
    [
      'other versions',
      widgets('    matchPolicy: Exact\n'),
      widgets(),
      less('matchPolicy is Exact'),
    ],
    ['pinning', SAME, PINNING, less('there is no webhook', 'mutating')],
    [
      'failing closed',
      setting('failurePolicy: Ignore'),
      SAME,
      lenient('failurePolicy is Ignore, so everything is admitted while the functions are down'),
    ],
    [
      'more time',
      SAME,
      setting('webhookConfiguration: { timeoutSeconds: 9 }'),
      lenient('timeoutSeconds is 1, not 9'),
    ],
    [
      'fewer namespaces',
      envs('a, b'),
      envs('a'),
      lenient('namespaceSelector lacks env in (a), so other namespaces are checked too'),
    ],
  ])('compares what the cluster sends after an edit: %s', async (_, before, now, expected) => {
    await edit(before)
    const applied = await webhooks()
    await edit(now)
    expect(coverageIn(await doctorWith(NOWHERE, applied))).toBe(expected)
  })

  test('fails for a widened selector although the functions are deployed, and says what to run', async () => {
    await edit(envs('a'))
    const applied = await webhooks()
    await edit(envs('a, b'))
    const endpoint = await deploy()
    const { code, checks } = await doctorWith(endpoint, applied)
    expect([code, checks.filter(({ status }) => status === 'fail')]).toMatchObject([
      1,
      [
        {
          check: 'coverage',
          fix: expect.stringContaining('`countersign webhooks --cluster prod '),
        },
      ],
    ])
    expect((await doctorWith(endpoint, await webhooks())).code).toBe(0)
  })

  test.each<[string, string[], Edit, string]>([
    ['no safe selectors', ['--no-safe-selectors'], SAME, ALL],
    ["Kyverno's names", ['--base-name', 'kyverno.svc', '--companion'], SAME, ALL],
    ['files of the API server', ['--flavour', 'static', '--kubernetes', '1.37'], SAME, ALL],
    [
      'defaults left out',
      [],
      [/^ +(failurePolicy|matchPolicy|objectSelector|scope):.*\n/gm, ''],
      ALL,
    ],
    [
      'lists that are null',
      [],
      [/objectSelector: \{\}/g, 'objectSelector: { matchExpressions: null }'],
      ALL,
    ],
    [
      'a namespace left out by hand',
      [],
      [/( +)- kube-system\n/g, '$&$1- shop\n'],
      less(
        'namespaceSelector requires kubernetes.io/metadata.name notin (kube-node-lease,kube-system,shop)',
        'validating, mutating',
      ),
    ],
    [
      'another scope',
      [],
      [/scope: .*/g, 'scope: Cluster'],
      less(
        'rules lack CREATE and UPDATE of v1/pods, CREATE and UPDATE of v1/pods/ephemeralcontainers',
        'validating, mutating',
      ),
    ],
    [
      'a validating webhook that calls mutate',
      [],
      ['ivpol/validate', 'ivpol/mutate'],
      less('there is no webhook'),
    ],
    [
      'no reinvocation',
      [],
      [/^ +reinvocationPolicy:.*\n/m, ''],
      'warn: for "names" (mutating) reinvocationPolicy is Never, so images that later webhooks add are not pinned',
    ],
    [
      'no mutating configuration',
      [],
      ['kind: Mutating', 'kind: Other'],
      'warn: the file has no MutatingWebhookConfiguration',
    ],
  ])('compares a configuration with %s', async (_, flags, [from, to], expected) => {
    await edit(PINNING)
    const applied = (await webhooks(...flags)).replace(from, to)
    expect(coverageIn(await doctorWith(NOWHERE, applied))).toBe(expected)
  })

  test.each([
    [[], ALL],
    [
      ['--no-safe-selectors'],
      less('namespaceSelector requires kubernetes.io/metadata.name in (shop)'),
    ],
  ])('compares a policy that newly selects kube-system, with %j', async (flags, expected) => {
    const selecting = (list: string) =>
      constraint(
        `namespaceSelector: { matchExpressions: [{ key: kubernetes.io/metadata.name, operator: In, values: [${list}] }] }`,
      )
    await edit(selecting('shop'))
    const before = await webhooks(...flags)
    await edit(selecting('shop, kube-system'))
    expect(coverageIn(await doctorWith(NOWHERE, before))).toBe(expected)
    expect(coverageIn(await doctorWith(NOWHERE, await webhooks(...flags)))).toBe(ALL)
  })

  test('refuses a selector that no API server takes', async () => {
    const { code, err } = await doctorWith(NOWHERE, (await webhooks()).replace('NotIn', 'Not'))
    expect([code, err]).toEqual([2, expect.stringContaining('not a valid selector operator')])
  })

  test('does not take silence about names for a yes', async () => {
    const endpoint = await deploy({ answer: (url) => (url.includes('/names') ? 502 : undefined) })
    const { of } = await doctorWith(endpoint, await webhooks())
    expect(of('applied')?.status).toBe('skip')
  })

  test.each([
    ['an empty file', ''],
    ['other objects', POLICY],
    ['broken YAML, without quoting it', `url: *${TOKEN}`],
  ])('refuses %s', async (_, text) => {
    const { code, err } = await doctorWith(await deploy(), text)
    expect([code, err]).toEqual([2, expect.stringContaining('--applied ')])
  })
})

describe('doctor with a registry', () => {
  let world: World
  beforeAll(async () => {
    world = await createWorld()
    await world.push('shop/signed', ['release'])
    await world.push('shop/unsigned', [])
  })
  afterAll(() => world.close())
  beforeEach(() => world.reset())

  interface Setting {
    /** The repository of `--image`; without it, doctor makes one up. */
    image?: string
    error?: InjectedFailure
    on?: RegExp
    action?: string
    mode?: string
    isAllowed?: boolean
  }

  async function statuses(setting: Setting, errors?: Diagnostics) {
    const { image, error, on = /./, action = 'Deny', mode = 'enforce', isAllowed = true } = setting
    const { host } = world.registry
    const spec = `  validationActions: [${action}]\n  matchImageReferences: [{ glob: "${host}/shop/*" }]`
    await writeFile(path.join(folder, 'policies/names.yaml'), policyText(world.keys, { spec }))
    await writeFile(
      path.join(folder, 'countersign.yaml'),
      `${CONFIG.replace('validateSeconds: 1', 'validateSeconds: 10')}    mode: ${mode}
    imageReview: true
registries: { plainHttp: [${isAllowed ? `"${host}"` : ''}] }
`,
    )
    if (error !== undefined) world.registry.failures.add(error, { on })
    const args = image === undefined ? [] : ['--image', `${host}/shop/${image}:1.0`]
    const { code, of } = await doctor(await deploy(errors), ...args)
    return [code, of('validate')?.status, of('image-review')?.status]
  }

  const answers = (status: number): InjectedFailure => ({ kind: 'status', status })
  const BASIC = { ...answers(401), headers: { 'www-authenticate': 'Basic realm="r"' } }

  test.each<[string, string, Setting]>([
    ['ok', 'a signed image', { image: 'signed' }],
    ['warn', 'an unsigned image', { image: 'unsigned' }],
    ['fail', 'an image that does not exist', { image: 'absent' }],
    ['fail', 'a missing login', { image: 'signed', error: BASIC }],
    ['fail', 'a refused login', { image: 'signed', error: answers(403) }],
    [
      'fail',
      'signatures that cannot be read',
      { image: 'signed', error: answers(500), on: /sig$/ },
    ],
    ['fail', 'a host that is not allowed', { image: 'signed', isAllowed: false }],
    ['fail', 'an error under Audit', { image: 'signed', error: BASIC, action: 'Audit' }],
    ['fail', 'an error under Warn', { image: 'signed', error: BASIC, action: 'Warn' }],
    ['fail', 'an error in audit mode', { image: 'signed', error: BASIC, mode: 'audit' }],
    ['ok', 'its own image, which does not exist', {}],
    ['warn', 'its own image, which the registry hides', { error: answers(403) }],
    ['fail', 'its own image and a missing login', { error: BASIC }],
    ['fail', 'its own image and a registry that is down', { error: { kind: 'down' } }],
  ])('says %s of %s', async (status, _, setting) => {
    const [code, validate] = await statuses(setting)
    expect([code, validate]).toEqual([status === 'fail' ? 1 : 0, status])
  })

  test('times reviews of the pinned Pod, so that a signed image leaves no denial in the log', async () => {
    const texts: string[] = []
    await statuses({ image: 'signed' }, { answers: texts })
    const reviews = texts.filter((text) => text.includes('"AdmissionReview"'))
    expect(reviews.length).toBeGreaterThan(3)
    expect(reviews.filter((text) => text.includes('"allowed":false'))).toEqual([])
  })

  test.each<[string, Setting]>([
    ['ok', {}],
    ['fail', { error: answers(500) }],
    ['fail', { error: answers(500), action: 'Audit' }],
  ])('says %s of an image review with %j', async (status, setting) => {
    const [, , review] = await statuses({ image: 'signed', on: /sig$/, ...setting })
    expect(review).toBe(status)
  })
})
