import { mkdirSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { pushImage } from '#cli/emulators/publish/image.ts'
import { startEndpoints } from '#test/fakes/endpoints.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import {
  folder,
  manifestsPut,
  newImage,
  ownRegistry,
  registry,
  run,
  useWorld,
  verdictOf,
  write,
  writeKey,
} from './world.ts'

useWorld()
const KEY = '--key ~/release.key'
const login = { username: 'ci', password: 'the-password' }
const auth = btoa(`${login.username}:${login.password}`)

/** The variables of a Docker config, and of a credential helper `own` that runs this script. */
function docker(config: object, script = 'exit 1') {
  mkdirSync(`${folder}/docker`, { recursive: true })
  write('docker/config.json', config)
  write('docker/docker-credential-own', `#!/bin/sh\nread -r server\n${script}\n`, 0o700)
  return { env: { DOCKER_CONFIG: `${folder}/docker`, PATH: `${folder}/docker` } }
}

const answers = (Username: string, Secret: string) =>
  `[ "$1" = get ] && [ -n "$server" ] && echo '${JSON.stringify({ Username, Secret })}'`
const NOT_FOUND = 'echo credentials not found in native keychain; exit 1'

describe('logins', () => {
  testVariants<[string, 'basic' | 'bearer', (host: string) => ReturnType<typeof docker>]>(
    [
      ['auths', 'basic', (host) => docker({ auths: { [host]: { auth } } })],
      ['auths', 'bearer', (host) => docker({ auths: { [host]: { auth } } })],
      [
        'credsStore',
        'bearer',
        (host) =>
          docker({ credsStore: 'own', auths: { [host]: {} } }, answers('ci', login.password)),
      ],
      [
        'an identity token of credHelpers, before credsStore,',
        'bearer',
        (host) =>
          docker({ credsStore: 'x', credHelpers: { [host]: 'own' } }, answers('<token>', 'id')),
      ],
      [
        'auths, where the helper has none,',
        'basic',
        (host) => docker({ credsStore: 'own', auths: { [host]: { auth } } }, NOT_FOUND),
      ],
    ],
    oneIn(3),
  )('%s can push to a registry with %s authentication', async (_, kind, configOf) => {
    const own = await ownRegistry({ auth: { kind, ...login, identityToken: 'id' } })
    const image = await newImage(own, login)
    const { code, err } = await run(`sign ${image} ${KEY}`, configOf(own.host))
    expect({ code, err }).toEqual({ code: 0, err: expect.stringMatching(/^signed /) })
    expect(manifestsPut(own)).toHaveLength(1)
  })

  testVariants(
    [
      ['no login', {}, '', 'answered 401 UNAUTHORIZED; log in with push permission'],
      ['a helper that is missing', { credsStore: 'gone' }, '', 'is not on the PATH'],
      ['a path for a helper', { credsStore: '../x' }, '', 'is not the name of a program'],
      [
        'a helper that fails',
        { credsStore: 'own' },
        `echo ${login.password}; exit 3`,
        'failed (3)',
      ],
      [
        'a helper without JSON',
        { credsStore: 'own' },
        `echo ${login.password}`,
        'returned no credentials',
      ],
      ['a wrong password', { credsStore: 'own' }, answers('x', login.password), 'answered 401'],
    ],
    oneIn(3),
  )('with %s, nothing is signed and no secret is shown', async (_, config, script, message) => {
    const own = await ownRegistry({ auth: { kind: 'bearer', ...login, anonymousPull: true } })
    const image = await newImage(own, login)
    const { code, err } = await run(
      `sign ${image} ${KEY}`,
      docker({ auths: {}, ...config }, script),
    )
    expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining(message) })
    expect(err).not.toContain(login.password)
    expect(manifestsPut(own)).toEqual([])
  })

  test('a registry that nobody has logged in to asks for docker login', async () => {
    const image = await newImage(await ownRegistry({ auth: { kind: 'basic', ...login } }), login)
    expect((await run(`sign ${image} ${KEY}`)).err).toContain('log in with docker login')
  })

  test('a token service on another host gets the login only with --token-host', async () => {
    const tokens = await startEndpoints({ '/token': () => Response.json({ token: 'robot' }) })
    onTestFinished(() => tokens.close())
    const realm = `${tokens.url}/token`
    const own = await ownRegistry({ auth: { kind: 'bearer', registryToken: 'robot', realm } })
    const tokenHosts = [new URL(realm).host]
    await pushImage({ url: own.url, repository: 'app', tokenHosts }, { text: 'app', tag: '1' })
    tokens.calls.length = 0
    const line = `sign ${own.host}/app:1 ${KEY}`
    const io = docker({ auths: { [own.host]: { auth } } })
    expect((await run(line, io)).err).toContain('allow that host with --token-host')
    expect(tokens.calls).toEqual([])
    expect((await run(`${line} --token-host ${tokenHosts[0]}`, io)).code).toBe(0)
  })

  test('an upload is not continued at another private address', async () => {
    const image = await newImage()
    const elsewhere = await ownRegistry({})
    const headers = { location: `${elsewhere.url}/upload` }
    registry.failures.add({ kind: 'status', status: 202, headers }, { on: /^POST/ })
    expect((await run(`sign ${image} ${KEY}`)).code).toBe(2)
    expect(elsewhere.requests).toEqual([])
  })
})

