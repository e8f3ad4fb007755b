import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { checkPullSecrets } from '#cli/commands/doctor/pull-secrets.ts'
import { startRegistry } from '#cli/emulators/registry/server.ts'
import { applyPatch } from '#shared/admission/patch.ts'
import type { JsonObject } from '#shared/json.ts'
import type { ClusterError } from '#test/fakes/cluster-api.ts'
import { review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type PushedImage, policyText, type World } from '#test/fakes/world.ts'
import { describeVariants, testVariants } from '#test/runner/variants.ts'
import { ADMISSION_SAYS } from '#test/sentences/admission.ts'
import {
  account,
  dockerSecret,
  PASSWORD,
  serveTenants,
  type TenantOptions,
  TOKEN,
  USER,
} from './pull-secrets-setup.ts'

useHeldTimers()

let world: World
let image: PushedImage
let unsigned: PushedImage
let open: PushedImage
beforeAll(async () => {
  world = await createWorld()
  image = await world.push('private/app', ['release'])
  unsigned = await world.push('private/unsigned', [])
  open = await world.push('public/app', ['release'])
})
beforeEach(() => world.reset())
afterAll(() => world.close())

const RIGHT = { username: USER, password: PASSWORD }
const wrong = (username: string) => ({ username, password: 'wrong-horse' })
const secret = (namespace: string, name = 'regcred', login: object = RIGHT) =>
  dockerSecret(namespace, name, { [world.registry.host]: login })

function podSpec(secrets: readonly string[], name = image.pinned) {
  const imagePullSecrets = secrets.map((each) => ({ name: each }))
  return { containers: [{ name: 'app', image: name }], imagePullSecrets }
}

function podIn(namespace: string, secrets = ['regcred'], name = image.pinned, more = {}) {
  const spec = { ...podSpec(secrets, name), ...more }
  const object = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'web', namespace }, spec }
  return { namespace, object }
}

async function serve(options: TenantOptions = {}) {
  const served = await serveTenants(world, { objects: [secret('a')], ...options })
  return {
    ...served,
    validate: async (request: Record<string, unknown> = podIn('a'), cluster?: string) =>
      (await served.send('validate', request, cluster)).said,
    users: () => [...new Set(served.calls.map(({ user }) => user).filter(Boolean))],
  }
}

