import { describe, expect, test } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { utf8 } from '#shared/bytes.ts'
import { type Endpoint, refusal } from '#test/fakes/endpoints.ts'
import { EMAIL } from '#test/fakes/oidc.ts'
import { FULCIO, REKOR_V1, REKOR_V2, TIMESTAMP } from '#test/fakes/signing-services.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import {
  actions,
  browser,
  CONFIG,
  identity,
  issuer,
  KEY,
  refused,
  services,
  sign,
  useSigstore,
  withToken,
} from './sigstore.ts'
import { manifestsPut, newImage, piped, registry, run, verdictOf } from './world.ts'

useSigstore()

describe('which services see a signature', () => {
  testVariants(
    [
      [KEY, []],
      [`${KEY} ${CONFIG}`, [REKOR_V2, TIMESTAMP]],
      [`${KEY} ${CONFIG} --no-tlog-upload`, [TIMESTAMP]],
      [`${KEY} --rekor-url URL/`, [REKOR_V1]],
      [`${KEY} --rekor-url URL --rekor-version 2`, [REKOR_V2]],
      [`${KEY} --timestamp-server-url URL${TIMESTAMP}`, [TIMESTAMP]],
      [CONFIG, [FULCIO, REKOR_V2, TIMESTAMP]],
      [`${CONFIG} --layout tag`, [FULCIO, REKOR_V1, TIMESTAMP]],
      ['--fulcio-url URL --rekor-url URL', [FULCIO, REKOR_V1]],
    ],
    oneIn(3),
  )('%s', async (flags, calls) => {
    expect(await sign(`${flags} --trusted-root ~/root.json`)).toMatchObject({ code: 0 })
    expect(services.calls.toSorted()).toEqual(calls.toSorted())
  })

  testVariants(
    [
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
    ],
    oneIn(3),
  )('none with %j', async (flags, message) => {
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

  testVariants(
    [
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
    ],
    oneIn(3),
  )('at %s is named, and nothing is pushed (%#)', async (path, error, flags, message) => {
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

  test.each([`${CONFIG} --layout tag`, `${KEY} ${CONFIG} --no-tlog-upload`])(
    'or is not in the trusted root lets nothing be pushed: %s',
    async (flags) => {
      const ran = await sign(`${flags} --trusted-root ~/other-root.json`)
      expect(ran).toEqual(refused('does not verify under the trusted root'))
      expect(manifestsPut()).toEqual([])
    },
  )
})

describe('the identity', () => {
  testVariants<[string, string, () => Partial<Io>]>(
    [
      ['a variable', '', withToken],
      [
        'standard input',
        '--identity-token-file -',
        () => ({ input: piped(`${issuer.token()}\n`) }),
      ],
      ['GitHub Actions', '', actions],
      ['a browser, at a terminal', '', () => browser().io],
      [
        'a browser, while another page calls with a wrong state',
        '',
        () => browser((url) => fetch(`${url.searchParams.get('redirect_uri')}?code=x&state=y`)).io,
      ],
    ],
    oneIn(3),
  )('from %s gets one certificate for all images', async (_, flags, io) => {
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
