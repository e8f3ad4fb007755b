import { generateKeyPairSync, verify } from 'node:crypto'
import { chmodSync, existsSync } from 'node:fs'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { fetchAt, startRelay } from '#test/built/relay.ts'
import { ROOT } from '#test/docs/pages.ts'
import { reroutedTo } from '#test/docs/terminal.ts'
import { type CloudEmulator, startClouds } from '#test/fakes/clouds.ts'
import { startProxy } from '#test/fakes/proxy.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { testVariants } from '#test/runner/variants.ts'
import { IS_COSIGN_3_1 } from './parts/cosign-version.ts'
import {
  cosign,
  countersign,
  describeSigning,
  newImage,
  passes,
  workspace,
} from './parts/signing.ts'

const SDKS = path.join(ROOT, 'test/clients/sdks')
const VAULT = 'shop.vault.azure.net'
const HSM = 'shop.managedhsm.azure.net'
const GOVERNMENT = 'shop.vault.usgovcloudapi.net'
const HOSTS = [VAULT, HSM, GOVERNMENT, 'login.microsoftonline.com', 'login.microsoftonline.us']
const azure = {
  tenant: '72f988bf-0000-4000-8000-2d7cd011db47',
  clientId: 'app',
  clientSecret: 's3cr3t',
}
const APPLICATION = { AZURE_TENANT_ID: azure.tenant, AZURE_CLIENT_ID: azure.clientId }
const SECRET = { ...APPLICATION, AZURE_CLIENT_SECRET: azure.clientSecret }