describe('a pull secret', () => {
  test('goes to the origin, and not to a mirror that it would open too', async () => {
    const { host } = world.registry
    const mirrors = [{ origin: `${host}/private`, endpoints: [`${host}/private/cache`] }]
    const { validate, calls } = await serve({ registries: { mirrors } })
    expect(await validate()).toBe('admitted')
    const atMirror = calls.filter(({ url }) => decodeURIComponent(url).includes('private/cache/'))
    expect(new Set(atMirror.map(({ user }) => user))).toEqual(new Set(['']))
  })

  test('goes to a copy, and not to its origin at another host', async () => {
    const origin = await startRegistry()
    onTestFinished(() => origin.close())
    const headers = { 'www-authenticate': 'Basic realm="origin"' }
    origin.failures.add({ kind: 'status', status: 401, headers })
    const { host } = world.registry
    const copies = [{ prefix: host, origin: origin.host }]
    const { validate } = await serve({
      registries: { copies, plainHttp: [host, origin.host] },
      otherHost: origin.host,
    })
    expect(await validate(podIn('a', ['regcred'], unsigned.pinned))).toContain('registries.copies')
    const sent = new Set(origin.requests.map((each) => each.headers.authorization))
    expect([...sent]).toEqual([undefined])
  })

  test('pins and verifies a private image, but admits no unsigned one', async () => {
    const { send, validate, logs } = await serve()
    const { patch } = await send('mutate', podIn('a', ['regcred'], image.tagged))
    expect(patch).toContain(image.pinned)
    expect(await validate()).toBe('admitted')
    expect(await validate(podIn('a', ['regcred'], unsigned.pinned))).toContain('must be signed')
    expect(JSON.stringify([logs, patch])).not.toContain(PASSWORD)
  })

  testVariants([
    ['the default service account', 'default', {}],
    ['serviceAccountName', 'web', { serviceAccountName: 'web' }],
    ['the older serviceAccount', 'web', { serviceAccount: 'web' }],
  ])('is found through %s', async (_, name, spec) => {
    const { validate } = await serve({ objects: [secret('a'), account('a', name, 'regcred')] })
    expect(await validate(podIn('a', [], image.pinned, spec))).toBe('admitted')
  })

  testVariants<[string, string, string, (template: JsonObject) => JsonObject]>([
    ['apps', 'Deployment', 'deployments', (template) => ({ template })],
    ['batch', 'CronJob', 'cronjobs', (template) => ({ jobTemplate: { spec: { template } } })],
    ['argoproj.io', 'Rollout', 'rollouts', (template) => ({ template })],
  ])('serves the template of %s %s', async (group, kind, resource, toSpec) => {
    const controllers = kind === 'Rollout' ? `${resource}.v1.${group}` : resource
    const spec = `  autogen: { podControllers: { controllers: [${controllers}] } }`
    const policy = policyText(world.keys, { spec }).replace(', pods/ephemeralcontainers', '')
    const { validate } = await serve({ policy })
    const [gvk, gvr] = [{ kind }, { resource }].map((each) => ({ group, version: 'v1', ...each }))
    const create = (secrets: string[]) => {
      const object = {
        apiVersion: `${group}/v1`,
        kind,
        metadata: { name: 'web' },
        spec: toSpec({ spec: podSpec(secrets) }),
      }
      const types = { kind: gvk, requestKind: gvk, resource: gvr, requestResource: gvr }
      return validate({ ...types, namespace: 'a', object })
    }
    expect(await create(['regcred'])).toBe('admitted')
    expect(await create([])).toContain('answered 401')
  })

  testVariants([
    ["OpenShift's user", { auth: btoa(`<token>:${PASSWORD}`) }],
    ['line breaks', { auth: btoa(`${USER}:${PASSWORD}`).replace(/.{8}/g, '$&\n') }],
    ['names in upper case', { Username: USER, PASSWORD }],
    ['a token that the kubelet ignores', { ...RIGHT, identitytoken: 'expired' }],
  ])('may have %s, and an empty entry beside it', async (_, login) => {
    const auths = { [`${world.registry.host}/private`]: {}, [world.registry.host]: login }
    const { validate } = await serve({ objects: [dockerSecret('a', 'regcred', auths)] })
    expect(await validate()).toBe('admitted')
  })

  test('may have the older type', async () => {
    const config = { [world.registry.host]: { auth: btoa(`${USER}:${PASSWORD}`) } }
    const data = { '.dockercfg': btoa(JSON.stringify(config)) }
    const objects = [{ ...secret('a'), type: 'kubernetes.io/dockercfg', data }]
    expect(await (await serve({ objects })).validate()).toBe('admitted')
  })

  test.each([
    ['http://HOST/v1/', true],
    ['HOST/v2/private', true],
    ['HOST/priv', true],
    ['127.*.0.1:PORT', true],
    ['HOST/private/app/more', false],
    ['HOST/public', false],
    ['127.0.0.1', false],
    ['*.1:PORT', false],
    ['registry.example.com', false],
  ])('with the key %s is sent to HOST/private/app: %s', async (key, isSent) => {
    const { host } = world.registry
    const auths = { [key.replace('HOST', host).replace('PORT', host.split(':')[1]!)]: RIGHT }
    const { validate, users } = await serve({ objects: [dockerSecret('a', 'regcred', auths)] })
    expect(await validate()).toContain(
      isSent ? 'admitted' : 'no pull secret is for this repository',
    )
    expect(users()).toEqual(isSent ? [USER] : [])
  })

  test.each([401, 404] as const)(
    "is tried after the config's login, longer keys and earlier Secrets, which get %i",
    async (refusal) => {
      const { host } = world.registry
      const { validate, users } = await serve({
        refusal,
        registries: { credentials: [{ host, usernameEnv: 'USER', passwordEnv: 'WRONG' }] },
        env: { USER: 'config', WRONG: 'wrong-horse' },
        objects: [
          secret('a', 'first', wrong('first')),
          dockerSecret('a', 'longer', { [`${host}/private`]: wrong('longer') }),
          secret('a'),
          secret('a', 'unneeded', wrong('unneeded')),
          account('a', 'default', 'regcred', 'unneeded'),
        ],
      })
      expect(await validate(podIn('a', ['gone', 'first', '', 'longer']))).toBe('admitted')
      expect(users()).toEqual(['config', 'longer', 'first', USER])
    },
  )

  test('that is refused leaves public images readable', async () => {
    const refuse = async (user: string) => (user ? new Response(null, { status: 401 }) : undefined)
    const { validate } = await serve({ onCall: refuse })
    expect(await validate(podIn('a', ['regcred'], open.pinned))).toBe('admitted')
  })

  test('is read once in ten seconds, and its verdicts end with it', async () => {
    const { validate, api } = await serve()
    await validate()
    api.remove(secret('a'))
    world.clock.now += 9999
    expect(await validate()).toBe('admitted')
    expect(api.requests).toHaveLength(2)
    world.clock.now += 1
    expect(await validate()).toContain(ADMISSION_SAYS.noPullSecret('a/regcred'))
    api.put(secret('a'))
    expect(await validate()).toBe('admitted')
  })

  test('is not used by a policy that names its credentials', async () => {
    const policy = policyText(world.keys, { spec: '  credentials: { providers: [default] }' })
    const { validate, users } = await serve({ policy })
    expect(await validate()).toContain('answered 401')
    expect(users()).toEqual([])
  })

  test('goes to no token service that its registry may not name', async () => {
    const headers = { 'www-authenticate': 'Bearer realm="https://tokens.example.com/token"' }
    const onCall = async () => new Response(null, { status: 401, headers })
    const { validate, users } = await serve({ onCall })
    expect(await validate()).not.toBe('admitted')
    expect(users()).toEqual([])
  })

  test('opens no host that the config refuses', async () => {
    const { validate, calls } = await serve({ registries: { plainHttp: [] } })
    expect(await validate()).not.toBe('admitted')
    expect(calls).toEqual([])
  })
})

