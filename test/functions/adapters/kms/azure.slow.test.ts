import { createHash, sign, verify } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import { MAX_AZURE_PAGES } from '#functions/adapters/kms/azure/keys.ts'
import { utf8 } from '#shared/bytes.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { AZURE, ENV } from '../registry-credentials/setup.ts'
import { answer, KEY, LOGIN, MESSAGE, NOW, outcomeOf, signal, start, VAULT } from './azure-setup.ts'

useHeldTimers()

test.each([
  { kind: 'P-256', scheme: 'ECDSA', hash: 'sha256' },
  { kind: 'P-384', scheme: 'ECDSA', hash: 'sha384' },
  { kind: 'P-521', scheme: 'ECDSA', hash: 'sha512' },
  { kind: 2048, scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha256' },
  { kind: 3072, scheme: 'RSASSA_PKCS1_V1_5', hash: 'sha384' },
] as const)('a key of $kind signs and verifies with $hash', async ({ kind, ...algorithm }) => {
  const { keyVault, port } = await start()
  const { version, publicKey, privateKey } = keyVault.addVersion('release', kind)
  const spki = new Uint8Array(publicKey.export({ type: 'spki', format: 'der' }))
  const digest = new Uint8Array(createHash(algorithm.hash).update(MESSAGE).digest())
  for (const origin of [KEY.origin, 'https://shop.managedhsm.azure.net']) {
    const found = await port.getPublicKey({ ...KEY, origin }, signal())
    expect(found).toEqual({ version, spki, algorithms: [algorithm] })
    const key = { ...KEY, origin, version }
    const signed = await port.sign(key, { algorithm, digest }, signal())
    expect(verify(algorithm.hash, MESSAGE, publicKey, signed)).toBe(true)
    const verdicts = [MESSAGE, utf8('other')].map((message) => {
      const signature = new Uint8Array(sign(algorithm.hash, message, privateKey))
      return port.verify?.(key, { algorithm, digest, signature }, signal())
    })
    expect(await Promise.all(verdicts)).toEqual([true, false])
  }
})

test('numbers with a leading zero byte give the same key', async () => {
  const { keyVault, port } = await start()
  for (const [kind, member] of [
    [2048, 'n'],
    ['P-256', 'x'],
  ] as const) {
    const key = keyVault.addVersion('release', kind)
    const plain = await port.getPublicKey(KEY, signal())
    const bytes = Buffer.from(key.publicKey.export({ format: 'jwk' })[member]!, 'base64url')
    key.jwk = { [member]: Buffer.concat([Buffer.of(0), bytes]).toString('base64url') }
    expect(await port.getPublicKey(KEY, signal())).toEqual(plain)
  }
})

describe('the list of versions', () => {
  test('has the usable ones of all pages, newest first', async () => {
    const { keyVault, port } = await start()
    const all = Array.from({ length: 55 }, () => keyVault.addVersion('release'))
    for (const [index, change] of [{ enabled: false }, { exp: NOW }, { nbf: NOW + 1 }].entries()) {
      Object.assign(all[index]!.attributes, change)
    }
    const usable = all.slice(3).map(({ version }) => version)
    expect(await port.listVersions(KEY, 5, signal())).toEqual(usable.reverse())
  })

  test.each([
    { nextLink: 'https://other.vault.azure.net/keys/release/versions', says: /another host/ },
    { nextLink: `http://${VAULT}/keys/release/versions`, says: /another host/ },
    { nextLink: `https://${VAULT}@shop.example.com/`, says: /another host/ },
    { nextLink: 7, says: /another host/ },
    {
      nextLink: `https://${VAULT}/secrets?api-version=7.4`,
      says: new RegExp(`${MAX_AZURE_PAGES} pages`),
    },
    { value: [1], says: /^KMS_UNAVAILABLE: .*lists no versions/ },
  ])('fails rather than be incomplete, for %j', async ({ says, ...page }) => {
    const { port, failures, sent } = await start()
    failures.add(answer(200, { value: [], ...page }), { on: /versions/ })
    expect(await outcomeOf(port.listVersions(KEY, 5, signal()))).toMatch(says)
    const called = new Set(sent.slice(1).map(({ to }) => to))
    expect(called).toEqual(new Set([`${VAULT}/keys/release/versions`]))
  })
})

describe('a token', () => {
  test.each([
    { host: 'westeurope.shop.managedhsm.azure.net', cloud: 'AzurePublicCloud' },
    { host: 'shop.vault.usgovcloudapi.net', cloud: 'AzureUSGovernmentCloud' },
    { host: 'shop.managedhsm.usgovcloudapi.net', cloud: 'AzureUSGovernmentCloud' },
    { host: 'shop.vault.azure.cn', cloud: 'AzureChinaCloud' },
  ] as const)('for $host comes from $cloud, once', async ({ host, cloud }) => {
    const { keyVault, get, sent } = await start({ ...LOGIN, cloud })
    const { version } = keyVault.addVersion('release')
    const origin = `https://${host}`
    expect([await get({ origin }), await get({ origin })]).toEqual([version, version])
    expect(sent).toHaveLength(3)
  })

  test.each([
    {
      origin: 'https://shop.vault.azure.cn',
      says: /in AzureChinaCloud, but the login is for AzurePublicCloud$/,
    },
    { origin: 'https://shop.vault.azure.net.example.com', says: /gets no token$/ },
    { origin: 'https://shop.vault.example.com', says: /gets no token$/ },
    { origin: 'https://shopvault.azure.net', says: /gets no token$/ },
    { origin: `https://${VAULT}:8443`, says: /gets no token$/ },
    { origin: `http://${VAULT}`, says: /gets no token$/ },
  ])('is not even requested for $origin', async ({ origin, says }) => {
    const { get, sent } = await start()
    expect(await get({ origin })).toMatch(says)
    expect(sent).toEqual([])
  })

  test("is never taken from a function's environment without kms.azure", async () => {
    const env = { AZURE_TENANT_ID: 'a', AZURE_CLIENT_ID: 'b', AZURE_CLIENT_SECRET: 'c' }
    const { get, sent } = await start(null, { env })
    expect(await get()).toMatch(/^CONFIG_INVALID: .*set kms.azure in the config$/)
    expect(sent).toEqual([])
  })

  test('is requested again with a stored secret that has been rotated', async () => {
    const secrets = {
      has: (name: string) => name === LOGIN.clientSecretEnv,
      read: async (_name: string, _signal: AbortSignal, wasRefused?: boolean) =>
        wasRefused ? AZURE.clientSecret : 'outdated',
    }
    const { keyVault, get } = await start(LOGIN, { secrets })
    const { version } = keyVault.addVersion('release')
    expect(await get()).toBe(version)
  })
})

const forbidden = (code: string) => answer(403, { error: { innererror: { code } } })

test.each<{ at: string; failure: InjectedFailure; says: RegExp; tries?: number }>([
  { at: VAULT, failure: { kind: 'down' }, says: /^KMS_UNAVAILABLE: .*connection failed/, tries: 2 },
  { at: VAULT, failure: answer(429), says: /^KMS_UNAVAILABLE: .*throttles/, tries: 2 },
  { at: VAULT, failure: answer(503), says: /^KMS_UNAVAILABLE: .*HTTP 503$/, tries: 2 },
  { at: VAULT, failure: answer(200, '<p>'), says: /^KMS_UNAVAILABLE: .*not a JSON object$/ },
  { at: VAULT, failure: answer(200), says: /^KMS_UNAVAILABLE: .*it has no key$/ },
  { at: VAULT, failure: { kind: 'endless' }, says: /^KMS_UNAVAILABLE: .*too large/ },
  {
    at: VAULT,
    failure: { kind: 'redirect', to: 'https://other.vault.azure.net/' },
    says: /^KMS_UNAVAILABLE: .*is not followed$/,
  },
  { at: VAULT, failure: answer(403, '<p>'), says: /^KMS_UNAVAILABLE: .*not from Key Vault$/ },
  { at: VAULT, failure: answer(401), says: /^KMS_REFUSED: .*another tenant/ },
  { at: VAULT, failure: forbidden('ForbiddenByRbac'), says: /^KMS_REFUSED: .*needs keys\/get/ },
  { at: VAULT, failure: forbidden('ForbiddenByFirewall'), says: /^KMS_REFUSED: .*firewall/ },
  { at: VAULT, failure: forbidden('KeyDisabled'), says: /^KMS_REFUSED: .*key is disabled/ },
  { at: 'login.', failure: { kind: 'down' }, says: /^KMS_UNAVAILABLE: .*login failed/, tries: 2 },
  { at: 'login.', failure: answer(429), says: /^KMS_UNAVAILABLE: .*429$/, tries: 2 },
  { at: 'login.', failure: answer(200), says: /^KMS_UNAVAILABLE: .*has no access_token$/ },
])('a failure of $at is $says, and is not remembered', async ({ at, failure, says, tries = 1 }) => {
  const { keyVault, get, failures, sent } = await start()
  const { version } = keyVault.addVersion('release')
  const fix = failures.add(failure, { on: new RegExp(at) })
  const result = await get()
  expect(result).toMatch(says)
  expect(result).toContain(`Azure key release in ${VAULT}`)
  expect(sent.filter(({ to }) => !to.startsWith('login.') || at === 'login.')).toHaveLength(tries)
  fix()
  expect(await get()).toBe(version)
})

test('no message repeats a secret that a service echoes', async () => {
  const wrong = await start(LOGIN, { env: { ...ENV, AZURE_SECRET: 'wr0ng' } })
  expect(await wrong.get()).toMatch(/^KMS_REFUSED: .*401 invalid_client \(AADSTS7000215\)$/)
  expect(await wrong.get()).not.toContain('wr0ng')
  const { failures, get, logins } = await start()
  failures.add(answer(403, { error: { code: logins.azure, message: logins.azure } }), {
    on: /keys/,
  })
  expect(await get()).not.toContain(logins.azure)
})
