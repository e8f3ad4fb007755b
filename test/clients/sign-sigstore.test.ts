import { chmodSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { utf8 } from '#shared/bytes.ts'
import { IN_TOTO } from '#shared/signature/dsse.ts'
import type { AuditReport } from '#shared/tools/fleet/audit/report.ts'
import type { SignersReport } from '#shared/tools/fleet/signers/report.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { reroutedTo } from '#test/docs/terminal.ts'
import { EMAIL, type OidcIssuer, RUNNER_TOKEN, startIssuer } from '#test/fakes/oidc.ts'
import { runningPod, writeAuditProject } from '#test/fakes/running.ts'
import { pasteAttestor, type SigningRun } from '#test/fakes/signers.ts'
import { signingConfigOf, startSigningServices, TIMESTAMP } from '#test/fakes/signing-services.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { policyText } from '#test/fakes/world.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { SIGN_SAYS } from '#test/sentences/signatures.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { ATTESTED } from './parts/judges.ts'
import { REGISTRIES } from './parts/registries.ts'
import {
  CLI,
  cosign,
  countersign,
  describeSigning,
  hosts,
  inTerminal,
  newImage,
  passes,
  workspace,
  writeKey,
} from './parts/signing.ts'
import { SIGSTORE_PROGRAMS, serveSigstore, toRunClaims } from './parts/sigstore-services.ts'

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
  [...SIGSTORE_PROGRAMS, 'curl', 'oras'],
  () => {
    const ROOT = '--trusted-root root.json'
    const STAMPED = '--use-signed-timestamps'
    let services: Awaited<ReturnType<typeof serveSigstore>>
    let keyless: string
    let issuers: Record<'lenient' | 'spiffe' | 'actions', OidcIssuer>

    beforeAll(async () => {
      await prepare()
      issuers = {
        lenient: await startIssuer(),
        spiffe: await startIssuer(),
        actions: await startIssuer(),
      }
      for (const { close } of Object.values(issuers)) workspace.onClose(close)
      services = await serveSigstore(workspace, issuer.url, {
        [issuers.lenient.url]: { Type: 'email', SkipEmailVerification: true },
        [issuers.spiffe.url]: { Type: 'spiffe', SPIFFETrustDomain: 'example.com' },
        [issuers.actions.url]: { Type: 'github-workflow' },
      })
      const { fulcio, rekor, timestamps: timestamp, trustedRoot } = services
      workspace.write('root.json', trustedRoot)
      const config = signingConfigOf({ fulcio, oidc: issuer.url, logs: [[rekor, 2]], timestamp })
      workspace.write('services.json', config)
      workspace.write('unlogged.json', {
        ...config,
        rekorTlogUrls: undefined,
        rekorTlogConfig: undefined,
      })
      keyless = `${identity()} ${ROOT} --insecure-ignore-sct`
    })

    testVariants(REGISTRIES)('a token of GitHub Actions signs on %s', async (registry) => {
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

    testVariants([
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
        stderr: expect.stringMatching(SIGN_SAYS.emailNotVerified),
      })
    })

    test('a login in the browser signs', FULL_ONLY, async () => {
      const browser = workspace.write('browser', '#!/bin/sh\nexec curl --silent --location "$1"\n')
      chmodSync(browser, 0o755)
      const signer = '--signing-config services.json --browser'
      await roundTrip(await newImage(), signer, keyless, { BROWSER: browser }, STAMPED)
    })

    test.each(['bundle', 'tag'])(
      'a timestamp alone dates a keyless %s',
      FULL_ONLY,
      async (layout) => {
        const signer = `--signing-config services.json --no-tlog-upload --layout ${layout} ${ROOT}`
        const env = { SIGSTORE_ID_TOKEN: issuer.token() }
        await roundTrip(await newImage(), signer, `${keyless} --insecure-ignore-tlog`, env, STAMPED)
      },
    )

    testVariants([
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

    /**
     * Signs a new image with the token of a run of GitHub Actions. Rekor v2 has dropped the entry
     * type that this cosign sends, so its signatures have only a timestamp.
     */
    async function signInRun(by: string, run: SigningRun, signed?: string) {
      const token = issuers.actions.token(toRunClaims(run))
      const image = signed ?? (await newImage())
      const env = { SIGSTORE_ID_TOKEN: token }
      await passes(
        by === 'cosign'
          ? cosign(3, `sign --yes --signing-config unlogged.json ${ROOT} ${image}`, env)
          : countersign(`sign ${image} --signing-config services.json ${ROOT}`, { env }),
      )
      return image
    }

    /** Audits a dump with one Pod for each image, named by its index. */
    async function audit(images: readonly string[], policy: string, ...flags: string[]) {
      const config = await writeAuditProject(workspace.folder, hosts['docker-registry'], [policy])
      const items = images.map((image, at) => runningPod(`${at}`, [[image, image]]))
      const dump = workspace.write('dump.json', { apiVersion: 'v1', kind: 'List', items })
      return workspace.run(process.execPath, [
        CLI,
        'audit',
        '--config',
        config,
        '-f',
        dump,
        ...flags,
      ])
    }

    testVariants<[string, string, SigningRun]>([
      ['a workflow', 'cosign', {}],
      ['a workflow', 'countersign', {}],
      [
        'a reusable workflow',
        'cosign',
        { reusable: 'tools/ci/.github/workflows/sign.yml@refs/tags/v3', trigger: 'release' },
      ],
    ])(
      'audit --signers prints an attestor for only the releases of %s, signed by %s',
      async (_, by, run) => {
        const changes = [
          {},
          { ref: 'refs/tags/v1.1.0' },
          { repository: 'acme/fork' },
          { file: 'test' },
          { ref: 'refs/heads/main', trigger: 'push' },
        ]
        const images = await Promise.all(changes.map((each) => signInRun(by, { ...run, ...each })))
        // This Fulcio has no certificate log, so only an attestor can say how it is trusted.
        const other = {
          keyless: { identities: [{ issuer: issuer.url, subject: EMAIL }] },
          trustedRoot: { value: JSON.stringify(services.trustedRoot) },
          ctlog: { insecureIgnoreSCT: true, insecureIgnoreTlog: by === 'cosign' },
        }
        const before = pasteAttestor(
          `spec.attestors:\n\n    - name: other\n      cosign: ${JSON.stringify(other)}\n`,
        )
        const running = [images[0]!, await newImage()]
        const listed = await passes(audit(running, before, '--signers', '--output=json'))
        const { clusters, owners }: SignersReport = JSON.parse(listed)
        const found = owners.flatMap((owner) => owner.images)
        const counts = found.map(({ pods, status }) => `${pods} ${status}`).sort()
        expect([clusters.length, ...counts]).toEqual([1, '1 keyless', '1 unsigned'])
        const printed = await passes(audit(running, before, '--signers'))
        expect(await judge(images, pasteAttestor(printed))).toBe('pass pass fail fail fail')
      },
    )

    /** A new image whose statement oras has attached, and cosign has signed in this run. */
    async function attachInRun(run: SigningRun): Promise<string> {
      const image = await newImage()
      const args = ['attach', '--plain-http', '--format=json', `--artifact-type=${IN_TOTO}`]
      const { digest } = JSON.parse(
        await passes(workspace.run('oras', [...args, image, 'review.json'])),
      )
      await signInRun('cosign', run, image.replace(/@.*/, `@${digest}`))
      return image
    }

    const trustOfCosign = () => ({
      trustedRoot: { value: JSON.stringify(services.trustedRoot) },
      ctlog: { insecureIgnoreSCT: true, insecureIgnoreTlog: true },
    })

    /** The type of each Pod's first finding under this policy. */
    async function judge(images: readonly string[], policy: string): Promise<string> {
      const judged = await audit(images, policy, '-o', 'json')
      const { workloads } = (JSON.parse(judged.stdout) as AuditReport).clusters[0]!
      return workloads.map(({ findings }) => findings[0]?.type ?? 'pass').join(' ')
    }

    test('a referrer that cosign has signed keyless counts for its identity only', async () => {
      const images = await Promise.all([{}, { repository: 'acme/fork' }].map(attachInRun))
      const subject = 'https://github.com/acme/shop/.github/workflows/release.yml@refs/tags/v1.0.0'
      const keyless = { identities: [{ issuer: issuers.actions.url, subject }] }
      const policy = policyDocument({
        attestors: [{ name: 'a', cosign: { keyless, ...trustOfCosign() } }],
        attestations: [{ name: 'a', referrer: { type: IN_TOTO } }],
        validations: [
          {
            expression: `images.containers.all(i, ${ATTESTED} && extractPayload(i, attestations.a).passed)`,
          },
        ],
      })
      expect(await judge(images, JSON.stringify(policy))).toBe('pass fail')
    })

    test(
      'audit --signers tells the known from the unknown keys of cosign 2',
      FULL_ONLY,
      async () => {
        const images = [await newImage(), await newImage()]
        for (const [at, image] of images.entries()) {
          await passes(cosign(2, `generate-key-pair --output-key-prefix signer${at}`))
          await passes(cosign(2, `sign --yes --tlog-upload=false --key signer${at}.key ${image}`))
        }
        const release = readFileSync(path.join(workspace.folder, 'signer0.pub'), 'utf8')
        const policy = policyText({ release, audit: '', other: '' })
        const report: SignersReport = JSON.parse(
          await passes(audit(images, policy, '--signers', '-o', 'json')),
        )
        const listed = report.owners.flatMap((owner) => owner.images)
        const statuses = images.map((image) => listed.find((each) => each.image === image)?.status)
        expect(statuses).toEqual(['known-key', 'unknown-key'])
      },
    )

    test('what Fulcio and Rekor refuse is told, without the token', async () => {
      const image = await newImage()
      const token = issuer.token({ aud: 'another' })
      const env = { SIGSTORE_ID_TOKEN: token }
      const refused = await countersign(`sign ${image} --signing-config services.json`, { env })
      expect(refused).toMatchObject({
        code: 2,
        stderr: expect.stringMatching(SIGN_SAYS.fulcioRefuses),
      })
      expect(refused.stderr).not.toContain(token)
      writeKey('key')
      const older = await countersign(`sign ${image} --key key.key --rekor-url ${services.rekor}`)
      expect(older.stderr).toContain(SIGN_SAYS.needsRekorV2)
    })
  },
  FULL_ONLY,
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

  testVariants(
    [
      ['keyless', '', [FULCIO, REKOR]],
      ['keyless without a log', '--no-tlog-upload', [FULCIO]],
      ['a key and --tlog-upload', '--key key.key --tlog-upload', [REKOR]],
      ['a key and the URL of the log', `--key key.key --rekor-url https://${REKOR}`, [REKOR]],
    ],
    (_, at) => at === 0 || at === 2,
  )('%s publishes nothing without --yes', async (_, flags, named) => {
    calls.length = 0
    const { code, stderr } = await countersign(`sign ${await newImage()} ${flags}`, { env })
    expect({ code, calls }).toEqual({ code: 2, calls: [] })
    expect(stderr.match(/\S+\.sigstore\.dev/g)).toEqual(named)
    expect(stderr).toContain(SIGN_SAYS.needsYes)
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
    expect({ code, stderr }).toEqual({
      code: 2,
      stderr: expect.stringContaining(SIGN_SAYS.repositoryRefused),
    })
  })

  testVariants(['bundle', 'tag'])('with --yes, cosign verifies a logged %s', async (layout) => {
    const flags = `--yes --layout ${layout}`
    await roundTrip(await newImage(), flags, `${identity()} ${ROOT}`, env)
    const image = await newImage()
    await roundTrip(image, `${flags} --key key.key --tlog-upload`, `--key key.pub ${ROOT}`, env)
    if (layout === 'tag') await passes(cosign(2, `verify ${image} --key key.pub ${ROOT}`))
  })
})