describe('a denial names a Secret that', () => {
  const withData = (text: string) => ({ ...secret('a'), data: { '.dockerconfigjson': btoa(text) } })
  const many = (count: number) => Array.from({ length: count }, (_, at) => `s${at}`)

  test.each<[string, () => JsonObject]>([
    ['pull secrets tried: a/regcred', () => secret('a', 'regcred', wrong(USER))],
    ['a/regcred does not exist', () => secret('b')],
    ['a/regcred is not of type', () => ({ ...secret('a'), type: 'Opaque' })],
    ['a/regcred holds no Docker config', () => withData(`{"auths": ${PASSWORD}`)],
    ['a/regcred holds no Docker config', () => withData('\xff')],
    ['a/regcred holds no user name', () => secret('a', 'regcred', { registrytoken: PASSWORD })],
    [
      'a/regcred is larger than',
      () => secret('a', 'regcred', { ...RIGHT, email: 'x'.repeat(66_000) }),
    ],
    ['a/regcred has more entries', () => dockerSecret('a', 'regcred', { ...many(201) })],
  ])('is of no use: %s', async (message, create) => {
    const { validate, logs } = await serve({ objects: [create()] })
    const said = await validate()
    expect(said).toContain(message)
    expect(JSON.stringify([said, logs])).not.toContain('horse')
  })

  test.each([
    '../../b/secrets/regcred',
    '..',
    'regcred?x',
    'regcred%2F',
    'Regcred',
    'regcred\n',
    'x'.repeat(254),
  ])('has the invalid name %j, which is never requested', async (name) => {
    const { validate, api } = await serve()
    const said = await validate(podIn('a', [name], image.pinned, { serviceAccountName: name }))
    expect(said).toContain('a pull secret has an invalid name; a service account has an invalid')
    expect(api.requests).toEqual([])
  })

  test('the config does not list', async () => {
    const { validate, api } = await serve({ pullSecrets: { names: ['another'] } })
    expect(await validate()).toContain('a/regcred is not in pullSecrets.names')
    expect(api.requests.join()).not.toContain('/secrets/')
  })

  test('is past a limit', async () => {
    const objects = many(40).map((name) => secret('a', name, wrong(name)))
    const { validate, api, users } = await serve({ objects })
    expect(await validate(podIn('a', many(40)))).toContain('only 8 logins are tried; only 16 pull')
    expect([api.requests.length, users().length]).toEqual([17, 8])
  })

  test.each<ClusterError>([
    { status: 403 },
    { status: 429 },
    { status: 500 },
    'malformed JSON',
    'html',
    'another object',
    'redirect',
    'cut',
  ])('could not be read (%j), which is not remembered and stops no public image', async (error) => {
    const { validate, api } = await serve({ refusal: 404 })
    api.errors.set('/api', error)
    expect(await validate()).toMatch(/error: .*a\/regcred could not be read/)
    expect(await validate(podIn('a', ['regcred'], open.pinned))).toBe('admitted')
    api.errors.clear()
    expect(await validate()).toBe('admitted')
  })

  test('could not be read, and does not call signatures missing that may be hidden', async () => {
    const source = `        source: { repository: "${world.registry.host}/private/signatures" }\n`
    const policy = policyText(world.keys).replace('        ctlog', `${source}        ctlog`)
    const { validate, api } = await serve({ policy, refusal: 404 })
    const pod = podIn('a', ['regcred'], open.pinned)
    api.errors.set('/api', { status: 500 })
    expect(await validate(pod)).toMatch(
      /error: .*is hidden from this login.*a\/regcred could not be read/,
    )
    api.errors.clear()
    expect(await validate(pod)).toContain('every image must be signed')
  })
})

