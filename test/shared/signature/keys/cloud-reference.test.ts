import { expect, test } from 'vitest'
import { resolveKeyReference, resolveKmsKey } from '#shared/signature/keys/kms-reference.ts'

const NAME = 'projects/shop/locations/europe-west3/keyRings/ci/cryptoKeys/Release_1'
const settings = { region: 'eu-central-1', endpoints: ['http://127.0.0.1:8443'] }

test.each([
  ['shop.vault.azure.net/release', 'https://shop.vault.azure.net', undefined],
  ['shop.vault.azure.net/release/', 'https://shop.vault.azure.net', undefined],
  ['Shop.Vault.Azure.net:443/release/0a1b', 'https://shop.vault.azure.net', '0a1b'],
  ['shop.vault.azure.cn/release', 'https://shop.vault.azure.cn', undefined],
  ['shop.vault.usgovcloudapi.net/release', 'https://shop.vault.usgovcloudapi.net', undefined],
  ['shop.managedhsm.azure.net/release', 'https://shop.managedhsm.azure.net', undefined],
])('azurekms://%s is at %s', (rest, origin, version) => {
  const key = resolveKeyReference(`azurekms://${rest}`, settings)
  expect(key).toEqual({ service: 'azure', origin, name: 'release', version })
})

test.each([
  [NAME, NAME, undefined],
  [`${NAME}/cryptoKeyVersions/12`, NAME, '12'],
  [`${NAME}/versions/12`, NAME, '12'],
  [NAME.replace('shop', 'example.com:shop'), NAME.replace('shop', 'example.com:shop'), undefined],
])('gcpkms://%s is a key', (rest, name, version) => {
  expect(resolveKeyReference(`gcpkms://${rest}`, {})).toEqual({ service: 'google', name, version })
})

test.each([
  ['azurekms://shop/release', 'is not a host of Azure Key Vault'],
  ['azurekms://vault.azure.net/release', 'is not a host'],
  ['azurekms://shop.vault.azure.net.example.com/release', 'is not a host'],
  ['azurekms://shop.blob.azure.net/release', 'is not a host'],
  ['azurekms://shop.vault.azure.net:8443/release', 'is not a host'],
  ['azurekms://127.0.0.1:8443/release', 'is not a host'],
  ['azurekms://shop.vault.azure.net@example.com/release', 'is not host[:port]'],
  ['azurekms://example.com#.vault.azure.net/release', 'is not host[:port]'],
  ['azurekms://shop.vault.azure.net', 'expected azurekms://'],
  ['azurekms://shop.vault.azure.net/../secrets', 'expected azurekms://'],
  ['azurekms://shop.vault.azure.net/keys/release/0a1b', 'expected azurekms://'],
  ['azurekms://shop.vault.azure.net/release?x=1', 'expected azurekms://'],
  ['gcpkms://projects/shop', 'expected gcpkms://'],
  [`gcpkms://${NAME.replace('shop', '..')}`, 'expected gcpkms://'],
  [`gcpkms://${NAME}/versions/`, 'expected gcpkms://'],
  [`gcpkms://${NAME}/versions/1:destroy`, 'expected gcpkms://'],
  [`gcpkms://${NAME}\n`, 'expected gcpkms://'],
])('%s is refused', (text, message) => {
  expect(() => resolveKeyReference(text, settings)).toThrow(message)
})

test('a key of another cloud cannot seal', () => {
  expect(() => resolveKmsKey(`gcpkms://${NAME}`, settings)).toThrow('expected a key in AWS KMS')
})