describe('a tag that signers share', () => {
  test.each(['bundle', 'tag'])('keeps the %s of each of three signers at once', async (layout) => {
    const image = await newImage(await ownRegistry({ referrersApi: false }))
    const names = ['a', 'b', 'c']
    for (const name of names) writeKey(name)
    const ran = await Promise.all(
      names.map((name) => run(`sign ${image} --key ~/${name}.key --layout ${layout}`)),
    )
    expect(ran).toMatchObject(names.map(() => ({ code: 0 })))
    for (const name of names) expect(await verdictOf(image, `--key ~/${name}.pub`)).toBe('verified')
  })

  test.each([
    ['is refused', { kind: 'status', status: 403 }, 'could not read the tag'],
    ['is no manifest', { kind: 'status', status: 200, body: '<html>' }, 'the tag sha256-'],
  ] as const)('is not written over if reading it %s', async (_, error, message) => {
    const image = await newImage()
    registry.failures.add(error, { on: /^GET .*\.sig$/ })
    const { code, err } = await run(`sign ${image} ${KEY} --layout tag`)
    expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining(message) })
    expect(manifestsPut()).toEqual([])
  })

  test('is not written over if it holds an image', async () => {
    const own = await ownRegistry({ referrersApi: false })
    const image = await newImage(own)
    const [, repository = '', hex] = /\/(.*)@sha256:(.*)/.exec(image)!
    await pushImage({ url: own.url, repository }, { text: 'another', tag: `sha256-${hex}` })
    const { code, err } = await run(`sign ${image} ${KEY}`)
    expect({ code, err }).toEqual({ code: 2, err: expect.stringContaining('was not changed') })
    expect(err).toContain('--layout tag')
    expect((await run(`sign ${image} ${KEY} --layout tag`)).code).toBe(0)
  })

  test('is written over if it only repeats the image, as after `cosign copy`', async () => {
    const own = await ownRegistry({ referrersApi: false })
    const target = { url: own.url, repository: 'copied' }
    const { digest } = await pushImage(target, { text: 'copied', tag: '1' })
    const again = await pushImage(target, { text: 'copied', tag: digest.replace(':', '-') })
    expect(again.digest).toBe(digest)
    const image = `${own.host}/copied@${digest}`
    expect((await run(`sign ${image} ${KEY}`)).code).toBe(0)
    expect(await verdictOf(image)).toBe('verified')
  })

  test('is written where the referrers API leads out of the registry', async () => {
    const image = await newImage()
    const website = await ownRegistry({})
    registry.failures.add({ kind: 'redirect', to: `${website.url}/v2/` }, { on: /referrers/ })
    expect((await run(`sign ${image} ${KEY} --force`)).code).toBe(0)
    expect(manifestsPut().at(-1)?.url).toMatch(/manifests\/sha256-\w{64}$/)
    expect(website.requests).toEqual([])
  })
})

test('a push that fails once is tried again', async () => {
  const image = await newImage()
  registry.failures.add({ kind: 'status', status: 503 }, { on: /^PUT .*manifests/, times: 1 })
  expect((await run(`sign ${image} ${KEY}`)).code).toBe(0)
  expect(await verdictOf(image)).toBe('verified')
})