describe('a refused login, where strangers get 404,', () => {
  const NOT_BLOCKED = `    - expression: images.containers.all(i, verifyImageSignatures(i, [attestors.release]) == 0)`
  const refuse = (name: string) => async (user: string) =>
    user === name ? new Response(null, { status: 401 }) : undefined
  const withConfigLogin = () => ({
    registries: {
      credentials: [{ host: world.registry.host, usernameEnv: 'U', passwordEnv: 'P' }],
    },
    env: { U: 'config', P: PASSWORD },
  })
  const withSource = (text: string) =>
    text.replace(
      '        ctlog',
      `        source: { repository: "${world.registry.host}/private/list" }\n        ctlog`,
    )

  test.each([
    ['config', /error: .*answered 401/],
    ['nobody', /^admitted$/],
  ])('of %s decides whether a list of blocked images counts as empty', async (user, says) => {
    const spec = '  validationConfigurations: { required: false }'
    const { validate } = await serve({
      ...withConfigLogin(),
      policy: withSource(policyText(world.keys, { spec, validations: NOT_BLOCKED })),
      refusal: 404,
      objects: [secret('a', 'regcred', wrong('junk'))],
      onCall: refuse(user),
    })
    expect(await validate(podIn('a', ['regcred'], open.pinned))).toMatch(says)
  })

  test('is an error that is not cached', async () => {
    let refused = USER
    const { validate } = await serve({
      policy: withSource(policyText(world.keys)),
      refusal: 404,
      onCall: (user) => refuse(refused)(user),
    })
    const pod = podIn('a', ['regcred'], open.pinned)
    expect(await validate(pod)).toMatch(/error: .*answered 401.*tried: a\/regcred/)
    refused = 'nobody'
    expect(await validate(pod)).toMatch(/failed: every image must be signed/)
  })

  test('leaves the verdict to a login that sees the repository', async () => {
    const { validate } = await serve({
      ...withConfigLogin(),
      refusal: 404,
      onCall: refuse('config'),
    })
    expect(await validate(podIn('a', ['regcred'], unsigned.pinned))).toMatch(
      /failed: every image must be signed/,
    )
  })
})

