import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { confirmPublishing } from '#cli/commands/sign/sigstore/instance.ts'
import type { Io } from '#cli/common/io.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { generatePair } from '#cli/emulators/sigstore/keys.ts'
import { utf8 } from '#shared/bytes.ts'
import { recorder } from '#test/cli/harness.ts'
import { type Endpoint, refusal } from '#test/fakes/endpoints.ts'
import { EMAIL, type OidcIssuer, RUNNER_TOKEN, startIssuer } from '#test/fakes/oidc.ts'
import {
  FULCIO,
  REKOR_V1,
  REKOR_V2,
  type SigningServices,
  signingConfigOf,
  startSigningServices,
  TIMESTAMP,
} from '#test/fakes/signing-services.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import {
  folder,
  manifestsPut,
  newImage,
  piped,
  registry,
  run,
  useWorld,
  verdictOf,
  write,
  writeKey,
} from './world.ts'

useWorld()
let issuer: OidcIssuer
let services: SigningServices
let config: object
let identity: string
const CONFIG = '--signing-config ~/services.json'
const KEY = '--key ~/release.key'

beforeAll(async () => {
  issuer = await startIssuer()
  services = await startSigningServices(issuer)
  const { url, sigstore } = services
  const logs = [
    [url, 1],
    [url, 2],
  ] as const
  config = signingConfigOf({ fulcio: url, oidc: issuer.url, logs, timestamp: `${url}${TIMESTAMP}` })
  write('services.json', config)
  write('root.json', sigstore.trustedRoot())
  write('other-root.json', new LocalSigstore(sigstore.signedAt).trustedRoot())
  writeKey('edwards', generatePair('Ed25519'))
  identity = `--certificate-identity ${EMAIL} --certificate-oidc-issuer ${issuer.url} --trusted-root ~/root.json`
})
afterEach(() => {
  for (const server of [issuer, services]) {
    server.errors.clear()
    server.calls.length = 0
  }
})
afterAll(() => Promise.all([issuer.close(), services.close()]))

const withToken = (claims?: object) => ({ env: { SIGSTORE_ID_TOKEN: issuer.token(claims) } })
const sign = async (flags: string, io: Partial<Io> = withToken()) =>
  run(`sign ${await newImage()} ${flags.replaceAll('URL', services.url)}`, io)
const refused = (message: string) => ({ code: 2, out: '', err: expect.stringContaining(message) })

describe('which services see a signature', () => {
  test.each([
    [KEY, []],
    [`${KEY} ${CONFIG}`, [REKOR_V2, TIMESTAMP]],
    [`${KEY} ${CONFIG} --no-tlog-upload`, [TIMESTAMP]],
    [`${KEY} --rekor-url URL/`, [REKOR_V1]],
    [`${KEY} --rekor-url URL --rekor-version 2`, [REKOR_V2]],
    [`${KEY} --timestamp-server-url URL${TIMESTAMP}`, [TIMESTAMP]],
    [CONFIG, [FULCIO, REKOR_V2, TIMESTAMP]],
    [`${CONFIG} --layout tag`, [FULCIO, REKOR_V1, TIMESTAMP]],
    ['--fulcio-url URL --rekor-url URL', [FULCIO, REKOR_V1]],
  ])('%s', async (flags, calls) => {
    expect(await sign(`${flags} --trusted-root ~/root.json`)).toMatchObject({ code: 0 })
    expect(services.calls.toSorted()).toEqual(calls.toSorted())
  })

  test('those of a TUF repository, unless it was tampered with', async () => {
    const repository = new TufRepository()
    repository.publish({
      'signing_config.v0.2.json': utf8(JSON.stringify(config)),
      'trusted_root.json': utf8(JSON.stringify(services.sigstore.trustedRoot())),
    })
    const mirror = await startTufMirror(repository)
    onTestFinished(() => mirror.close())
    const flags = `${KEY} --mirror ${mirror.url} --root ${write('tuf.json', `${Buffer.from(repository.root)}`)}`
    expect((await sign(flags)).err).toContain(`entry 1 of ${services.url}`)
    const target = [...repository.files.keys()].find((name) => name.includes('signing_config'))!
    repository.files.set(target, repository.files.get(target)!.toReversed())
    expect(await sign(flags)).toEqual(refused(SIGN_SAYS.repositoryRefused))
    mirror.errors.set('timestamp.json', 503)
    expect(await sign(flags)).toEqual(refused('is unreachable'))
  })

  test.each([
    ['--rekor-url URL', 'the URL of Fulcio is not set'],
    ['--fulcio-url URL', 'needs a timestamp authority or Rekor v1'],
    ['--fulcio-url URL --rekor-url URL --rekor-version 2', 'needs a timestamp authority'],
    ['--fulcio-url URL --rekor-url URL?secret', 'without user, query or fragment'],
    [`${CONFIG} --rekor-url URL`, 'cannot be used with'],
    ['--signing-config ~/root.json', 'is not a Sigstore signing config'],
    ['', 'needs its root'],
    [`${KEY} --tlog-upload --timestamp-server-url URL`, 'no transparency log is configured'],
    [`${KEY} --rekor-version 2`, 'needs --rekor-url'],
    [`${KEY} --layout tag --rekor-url URL --rekor-version 2`, 'cannot hold an entry of Rekor v2'],
    [`--key ~/edwards.key ${CONFIG}`, 'Rekor v2 does not support Ed25519 keys'],
    [`--key ~/edwards.key ${CONFIG} --layout tag`, 'Ed25519 key cannot be recorded in Rekor'],
  ])('none with %j', async (flags, message) => {
    expect(await sign(flags)).toEqual(refused(message))
    expect(services.calls).toEqual([])
  })

  test('none without the right to push', async () => {
    const image = await newImage()
    registry.failures.add({ kind: 'status', status: 403 }, { on: /^POST/ })
    expect(await run(`sign ${image} ${CONFIG}`, withToken())).toEqual(refused('push permission'))
    expect(services.calls).toEqual([])
  })
})

