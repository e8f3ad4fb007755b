import { verify } from 'node:crypto'
import { existsSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { computeCrc32c } from '#functions/adapters/kms/google/crc32c.ts'
import { startRelay } from '#test/built/relay.ts'
import { ROOT } from '#test/docs/pages.ts'
import { reroutedTo } from '#test/docs/terminal.ts'
import { KEY_RING } from '#test/fakes/google/kms.ts'
import {
  ACCOUNT,
  AWS_ROLE,
  describeExternalAccount,
  SERVICE_ACCOUNT_KEY,
  TARGET,
  TARGET_URL,
  USER,
} from '#test/fakes/google/logins.ts'
import { type FakeGoogle, startGoogle } from '#test/fakes/google/server.ts'
import { startProxy } from '#test/fakes/proxy.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import {
  cosign,
  countersign,
  describeSigning,
  newImage,
  passes,
  workspace,
} from './parts/signing.ts'

const SDKS = path.join(ROOT, 'test/clients/sdks')
const SERVICES = ['oauth2', 'sts', 'iamcredentials']

describeSigning('Google Cloud KMS, as the fake has it', [], () => {
  let google: FakeGoogle
  /** These lead every connection of a Node process to the fake, whether or not it uses a proxy. */
  let proxied: Record<string, string>

  beforeAll(async () => {
    google = await startGoogle()
    const tls = await createDevCertificates({ hosts: ['*.googleapis.com'] })
    const relay = await startRelay(google.fetch, tls)
    const routes = SERVICES.map((name) => [`${name}.googleapis.com:443`, relay.port])
    routes.push([google.host, Number(new URL(google.url).port)])
    const proxy = await startProxy(Object.fromEntries(routes))
    for (const each of [proxy, relay, google]) workspace.onClose(each.close)
    const ca = workspace.write('google-ca.pem', tls.ca)
    proxied = {
      ...reroutedTo(relay.port),
      HTTPS_PROXY: `http://${proxy.host}`,
      NODE_EXTRA_CA_CERTS: ca,
    }
  })

  const ours = (line: string) => {
    const file = workspace.write('google-user.json', USER)
    return countersign(line, { env: { ...proxied, GOOGLE_APPLICATION_CREDENTIALS: file } })
  }

  test.skipIf(!existsSync(path.join(SDKS, 'node_modules')))(
    "Google's SDKs log in in every way, and read, list and sign",
    FULL_ONLY,
    async () => {
      google.kms.addVersion('sdk').state = 'DISABLED'
      const older = google.kms.addVersion('sdk')
      const { name, pem, algorithm } = google.kms.addVersion('sdk', 'EC_SIGN_P384_SHA384')
      google.kms.maxPageSize = 1
      const file = workspace.write('google-token', google.logins.subjectToken)
      const impersonation = { service_account_impersonation_url: TARGET_URL }
      const aws = {
        environment_id: 'aws1',
        regional_cred_verification_url:
          'https://sts.{region}.amazonaws.com?Action=GetCallerIdentity&Version=2011-06-15',
      }
      const files = [
        SERVICE_ACCOUNT_KEY,
        USER,
        describeExternalAccount({ file }),
        describeExternalAccount(aws),
        describeExternalAccount({ file }, impersonation),
        { type: 'impersonated_service_account', source_credentials: USER, ...impersonation },
      ]
      const logins = ['metadata', ...files.map((each) => JSON.stringify(each))]
      const args = [
        path.join(SDKS, 'google.mjs'),
        google.url,
        `${KEY_RING}/cryptoKeys/sdk`,
        'text',
        ...logins,
      ]
      const env = { ...proxied, ...AWS_ROLE, GCE_METADATA_HOST: google.host }
      const seen = JSON.parse(await passes(workspace.run(process.execPath, args, { env })))
      for (const { signature, ...rest } of seen) {
        expect(rest).toEqual({
          versions: [`${older.name} ENABLED`, `${name} ENABLED`],
          pem,
          algorithm,
          checksum: computeCrc32c(Buffer.from(pem)),
          // gRPC's code FAILED_PRECONDITION.
          disabled: 9,
        })
        const bytes = Buffer.from(signature, 'base64')
        expect(verify('sha384', Buffer.from('text'), pem, bytes)).toBe(true)
      }
      const signers = google.requests
        .filter(({ url }) => url.pathname === `/v1/${name}:asymmetricSign`)
        .map((call) => google.logins.findGrant(call)?.principal)
      expect(signers).toEqual([
        'workload',
        ACCOUNT,
        'user',
        'federated',
        'aws-role',
        TARGET,
        TARGET,
      ])
    },
  )

  testVariants([
    { algorithm: 'EC_SIGN_P256_SHA256', layout: 'bundle' },
    { algorithm: 'EC_SIGN_P384_SHA384', layout: 'tag' },
    { algorithm: 'RSA_SIGN_PKCS1_2048_SHA256', layout: 'bundle' },
  ])('cosign verifies what sign writes with $algorithm', async ({ algorithm, layout }) => {
    const pem = workspace.write('google.pub', google.kms.addVersion(algorithm, algorithm).pem)
    const image = await newImage()
    const key = `gcpkms://${KEY_RING}/cryptoKeys/${algorithm}`
    await passes(ours(`sign ${image} --key ${key} --layout ${layout}`))
    const hash = `--signature-digest-algorithm sha${algorithm.slice(-3)}`
    await passes(cosign(3, `verify ${image} --key ${pem} ${hash} --insecure-ignore-tlog`))
  })

  test('a signature with PSS verifies until its version is disabled', async () => {
    const version = google.kms.addVersion('pss', 'RSA_SIGN_PSS_2048_SHA256')
    const what = `${await newImage()} --key gcpkms://${KEY_RING}/cryptoKeys/pss/versions/1`
    await passes(ours(`sign ${what}`))
    await passes(ours(`verify ${what}`))
    version.state = 'DISABLED'
    const { code, stdout, stderr } = await ours(`verify ${what}`)
    expect(code).not.toBe(0)
    expect(stdout + stderr).toContain('KEY_DISABLED')
  })
})
