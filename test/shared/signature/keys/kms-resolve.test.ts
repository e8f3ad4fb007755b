import { describe, expect, test } from 'vitest'
import {
  checkKmsSettings,
  resolveKeyReference,
  resolveKmsKey,
} from '#shared/signature/keys/kms-reference.ts'
import { KEY_ARN, MRK } from './kms-ids.ts'

describe('resolveKmsKey', () => {
  test('takes the region of an ARN over the configured one', () => {
    expect(resolveKmsKey(`awskms:///${KEY_ARN}`, { region: 'us-east-1' })).toEqual({
      keyId: KEY_ARN,
      region: 'eu-west-1',
    })
  })

  test('takes the configured region for everything else', () => {
    expect(resolveKmsKey('awskms:///alias/a', { region: 'us-east-1' })).toEqual({
      keyId: 'alias/a',
      region: 'us-east-1',
    })
  })

  test.each([
    { text: 'awskms://127.0.0.1:4566/alias/a', endpoint: 'http://127.0.0.1:4566' },
    { text: 'awskms://0x7f.1:4566/alias/a', endpoint: 'http://127.0.0.1:4566' },
    { text: 'awskms://KMS.test/alias/a', endpoint: 'https://kms.test' },
    { text: 'awskms://kms.test:443/alias/a', endpoint: 'https://kms.test' },
  ])('sends $text to the listed endpoint $endpoint', ({ text, endpoint }) => {
    const settings = {
      region: 'eu-west-1',
      endpoints: ['http://127.0.0.1:4566', 'https://kms.test'],
    }
    expect(resolveKmsKey(text, settings)).toEqual({
      keyId: 'alias/a',
      region: 'eu-west-1',
      endpoint,
    })
  })

  test.each([
    {
      name: 'no region anywhere',
      text: 'awskms:///alias/a',
      settings: {},
      reason: 'no region: use a key ARN, set kms.region in the config, or give `verify` --region',
    },
    {
      name: 'an endpoint when none is listed',
      text: `awskms://evil.test/${KEY_ARN}`,
      settings: {},
      reason: 'endpoint evil.test is not on the list of allowed KMS endpoints',
    },
    {
      name: 'a subdomain of a listed endpoint',
      text: `awskms://a.kms.test/${KEY_ARN}`,
      settings: { endpoints: ['https://kms.test'] },
      reason: 'endpoint a.kms.test is not on the list of allowed KMS endpoints',
    },
    {
      name: 'another port than the listed one',
      text: `awskms://kms.test:8443/${KEY_ARN}`,
      settings: { endpoints: ['https://kms.test'] },
      reason: 'endpoint kms.test:8443 is not on the list of allowed KMS endpoints',
    },
  ])('refuses $name', ({ text, settings, reason }) => {
    expect(() => resolveKmsKey(text, settings)).toThrow(
      expect.objectContaining({
        code: 'KMS_REFERENCE_INVALID',
        message: `KMS reference ${JSON.stringify(text)}: ${reason}`,
      }),
    )
  })
})

describe('a multi-region key with a preferred region', () => {
  const mrk = (region: string, partition = 'aws') =>
    `arn:${partition}:kms:${region}:111122223333:key/${MRK}`

  test.each([
    {
      name: 'is asked for in that region',
      text: `awskms:///${mrk('us-east-1')}`,
      key: { keyId: mrk('eu-central-1'), region: 'eu-central-1' },
    },
    {
      name: 'stays where it is when that is the region',
      text: `awskms:///${mrk('eu-central-1')}`,
      key: { keyId: mrk('eu-central-1'), region: 'eu-central-1' },
    },
    {
      name: 'stays in its partition',
      text: `awskms:///${mrk('cn-north-1', 'aws-cn')}`,
      key: { keyId: mrk('cn-north-1', 'aws-cn'), region: 'cn-north-1' },
    },
    {
      name: 'is asked for at the endpoint that the reference names',
      text: `awskms://kms.test/${mrk('us-east-1')}`,
      key: { keyId: mrk('us-east-1'), region: 'us-east-1', endpoint: 'https://kms.test' },
    },
    {
      name: 'named by its id alone is asked for in the region of ids',
      text: `awskms:///${MRK}`,
      key: { keyId: MRK, region: 'ap-south-1' },
    },
    {
      name: 'does not change the region of a single-region ARN',
      text: `awskms:///${KEY_ARN}`,
      key: { keyId: KEY_ARN, region: 'eu-west-1' },
    },
    {
      name: 'does not change the region of an alias that is named like one',
      text: `awskms:///arn:aws:kms:us-east-1:111122223333:alias/key/${MRK}`,
      key: {
        keyId: `arn:aws:kms:us-east-1:111122223333:alias/key/${MRK}`,
        region: 'us-east-1',
      },
    },
  ])('$name', ({ text, key }) => {
    const settings = {
      region: 'ap-south-1',
      preferRegion: 'eu-central-1',
      endpoints: ['https://kms.test'],
    }
    expect(resolveKmsKey(text, settings)).toEqual(key)
  })

  test('stays where its ARN says when the operator prefers none', () => {
    const arn = mrk('us-east-1')
    const settings = { region: 'eu-central-1' }
    expect(resolveKmsKey(`awskms:///${arn}`, settings)).toEqual({ keyId: arn, region: 'us-east-1' })
  })
})