describe('a service that fails', () => {
  const html: Endpoint = () => new Response('<html>')
  const denial: Endpoint = () => new Response(Uint8Array.of(0x30, 5, 0x30, 3, 2, 1, 2))
  const ofOtherBytes: Endpoint = () =>
    new Response(new Uint8Array(services.sigstore.timestamp(utf8('other'), 0)))
  const echo: Endpoint = ({ headers }) =>
    refusal(401, headers.authorization!.replace('Bearer ', ''))

  test.each([
    [FULCIO, echo, '', /Fulcio at \S+ answered 401: …$/m],
    [FULCIO, () => refusal(400, 'no'), '', SIGN_SAYS.fulcioRefuses],
    [REKOR_V1, () => refusal(404, 'no'), '--layout tag', new RegExp(SIGN_SAYS.needsRekorV2)],
    [FULCIO, html, '', /Fulcio at \S+ its answer cannot be read/],
    [
      REKOR_V1,
      () => refusal(400, 'too large'),
      '--layout tag',
      /Rekor at \S+ answered 400: too large/,
    ],
    [REKOR_V1, html, '--layout tag', /Rekor at \S+ its answer cannot be read/],
    [REKOR_V2, () => refusal(503, 'down'), '', /Rekor at \S+ answered 503/],
    [REKOR_V2, () => Response.json({}), '', /without a log entry/],
    [TIMESTAMP, denial, '', /without a timestamp for the request/],
    [TIMESTAMP, ofOtherBytes, '', /without a timestamp for the request/],
  ])('at %s is named, and nothing is pushed (%#)', async (path, error, flags, message) => {
    services.errors.set(path, error)
    expect(await sign(`${CONFIG} ${flags}`)).toMatchObject({
      code: 2,
      err: expect.stringMatching(message),
    })
    expect(manifestsPut()).toEqual([])
  })

  test('because of an unverified email address says so', async () => {
    services.errors.set(FULCIO, () => refusal(400, 'no'))
    const { err } = await sign(CONFIG, withToken({ email_verified: false }))
    expect(err).toMatch(SIGN_SAYS.emailNotVerified)
  })

  test.each([CONFIG, `${CONFIG} --layout tag`, `${KEY} ${CONFIG} --no-tlog-upload`])(
    'or is not in the trusted root lets nothing be pushed: %s',
    async (flags) => {
      const ran = await sign(`${flags} --trusted-root ~/other-root.json`)
      expect(ran).toEqual(refused('does not verify under the trusted root'))
      expect(manifestsPut()).toEqual([])
    },
  )
})