describeSigning('Azure Key Vault, as the fake has it', [], () => {
  let clouds: CloudEmulator
  /** These lead every connection of a Node process, and of cosign, to the fake. */
  let forNode: Record<string, string>
  let forCosign: Record<string, string>

  beforeAll(async () => {
    const google = { email: '', keyId: '', publicKey: generateKeyPairSync('ed25519').publicKey }
    const aws = { accessKeyId: '', secretAccessKey: '' }
    clouds = await startClouds({ azure, aws, google }, Date.now)
    const tls = await createDevCertificates({ hosts: HOSTS })
    const relay = await startRelay((url, init) => {
      const headers = { ...init.headers, 'x-forwarded-host': new URL(url).host }
      return fetchAt(clouds.url)(url, { ...init, headers })
    }, tls)
    const proxy = await startProxy(
      Object.fromEntries(HOSTS.map((host) => [`${host}:443`, relay.port])),
    )
    for (const each of [proxy, relay, clouds]) workspace.onClose(each.close)
    const ca = workspace.write('azure-ca.pem', tls.ca)
    const proxied = { HTTPS_PROXY: `http://${proxy.host}`, HTTP_PROXY: `http://${proxy.host}` }
    forNode = { ...proxied, ...reroutedTo(relay.port), NODE_EXTRA_CA_CERTS: ca }
    // The default chain would also try the metadata service.
    const chain = { AZURE_TOKEN_CREDENTIALS: 'EnvironmentCredential' }
    forCosign = { ...proxied, ...SECRET, ...chain, SSL_CERT_FILE: ca }
  })

  const workloadIdentity = (audience?: string) => ({
    ...APPLICATION,
    AZURE_FEDERATED_TOKEN_FILE: workspace.write('token', clouds.entra.issueAssertion(audience)),
  })
  const ours = (line: string, login: object = SECRET) =>
    countersign(line, { env: { ...forNode, ...login } })

  test.skipIf(!existsSync(path.join(SDKS, 'node_modules'))).each([
    { login: 'secret', vault: VAULT, kind: 'P-521', algorithm: 'ES512', type: 'EC' },
    { login: 'workload', vault: HSM, kind: 2048, algorithm: 'RS256', type: 'RSA-HSM' },
  ])("Azure's SDK works with $vault and a $login login", FULL_ONLY, async (row) => {
    const { login, vault, kind, algorithm, type } = row
    const older = Array.from({ length: 30 }, () => clouds.keyVault.addVersion(login))
    Object.assign(older[0]!.attributes, { enabled: false, exp: 1_800_000_000 })
    const { version, publicKey } = clouds.keyVault.addVersion(login, kind)
    // On Node 26, the SDK's tunnels through a quick proxy can hang up. Its connections end at the fake without one.
    const direct = { ...forNode, HTTPS_PROXY: '', HTTP_PROXY: '' }
    const env = { ...direct, ...(login === 'secret' ? SECRET : workloadIdentity()) }
    const args = [path.join(SDKS, 'azure.mjs'), login, vault, login, algorithm, 'message']
    const seen = JSON.parse(await passes(workspace.run(process.execPath, args, { env })))
    expect(seen).toMatchObject({
      type,
      latest: version,
      verdicts: [true, false],
      missing: 'KeyNotFound',
    })
    expect(seen.versions).toHaveLength(31)
    expect(seen.versions).toContainEqual({
      version: older[0]!.version,
      enabled: false,
      expiresOn: '2027-01-15T08:00:00.000Z',
    })
    const key = { key: publicKey, dsaEncoding: 'ieee-p1363' } as const
    const signature = Buffer.from(seen.signature, 'base64')
    expect(verify(`sha${algorithm.slice(2)}`, Buffer.from('message'), key, signature)).toBe(true)
  })

  testVariants([
    { kind: 'P-256', layout: 'bundle', hash: 256 },
    { kind: 'P-521', layout: 'tag', hash: 512 },
    { kind: 3072, layout: 'tag', hash: 384 },
    { kind: 4096, layout: 'bundle', hash: 512 },
  ])('cosign verifies what sign writes with $kind', async ({ kind, layout, hash }) => {
    const { publicKey } = clouds.keyVault.addVersion(`ours-${kind}`, kind)
    const pem = workspace.write('azure.pub', `${publicKey.export({ type: 'spki', format: 'pem' })}`)
    const image = await newImage()
    await passes(ours(`sign ${image} --key azurekms://${VAULT}/ours-${kind} --layout ${layout}`))
    await passes(
      cosign(
        3,
        `verify ${image} --key ${pem} --signature-digest-algorithm sha${hash} --insecure-ignore-tlog`,
      ),
    )
  })

  testVariants([
    { kind: 'P-256', version: 3 },
    { kind: 'P-384', version: 2 },
    { kind: 3072, version: 2 },
    // For a longer RSA key, cosign 3.1 sends a digest that does not fit the algorithm which it names.
    { kind: IS_COSIGN_3_1 ? 2048 : 4096, version: 3 },
  ] as const)('what cosign $version signs with $kind verifies', async ({ kind, version }) => {
    clouds.keyVault.addVersion(`theirs-${kind}`, kind)
    const what = `${await newImage()} --key azurekms://${HSM}/theirs-${kind}`
    const offline = `--tlog-upload=false ${version === 3 ? '--use-signing-config=false' : ''}`
    await passes(cosign(version, `sign ${what} --yes ${offline}`, forCosign))
    await passes(ours(`verify ${what}`))
  })

  test('a command finds each kind of login, and a disabled key verifies nothing', async () => {
    const key = clouds.keyVault.addVersion('logins')
    const image = await newImage()
    const inGovernment = {
      ...workloadIdentity('api://AzureADTokenExchangeUSGov'),
      AZURE_AUTHORITY_HOST: 'https://login.microsoftonline.us/',
    }
    await passes(ours(`sign ${image} --key azurekms://${GOVERNMENT}/logins`, inGovernment))

    const line = `verify ${image} --key azurekms://${VAULT}/logins/${key.version}`
    const accessToken = clouds.entra.tokenFor(VAULT, 'https://vault.azure.net')
    const az = workspace.write(
      'az',
      `#!/bin/sh\n[ "$LOGGED_IN $4" = "yes https://vault.azure.net" ] && echo '${JSON.stringify({ accessToken })}'\n`,
    )
    chmodSync(az, 0o755)
    const PATH = `${path.dirname(az)}:/usr/bin:/bin`
    await passes(ours(line, { PATH, LOGGED_IN: 'yes' }))
    const loggedOut = await ours(line, { PATH })
    expect(loggedOut.code).not.toBe(0)
    expect(loggedOut.stdout + loggedOut.stderr).toContain('az login')

    key.attributes.enabled = false
    const disabled = await ours(line)
    expect(disabled.code).not.toBe(0)
    expect(disabled.stdout + disabled.stderr).toContain('disabled')
  })
})
