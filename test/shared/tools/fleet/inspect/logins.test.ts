import { expect, test } from 'vitest'
import { tryControllerLogin } from '#cli/common/status/controller-login.ts'
import { parseConfig } from '#cli/config/parse.ts'
import type { LoginResult } from '#shared/admission/dry-run/logins.ts'
import { examineFunctionLogins } from '#shared/tools/fleet/inspect/functions/logins.ts'
import { hashOf } from '#test/fakes/review.ts'
import { LOGIN_SAYS } from '#test/sentences/logins.ts'

const SERVER = 'https://cluster.test'
const DOCUMENT = {
  policies: 'policies',
  endpoint: 'https://admission.example.com',
  outcomes: { key: { secrets: [{ id: 'a', env: 'SEAL' }] } },
  clusters: [{ name: 'prod', tokens: [hashOf('token')], api: { server: SERVER, tokenFile: '/t' } }],
}
const config = parseConfig(DOCUMENT)
const subject = { config, cluster: config.clusters[0]!, now: Date.parse('2027-01-02T00:00:00Z') }

// biome-ignore format: one row per line
test.each<[string, Omit<LoginResult, 'name'> | undefined, string]>([
  ['that ends soon', { state: 'ok', ends: '2027-01-03T10:00:00Z' }, `note login-ends: the token of the login api expires at 2027-01-03T10:00Z: ${LOGIN_SAYS.putCurrentToken} of this cluster into /t`],
  ['that is refused', { state: 'refused' }, `fail login-fails: ${SERVER} ${LOGIN_SAYS.refused('api')}: ${LOGIN_SAYS.putCurrentToken}`],
  ['that has ended', { state: 'refused', ends: '2027-01-01T10:00:00Z' }, `${LOGIN_SAYS.refused('api')}, ${LOGIN_SAYS.expired} 2027-01-01T10:00Z`],
  ['without its role', { state: 'forbidden' }, 'fail login-fails: the login api is accepted, but lacks the RBAC permissions that it needs: apply'],
  ['without a credential', { state: 'no-credential' }, `fail login-fails: the functions have ${LOGIN_SAYS.noCredential} for the login api`],
  ['whose server is silent', { state: 'unreachable' }, `unknown login-not-tried: the functions got no answer from ${SERVER} for the login api`],
  ['that the functions do not report', undefined, 'unknown login-not-tried: the functions did not try the login api: build and deploy'],
])('a login %s is named with what to do', (_, result, said) => {
  const [examined] = examineFunctionLogins(result ? [{ name: 'api', ...result }] : [], subject)
  const { level, type, message, fix } = examined!.problem!
  expect(`${level} ${type}: ${message}: ${fix}`).toContain(said)
})

test('a stored token that Vault refuses is to be replaced', () => {
  const kms = {
    ...config.kms,
    vault: { address: 'https://vault.test', mount: 'transit', tokenEnv: 'VAULT' },
  }
  const examined = examineFunctionLogins([{ name: 'vault', state: 'refused' }], {
    ...subject,
    config: { ...config, kms },
  })
  const { message, fix } = examined.at(-1)!.problem!
  expect(`${message}: ${fix}`).toContain(
    `${LOGIN_SAYS.refused('vault')}: ${LOGIN_SAYS.replaceVaultToken}`,
  )
})

test("the controller's login is not tried without its token, and that is said", async () => {
  const controller = { server: SERVER, tokenEnv: 'TOKEN', audit: true }
  const own = parseConfig({ ...DOCUMENT, clusters: [{ ...DOCUMENT.clusters[0], controller }] })
  const io = { env: {}, signal: new AbortController().signal }
  const examined = await tryControllerLogin(
    io,
    { config: own, file: import.meta.filename },
    own.clusters[0]!,
  )
  expect(examined?.problem).toMatchObject({
    type: 'login-not-tried',
    message: expect.stringContaining(LOGIN_SAYS.notSet('TOKEN')),
  })
})
