import { sign } from 'node:crypto'
import { expect, test } from 'vitest'
import { utf8 } from '#shared/bytes.ts'
import { ecdsaSignatureToDer } from '#shared/signature/der.ts'
import { createKmsKeys } from '#shared/signature/keys/kms.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { NO_KMS } from '#test/fakes/world.ts'
import { answer, KEY, MESSAGE, NOW, outcomeOf, signal, start, VAULT } from './azure-setup.ts'

useHeldTimers()

test("an RSA signature verifies as it is, and in cosign's DER, here and in the vault", async () => {
  const { keyVault, port, now } = await start()
  const { privateKey } = keyVault.addVersion('release', 2048)
  const keys = createKmsKeys({ port: NO_KMS, cloudPort: port, now, verifyRemotely: true })
  const reference = `azurekms://${VAULT}/release`
  const key = await keys.publicKey(reference, signal())
  const plain = new Uint8Array(sign('sha256', MESSAGE, privateKey))
  for (const signature of [plain, ecdsaSignatureToDer(plain, 128)!]) {
    const algorithm = (await key.verify(MESSAGE, signature))!
    expect(
      await keys.confirm(reference, { message: MESSAGE, signature, algorithm }, signal()),
    ).toBe(true)
    expect(await key.verify(utf8('other'), signature)).toBeUndefined()
  }
})

test('a reference takes the latest version, unless it names one', async () => {
  const { keyVault, get } = await start()
  const [old, latest] = [1, 2].map(() => keyVault.addVersion('release').version)
  expect([await get(), await get({ version: old! })]).toEqual([latest, old])
  expect(await get({ name: 'Release' })).toBe(latest)
  expect(await get({ version: 'abc' })).toMatch(/^KMS_REFUSED: .*no such key or version/)
})

test.each([
  { attributes: { enabled: false }, says: /^KMS_REFUSED: .*the key is disabled$/ },
  { attributes: { exp: NOW }, says: /^KMS_REFUSED: .*expired at 2026-11-30T12:00:00/ },
  { attributes: { exp: 0 }, says: /^KMS_REFUSED: .*expired at 1970/ },
  { attributes: { nbf: NOW + 1 }, says: /^KMS_REFUSED: .*not valid before/ },
  { attributes: { nbf: NOW, exp: NOW + 1 }, says: /^[0-9a-f]{32}$/ },
  { attributes: { nbf: null, exp: null }, says: /^[0-9a-f]{32}$/ },
  { attributes: { enabled: 'true' }, says: /^KMS_UNAVAILABLE: .*whether the key is enabled$/ },
  { attributes: { exp: '1' }, says: /^KMS_UNAVAILABLE: .*exp is not a time$/ },
  { attributes: { nbf: 1e300 }, says: /^KMS_UNAVAILABLE: .*nbf is not a time$/ },
  { jwk: { kid: `https://${VAULT}/keys/other/1` }, says: /^KMS_UNAVAILABLE: .*another key/ },
  { jwk: { key_ops: ['wrapKey'] }, says: /^KEY_INVALID: .*not a signing key/ },
  { jwk: { crv: 'P-256K' }, says: /^KEY_INVALID: .*expected an EC key on P-256/ },
  { jwk: { kty: 'oct-HSM' }, says: /^KEY_INVALID: .*expected an EC key/ },
  { jwk: { x: 'AQ' }, says: /^KEY_INVALID: .*malformed$/ },
])('a key that is returned with 200, and %j', async ({ attributes, jwk = {}, says }) => {
  const { keyVault, get } = await start()
  keyVault.addVersion('release')
  const latest = keyVault.addVersion('release')
  Object.assign(latest, { jwk, attributes: { ...latest.attributes, ...attributes } })
  expect(await get()).toMatch(says)
})

test('a cached key verifies nothing once it has expired, even if the vault is down', async () => {
  const { keyVault, port, now, clock, failures } = await start()
  keyVault.addVersion('release').attributes.exp = NOW + 5
  const keys = createKmsKeys({ port: NO_KMS, cloudPort: port, now })
  const load = () => outcomeOf(keys.publicKey(`azurekms://${VAULT}/release`, signal()))
  expect(await load()).toMatchObject({ name: 'ECDSA P-256' })
  failures.add({ kind: 'down' })
  clock.now += 5000
  expect(await load()).toMatch(/^KMS_UNAVAILABLE/)
})

test.each([{}, { value: 'true' }, { value: 'AAAA' }])(
  '%j is no signature and no verdict',
  async (body) => {
    const { keyVault, port, failures } = await start()
    const { version, privateKey } = keyVault.addVersion('release')
    failures.add(answer(200, body), { on: /keys/ })
    const key = { ...KEY, version }
    const call = {
      algorithm: { scheme: 'ECDSA', hash: 'sha256' },
      digest: new Uint8Array(32),
      signature: new Uint8Array(sign('sha256', MESSAGE, privateKey)),
    } as const
    expect(await outcomeOf(port.sign(key, call, signal()))).toMatch(/^KMS_UNAVAILABLE/)
    expect(await outcomeOf(port.verify!(key, call, signal()))).toMatch(/^KMS_UNAVAILABLE/)
  },
)
