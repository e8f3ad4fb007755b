import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import {
  AWS,
  AZURE_ENTRY,
  ENV,
  isLogin,
  pull,
  startInternet,
} from '../registry-credentials/setup.ts'

const HOST = 'shop.azurecr.io'
const { clientSecretEnv: _, ...APPLICATION } = AZURE_ENTRY

async function start(login: object, env: object, host = HOST) {
  const internet = await startInternet()
  const identityToken = internet.clouds.logins.acr
  await internet.registry(host, { kind: 'bearer', username: 'x', identityToken })
  const credentials = [{ ...APPLICATION, ...login }]
  const client = internet.client({ credentials }, { env: { ...ENV, ...env } })
  const listHosts = () => internet.clouds.requests.map(({ url }) => url.split('/')[0])
  return { ...internet, listHosts, pull: () => pull(client, host) }
}

test.each([
  { host: 'shop.azurecr.cn', cloud: 'AzurePublicCloud' },
  { host: 'shop.azurecr.io', cloud: 'AzureUSGovernmentCloud' },
  { host: 'shop.westeurope.data.azurecr.io', cloud: 'AzurePublicCloud' },
])('a login for $cloud is not used for $host', async ({ host, cloud }) => {
  const world = await start({ clientSecretEnv: 'AZURE_SECRET', cloud }, {}, host)
  expect(await world.pull()).toMatch(/^REGISTRY_UNAUTHORIZED/)
  expect(world.listHosts()).toEqual([])
})

describe('workload identity', () => {
  async function startWithFile() {
    const folder = mkdtempSync(path.join(tmpdir(), 'azure-'))
    onTestFinished(() => rmSync(folder, { recursive: true }))
    const file = path.join(folder, 'token')
    return { file, ...(await start({ tokenFileEnv: 'TOKEN_FILE' }, { TOKEN_FILE: file })) }
  }

  test('reads the file anew for each login', async () => {
    const { file, clouds, clock, pull } = await startWithFile()
    for (const hours of [0, 4]) {
      clock.now += hours * 3_600_000
      clouds.entra.assertions.clear()
      writeFileSync(file, `${clouds.entra.issueAssertion()}\n`)
      expect(await pull()).toBe('ok')
    }
    expect(clouds.requests.filter(({ url }) => url.startsWith('login.'))).toHaveLength(2)
  })

  test("a token that the application does not trust is refused with Entra ID's code", async () => {
    const { file, pull } = await startWithFile()
    writeFileSync(file, 'some.other.token')
    expect(await pull()).toMatch(/^REGISTRY_UNAUTHORIZED: .*401 invalid_client \(AADSTS700213\)$/)
  })

  test.each([
    { text: undefined, says: 'cannot be read (ENOENT)' },
    { text: '', says: 'holds no JSON Web Token' },
    { text: 'password=hunter2', says: 'holds no JSON Web Token' },
  ])('no login is sent if the file $says', async ({ text, says }) => {
    const { file, pull, sent } = await startWithFile()
    if (text !== undefined) writeFileSync(file, text)
    expect(await pull()).toBe(`CONFIG_INVALID: the token file that TOKEN_FILE names ${says}`)
    expect(sent.filter(isLogin)).toEqual([])
  })
})

describe("the function's AWS role", () => {
  const REGION = { AWS_REGION: 'eu-west-1' }

  test.each<{ env: object; sts: string; cloud?: string; host?: string }>([
    { env: REGION, sts: 'sts.eu-west-1.amazonaws.com' },
    { env: { ...REGION, AWS_USE_DUALSTACK_ENDPOINT: 'true' }, sts: 'sts.eu-west-1.api.aws' },
    { env: { ...REGION, AWS_ENDPOINT_URL_STS: 'https://sts.internal' }, sts: 'sts.internal' },
    {
      env: { AWS_REGION: 'us-east-1', AWS_USE_FIPS_ENDPOINT: 'true' },
      sts: 'sts-fips.us-east-1.amazonaws.com',
    },
    {
      env: { AWS_REGION: 'us-gov-west-1', AWS_USE_FIPS_ENDPOINT: 'true' },
      sts: 'sts.us-gov-west-1.amazonaws.com',
      cloud: 'AzureUSGovernmentCloud',
      host: 'shop.azurecr.us',
    },
    {
      env: { AWS_REGION: 'cn-north-1' },
      sts: 'sts.cn-north-1.amazonaws.com.cn',
      cloud: 'AzureChinaCloud',
      host: 'shop-a1b2.chinaeast2.geo.azurecr.cn',
    },
  ])(
    'logs in once, through $sts',
    async ({ env, sts, cloud = 'AzurePublicCloud', host = HOST }) => {
      const world = await start({ awsRole: true, cloud }, env, host)
      expect([await world.pull(), await world.pull()]).toEqual(['ok', 'ok'])
      expect(world.listHosts()).toEqual([sts, expect.stringMatching(/^login\./), host])
      const elsewhere = world.sent.filter(({ to }) => !to.startsWith(sts))
      expect(JSON.stringify(elsewhere)).not.toContain(AWS.sessionToken)
    },
  )

  const error = (status: number, code: string): InjectedFailure => ({
    kind: 'status',
    status,
    body: `<Error><Code>${code}</Code><Message>${AWS.sessionToken}</Message></Error>`,
  })
  test.each<{ failure: InjectedFailure; says: RegExp }>([
    {
      failure: error(403, 'AccessDenied'),
      says: /^REGISTRY_UNAUTHORIZED: .*needs sts:GetWebIdentityToken$/,
    },
    {
      failure: error(403, 'OutboundWebIdentityFederationDisabledException'),
      says: /^REGISTRY_UNAUTHORIZED: .*enable-outbound/,
    },
    { failure: error(400, 'Throttling'), says: /^REGISTRY_THROTTLED: STS/ },
    { failure: error(200, 'Nonsense'), says: /^REGISTRY_UNREACHABLE: STS.*without a token$/ },
    { failure: { kind: 'down' }, says: /^REGISTRY_UNREACHABLE: POST sts\./ },
    { failure: { kind: 'redirect', to: 'https://sts.example.com/' }, says: /was redirected/ },
  ])('a failure of STS is reported as $says', async ({ failure, says }) => {
    const world = await start({ awsRole: true }, REGION)
    world.clouds.failures.add(failure)
    const result = await world.pull()
    expect(result).toMatch(says)
    expect(result).not.toContain(AWS.sessionToken)
    expect(new Set(world.listHosts())).toEqual(new Set(['sts.eu-west-1.amazonaws.com']))
  })

  test('needs a region', async () => {
    const world = await start({ awsRole: true }, {})
    expect(await world.pull()).toMatch(/^CONFIG_INVALID: .*set AWS_REGION$/)
  })
})