describe('what namespace a has read with its secret gives nothing to', () => {
  const STRANGERS: [string, () => JsonObject[], string, string[], string][] = [
    ['b, without a Secret', () => [], 'b', ['regcred'], 'prod'],
    [
      'b, with a Secret of the same name',
      () => [secret('b', 'regcred', wrong(USER))],
      'b',
      ['regcred'],
      'prod',
    ],
    ['a Pod of b that names none', () => [], 'b', [], 'prod'],
    ['a Pod of a that names none', () => [], 'a', [], 'prod'],
    ['a namespace that is not listed', () => [secret('c')], 'c', ['regcred'], 'prod'],
    ['namespace a of another cluster', () => [], 'a', ['regcred'], 'other'],
  ]

  describeVariants(STRANGERS)('%s', (_, create, namespace, secrets, cluster) => {
    const askAll = (
      { send }: Awaited<ReturnType<typeof serve>>,
      ...who: [string, string[], string?]
    ) =>
      Promise.all(
        [image.tagged, image.pinned, unsigned.pinned].flatMap((name) =>
          ['mutate', 'validate'].map((phase) => send(phase, podIn(who[0], who[1], name), who[2])),
        ),
      )

    test('at the same time or afterwards: it is answered as by a new server', async () => {
      const objects = [secret('a'), ...create()]
      // With the Secrets read beforehand, the reviews reach the registry together.
      const start = async () => {
        const started = await serve({ objects })
        await started.validate(podIn('a', ['regcred'], open.pinned))
        await started.validate(podIn(namespace, secrets, open.pinned), cluster)
        return started
      }
      const alone = await askAll(await start(), namespace, secrets, cluster)
      expect(alone[0]?.patch).not.toContain(image.digest)
      expect(alone[3]?.said).toContain('answered 401')
      const served = await start()
      const [own, meanwhile] = await Promise.all([
        askAll(served, 'a', ['regcred']),
        askAll(served, namespace, secrets, cluster),
      ])
      expect(own[3]?.said).toBe('admitted')
      expect(meanwhile).toEqual(alone)
      expect(await askAll(served, namespace, secrets, cluster)).toEqual(alone)
    })
  })

  test('b, even with the same password: it asks for its own token and signatures', async () => {
    const { validate, calls } = await serve({ objects: [secret('a'), secret('b')] })
    await validate()
    const first = calls.splice(0).map(({ url }) => url)
    expect(await validate(podIn('b'))).toBe('admitted')
    expect(calls.map(({ url }) => url)).toEqual(
      expect.arrayContaining(first.filter((url) => /token|manifests|blobs/.test(url))),
    )
  })

  test('b, with a copy of the seal, or an object that claims to be in a', async () => {
    const { send, validate, api } = await serve()
    const { patch } = await send('mutate', podIn('a'))
    const object = applyPatch(podIn('a').object, JSON.parse(patch))
    api.remove(secret('a'))
    expect(await validate({ namespace: 'b', object })).toContain('b/regcred does not exist')
    world.clock.now += 10_000
    expect(await validate({ namespace: 'a', object })).toBe('admitted')
  })

  test('ImagePolicyWebhook, or a caller with the URL token alone', async () => {
    const { validate, post, api } = await serve({
      objects: [secret('a'), account('a', 'default', 'regcred')],
    })
    await validate()
    api.requests.length = 0
    world.clock.now += 10_000
    const spec = { namespace: 'a', containers: [{ image: image.pinned }] }
    const body = { apiVersion: 'imagepolicy.k8s.io/v1alpha1', kind: 'ImageReview', spec }
    expect((await post(`prod/${TOKEN}/image-review`, body)).body).toContain('answered 401')
    expect((await post(`prod/${TOKEN}/ivpol/validate`, review(podIn('a')), TOKEN)).status).toBe(404)
    expect(api.requests).toEqual([])
  })

  test('a policy that reads Secrets', async () => {
    const validations = `    - expression: resource.Get('v1', 'secrets', 'a', 'regcred').type != ''`
    const { validate } = await serve({
      policy: policyText(world.keys, { validations }),
      cluster: { api: { server: 'https://replaced.example.com', tokenEnv: 'API' } },
      env: { API: 'the-token-for-policies' },
    })
    expect(await validate()).toMatch(/resource\.Get.*401/)
  })
})

test.each<[string, () => Response]>([
  ['is refused', () => new Response(null, { status: 403 })],
  ['is throttled', () => new Response(null, { status: 429, headers: { 'retry-after': '600' } })],
  [
    'makes the registry hang',
    () => {
      world.clock.now += 9000
      throw new Error('timed out')
    },
  ],
])('a secret of b that %s does not disturb a', async (_, answer) => {
  const { validate } = await serve({
    objects: [secret('a'), secret('b', 'regcred', wrong('bad'))],
    onCall: async (user) => (user === 'bad' ? answer() : undefined),
  })
  expect(await validate(podIn('b'))).not.toBe('admitted')
  expect(await validate()).toBe('admitted')
})

test.each<[string, ClusterError | undefined, boolean]>([
  ['ok', undefined, true],
  ['fail', { status: 403 }, true],
  ['warn', { status: 503 }, true],
  ['skip', undefined, false],
])(
  'doctor says %s of the login if b answers %j (token at hand: %s)',
  async (status, error, isSet) => {
    const { api, config, env } = await serve()
    if (error) api.errors.set('/api/v1/namespaces/b/secrets', error)
    const io = { env: isSet ? env : {}, signal: new AbortController().signal }
    expect(await checkPullSecrets(config, config.clusters[0]!, io)).toMatchObject([
      { status, found: expect.stringContaining(error ? 'cannot be read in b: ' : 'PULL') },
    ])
  },
)
