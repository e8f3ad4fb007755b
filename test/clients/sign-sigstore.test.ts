import { chmodSync } from 'node:fs'
import { beforeAll, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { utf8 } from '#shared/bytes.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { reroutedTo } from '#test/docs/terminal.ts'
import { EMAIL, type OidcIssuer, RUNNER_TOKEN, startIssuer } from '#test/fakes/oidc.ts'
import { signingConfigOf, startSigningServices, TIMESTAMP } from '#test/fakes/signing-services.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { REGISTRIES } from './parts/registries.ts'
import {
  cosign,
  countersign,
  describeSigning,
  inTerminal,
  newImage,
  passes,
  workspace,
  writeKey,
} from './parts/signing.ts'
import { SIGSTORE_PROGRAMS, serveSigstore } from './parts/sigstore-services.ts'

const TYPE = '--type https://example.com/review/v1'
let issuer: OidcIssuer

async function prepare(): Promise<void> {
  issuer = await startIssuer()
  workspace.onClose(issuer.close)
  workspace.write('review.json', { passed: true })
}

const identity = (name = EMAIL) =>
  `--certificate-identity ${name} --certificate-oidc-issuer ${issuer.url}`

/** Signs and attests a new image, and has the project's verifier and cosign 3 verify it. */
async function roundTrip(image: string, signer: string, verifier: string, env = {}, cosigns = '') {
  await passes(countersign(`sign ${image} ${signer}`, { env }))
  await passes(countersign(`attest ${image} ${signer} ${TYPE} --predicate review.json`, { env }))
  await passes(countersign(`verify ${image} ${verifier}`))
  await passes(cosign(3, `verify ${image} ${verifier} ${cosigns}`))
  await passes(cosign(3, `verify-attestation ${image} ${TYPE} ${verifier} ${cosigns}`))
}

describeSigning(
  "signing with Sigstore's Fulcio and Rekor v2",
  [...SIGSTORE_PROGRAMS, 'curl'],
  () => {
    const ROOT = '--trusted-root root.json'
    const STAMPED = '--use-signed-timestamps'
    let services: Awaited<ReturnType<typeof serveSigstore>>
    let keyless: string
    let issuers: Record<'lenient' | 'spiffe', OidcIssuer>

    beforeAll(async () => {
      await prepare()
      issuers = { lenient: await startIssuer(), spiffe: await startIssuer() }
      for (const { close } of Object.values(issuers)) workspace.onClose(close)
      services = await serveSigstore(workspace, issuer.url, {
        [issuers.lenient.url]: { Type: 'email', SkipEmailVerification: true },
        [issuers.spiffe.url]: { Type: 'spiffe', SPIFFETrustDomain: 'example.com' },
      })
      const { fulcio, rekor, timestamps: timestamp, trustedRoot } = services
      workspace.write('root.json', trustedRoot)
      const config = signingConfigOf({ fulcio, oidc: issuer.url, logs: [[rekor, 2]], timestamp })
      workspace.write('services.json', config)
      keyless = `${identity()} ${ROOT} --insecure-ignore-sct`
    })

    test.each(REGISTRIES)('a token of GitHub Actions signs on %s', async (registry) => {
      const env = {
        ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer.url}/actions?api-version=2.0`,
        ACTIONS_ID_TOKEN_REQUEST_TOKEN: RUNNER_TOKEN,
      }
      const image = await newImage(registry)
      await roundTrip(image, `--signing-config services.json ${ROOT}`, keyless, env, STAMPED)
      const another = `verify ${image} ${keyless.replace(EMAIL, 'other@example.com')}`
      expect((await countersign(another)).code).toBe(1)
      expect((await cosign(3, `${another} ${STAMPED}`)).code).not.toBe(0)
    })

    const WORKLOAD = 'spiffe://example.com/builder'

    test.each([
      ['without email_verified', 'lenient', { email_verified: undefined }, EMAIL],
      ['with email_verified false', 'lenient', { email_verified: false }, EMAIL],
      ['whose subject counts and whose email does not', 'spiffe', { sub: WORKLOAD }, WORKLOAD],
    ] as const)('a token %s signs where Fulcio takes it', async (_, name, claims, subject) => {
      const { url, token } = issuers[name]
      const image = await newImage()
      const env = { SIGSTORE_ID_TOKEN: token(claims) }
      const signer = `--signing-config services.json --no-tlog-upload ${ROOT}`
      await passes(countersign(`sign ${image} ${signer}`, { env }))
      const verifier = keyless.replace(EMAIL, subject).replace(issuer.url, url)
      await passes(cosign(3, `verify ${image} ${verifier} --insecure-ignore-tlog ${STAMPED}`))
    })

    test('an unverified email that Fulcio refuses is named as the cause', async () => {
      const env = { SIGSTORE_ID_TOKEN: issuer.token({ email_verified: false }) }
      const line = `sign ${await newImage()} --signing-config services.json`
      expect(await countersign(line, { env })).toMatchObject({
        code: 2,
        stderr: expect.stringMatching(/Fulcio .*answered 400.*is not verified/),
      })
    })

    test('a login in the browser signs', async () => {
      const browser = workspace.write('browser', '#!/bin/sh\nexec curl --silent --location "$1"\n')
      chmodSync(browser, 0o755)
      const signer = '--signing-config services.json --browser'
      await roundTrip(await newImage(), signer, keyless, { BROWSER: browser }, STAMPED)
    })

    test.each(['bundle', 'tag'])('a timestamp alone dates a keyless %s', async (layout) => {
      const signer = `--signing-config services.json --no-tlog-upload --layout ${layout} ${ROOT}`
      const env = { SIGSTORE_ID_TOKEN: issuer.token() }
      await roundTrip(await newImage(), signer, `${keyless} --insecure-ignore-tlog`, env, STAMPED)
    })

    test.each([
      ['P-256', 256],
      ['P-384', 384],
      ['P-521', 512],
      ['RSA', 256],
    ] as const)('a key of %s is logged', async (kind, bits) => {
      writeKey(kind, kind)
      const { rekor, timestamps } = services
      const urls = `--rekor-url ${rekor} --rekor-version 2 --timestamp-server-url ${timestamps}`
      const cosigns = `${STAMPED} --signature-digest-algorithm sha${bits}`
      const signer = `--key ${kind}.key ${urls} ${ROOT}`
      await roundTrip(await newImage(), signer, `--key ${kind}.pub ${ROOT}`, {}, cosigns)
    })

    test('what Fulcio and Rekor refuse is told, without the token', async () => {
      const image = await newImage()
      const token = issuer.token({ aud: 'another' })
      const env = { SIGSTORE_ID_TOKEN: token }
      const refused = await countersign(`sign ${image} --signing-config services.json`, { env })
      expect(refused).toMatchObject({
        code: 2,
        stderr: expect.stringMatching(/Fulcio .*answered 400/),
      })
      expect(refused.stderr).not.toContain(token)
      writeKey('key')
      const older = await countersign(`sign ${image} --key key.key --rekor-url ${services.rekor}`)
      expect(older.stderr).toContain('Rekor v2 needs --rekor-version 2')
    })
  },
)

// Rekor v1 needs Trillian and a database. The embedded one stands in, under the public host names.
describeSigning('signing with public logs, all rerouted to this machine', ['script'], () => {
  const ROOT = '--trusted-root root.json'
  const [FULCIO, REKOR, TSA] = ['fulcio', 'rekor', 'timestamp'].map(
    (name) => `${name}.sigstore.dev`,
  )
  let env: Record<string, string>
  let calls: string[]

  beforeAll(async () => {
    await prepare()
    const services = await startSigningServices(issuer)
    const repository = new TufRepository()
    const config = signingConfigOf({
      fulcio: `https://${FULCIO}`,
      logs: [[`https://${REKOR}`, 1]],
      timestamp: `https://${TSA}${TIMESTAMP}`,
    })
    const root = services.sigstore.trustedRoot()
    workspace.write('root.json', root)
    repository.publish({
      'signing_config.v0.2.json': utf8(JSON.stringify(config)),
      'trusted_root.json': utf8(JSON.stringify(root)),
    })
    const mirror = await startTufMirror(repository)
    const tls = await createDevCertificates({
      hosts: [FULCIO!, REKOR!, TSA!, 'tuf-repo-cdn.sigstore.dev'],
    })
    const relay = await startRelay(
      (url, init) => fetchAt(url.includes('//tuf-') ? mirror.url : services.url)(url, init),
      tls,
    )
    for (const { close } of [services, mirror, relay]) workspace.onClose(close)
    calls = services.calls
    env = {
      ...reroutedTo(relay.port),
      NODE_EXTRA_CA_CERTS: workspace.write('ca.pem', tls.ca),
      TUF_ROOT_JSON: workspace.write('tuf-root.json', Buffer.from(repository.root).toString()),
      SIGSTORE_ID_TOKEN: issuer.token(),
    }
    writeKey('key')
  })

  test.each([
    ['keyless', '', [FULCIO, REKOR]],
    ['keyless without a log', '--no-tlog-upload', [FULCIO]],
    ['a key and --tlog-upload', '--key key.key --tlog-upload', [REKOR]],
    ['a key and the URL of the log', `--key key.key --rekor-url https://${REKOR}`, [REKOR]],
  ])('%s publishes nothing without --yes', async (_, flags, named) => {
    calls.length = 0
    const { code, stderr } = await countersign(`sign ${await newImage()} ${flags}`, { env })
    expect({ code, calls }).toEqual({ code: 2, calls: [] })
    expect(stderr.match(/\S+\.sigstore\.dev/g)).toEqual(named)
    expect(stderr).toContain('use --yes')
  })

  test.each([
    ['n', 1, 0],
    ['y', 0, 3],
  ])('the answer %s at a terminal ends with %i after %i calls', async (answer, code, count) => {
    calls.length = 0
    const ran = await inTerminal(`sign ${await newImage()}`, 'Publish', `${answer}\\r`, env)
    expect({ code: ran.code, count: calls.length }).toEqual({ code, count })
  })

  test('a key alone calls no service, even with --yes', async () => {
    calls.length = 0
    await passes(countersign(`sign ${await newImage()} --key key.key --yes`, { env }))
    expect(calls).toEqual([])
  })

  test('the root that comes with the package refuses another repository', async () => {
    const line = `sign ${await newImage()} --yes`
    const { code, stderr } = await countersign(line, { env: { ...env, TUF_ROOT_JSON: '' } })
    expect({ code, stderr }).toEqual({ code: 2, stderr: expect.stringContaining('is refused') })
  })

  test.each(['bundle', 'tag'])('with --yes, cosign verifies a logged %s', async (layout) => {
    const flags = `--yes --layout ${layout}`
    await roundTrip(await newImage(), flags, `${identity()} ${ROOT}`, env)
    const image = await newImage()
    await roundTrip(image, `${flags} --key key.key --tlog-upload`, `--key key.pub ${ROOT}`, env)
    if (layout === 'tag') await passes(cosign(2, `verify ${image} --key key.pub ${ROOT}`))
  })
})