describe('resolveKeyReference', () => {
  const address = 'https://vault.test:8200'

  test.each([
    {
      name: 'the default mount',
      vault: { address },
      key: { name: 'release', address, mount: 'transit' },
    },
    {
      name: 'a mount and a namespace',
      vault: { address: `${address}/`, mount: 'team-a/transit', namespace: 'admin/eu' },
      key: { name: 'release', address, mount: 'team-a/transit', namespace: 'admin/eu' },
    },
  ])('takes where Vault is from the operator: $name', ({ vault, key }) => {
    expect(resolveKeyReference('hashivault://release', { vault })).toEqual(key)
    expect(resolveKeyReference('openbao://release', { vault })).toEqual(key)
  })

  test('refuses a key in Vault where none is configured', () => {
    expect(() => resolveKeyReference('hashivault://release', { region: 'eu-west-1' })).toThrow(
      expect.objectContaining({
        code: 'KMS_REFERENCE_INVALID',
        message:
          'KMS reference "hashivault://release": no Vault is configured: set kms.vault.address and kms.vault.tokenEnv (for verify, --vault-address)',
      }),
    )
  })

  test('gives no key in Vault for what needs AWS KMS', () => {
    expect(() => resolveKmsKey('hashivault://release', { vault: { address } })).toThrow(
      expect.objectContaining({
        code: 'KMS_REFERENCE_INVALID',
        message: 'KMS reference "hashivault://release": expected a key in AWS KMS',
      }),
    )
  })
})

describe('checkKmsSettings', () => {
  test.each([
    { name: 'https', settings: { endpoints: ['https://kms.test:8443'] } },
    {
      name: 'http on the loopback interface',
      settings: { endpoints: ['http://localhost:4566', 'http://[::1]:1'] },
    },
    { name: 'a region', settings: { region: 'eu-central-1', preferRegion: 'us-east-1' } },
    {
      name: 'a Vault on the loopback interface',
      settings: { vault: { address: 'http://127.0.0.1:8200', mount: 'a/b.c', namespace: 'a' } },
    },
    { name: 'nothing', settings: {} },
  ])('accepts $name', ({ settings }) => {
    expect(() => checkKmsSettings(settings)).not.toThrow()
  })

  test.each([
    { name: 'http to another machine', settings: { endpoints: ['http://kms.test:4566'] } },
    { name: 'a path', settings: { endpoints: ['https://kms.test/kms'] } },
    { name: 'a user', settings: { endpoints: ['https://a:b@kms.test'] } },
    { name: 'a bare host', settings: { endpoints: ['kms.test'] } },
    { name: 'a region that is a host', settings: { region: 'evil.test/' } },
    { name: 'an empty region', settings: { region: '' } },
    { name: 'a preferred region that is a path', settings: { preferRegion: 'eu/west-1' } },
    { name: 'a Vault without TLS', settings: { vault: { address: 'http://vault.test:8200' } } },
    { name: 'a Vault below a path', settings: { vault: { address: 'https://vault.test/v1' } } },
    ...['/transit', 'transit/', 'a//b', '..', 'a/../b', 'a/./b', 'a b', '%2e', ''].map((mount) => ({
      name: `the mount "${mount}"`,
      settings: { vault: { address: 'https://vault.test', mount } },
    })),
    {
      name: 'a namespace with a line break',
      settings: { vault: { address: 'https://vault.test', namespace: 'a\r\nx-b: c' } },
    },
  ])('refuses $name', ({ settings }) => {
    expect(() => checkKmsSettings(settings)).toThrow(
      expect.objectContaining({ code: 'CONFIG_INVALID' }),
    )
  })
})