describe('the identity', () => {
  const actions = (token = RUNNER_TOKEN) => ({
    env: {
      ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer.url}/actions?api-version=2.0`,
      ACTIONS_ID_TOKEN_REQUEST_TOKEN: token,
    },
  })

  /** A user who opens the address that is printed, after `meddle` has seen or changed it. */
  function browser(meddle: (url: URL) => unknown = () => undefined) {
    const screen = { text: '' }
    const open = async (url: URL) => {
      await meddle(url)
      await fetch(url)
    }
    const err = (text: string) => {
      screen.text += text
      const [address] = /http\S+code_challenge\S+/.exec(text) ?? []
      if (address) void open(new URL(address))
    }
    return { screen, io: { err, ask: async () => '', env: { BROWSER: `${folder}/none` } } }
  }

  test.each<[string, string, () => Partial<Io>]>([
    ['a variable', '', withToken],
    ['standard input', '--identity-token-file -', () => ({ input: piped(`${issuer.token()}\n`) })],
    ['GitHub Actions', '', actions],
    ['a browser, at a terminal', '', () => browser().io],
    [
      'a browser, while another page calls with a wrong state',
      '',
      () => browser((url) => fetch(`${url.searchParams.get('redirect_uri')}?code=x&state=y`)).io,
    ],
  ])('from %s gets one certificate for all images', async (_, flags, io) => {
    const images = [await newImage(), await newImage()]
    const { out } = await run(`sign ${images.join(' ')} ${CONFIG} ${flags} -o json`, io())
    const logEntries = [{ url: services.url, logIndex: '1' }]
    const signed = { status: 'signed', subject: EMAIL, issuer: issuer.url, logEntries }
    expect(JSON.parse(out).images).toMatchObject([signed, signed])
    expect(services.calls.filter((path) => path === FULCIO)).toHaveLength(1)
    expect(await verdictOf(images[1]!, identity)).toBe('verified')
  })

  test.each([
    [false, 400, true],
    [undefined, 400, true],
    [true, 400, false],
    [false, 404, false],
  ])(
    'with email_verified %s, an answer of %i is explained: %s',
    async (isVerified, status, isExplained) => {
      services.errors.set(FULCIO, () => refusal(status, 'no'))
      const ran = await sign(CONFIG, withToken({ email_verified: isVerified }))
      expect(ran).toEqual(refused(`answered ${status}`))
      expect(ran.err.includes('skip-email-verification')).toBe(isExplained)
    },
  )

  test.each<[string, () => Partial<Io>, string]>([
    ['none', () => ({}), 'no --key, and no identity'],
    ['none in a workflow', () => ({ env: { GITHUB_ACTIONS: 'true' } }), 'id-token: write'],
    ['no JWT', () => ({ env: { SIGSTORE_ID_TOKEN: 'eyJ-secret' } }), 'is not a JWT'],
    ['an old token', () => withToken({ exp: 1 }), 'expired at 1970-01-01T00:00:01'],
    ["another runner's token", () => actions('eyJ-secret'), 'GitHub Actions at'],
  ])('with %s, Fulcio is not called and no token is shown', async (_, io, message) => {
    const ran = await sign(CONFIG, io())
    expect(ran).toEqual(refused(message))
    expect(ran.err).not.toContain('eyJ')
    expect(services.calls).toEqual([])
  })

  test.each([
    ['nonce', 'unexpected ID Token "nonce"'],
    ['code_challenge', 'the OIDC issuer at'],
    ['client_id', 'unexpected JWT "aud"'],
  ])('a login with another %s is refused', async (name, message) => {
    const { io, screen } = browser((url) => url.searchParams.set(name, 'another'))
    expect((await sign(CONFIG, io)).code).toBe(2)
    expect(screen.text).toContain(message)
    expect(screen.text).not.toContain('eyJ')
    expect(services.calls).toEqual([])
  })

  test('a login that the user denies is told', async () => {
    issuer.errors.set('/auth', ({ params }) =>
      Response.redirect(
        `${params.get('redirect_uri')}?error=access_denied&state=${params.get('state')}`,
      ),
    )
    const { io, screen } = browser()
    expect((await sign(CONFIG, io)).code).toBe(2)
    expect(screen.text).toContain('refused the login (access_denied)')
  })
})

test('a public log is not used without a confirmation', async () => {
  type Given = Parameters<typeof confirmPublishing>
  const publicServices: Partial<Given[1]> = { fulcio: 'https://fulcio.sigstore.dev', logs: [] }
  const asked = confirmPublishing(
    recorder().io,
    publicServices as Given[1],
    { command: 'sign' } as Given[2],
    {} as Given[3],
  )
  await expect(asked).rejects.toThrow(SIGN_SAYS.needsYes)
})
