import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { AdmissionError } from '#shared/errors.ts'
import { parseKmsReference } from '#shared/signature/keys/kms-reference.ts'
import { ALIAS_ARN, KEY_ARN, MRK, UUID } from './kms-ids.ts'

/** The text `parseKmsReference` reads back into the same parts. */
function formatKmsReference(reference: ReturnType<typeof parseKmsReference>): string {
  if ('service' in reference) throw new Error('not a key of AWS or Vault')
  if ('vaultKey' in reference) return `hashivault://${reference.vaultKey}`
  return `awskms://${reference.endpoint ?? ''}/${reference.keyId}`
}

describe('parseKmsReference', () => {
  test.each([
    { form: 'a key id', keyId: UUID, region: undefined },
    { form: 'a multi-region key id', keyId: MRK, region: undefined },
    { form: 'an alias', keyId: 'alias/team/sign_1-a', region: undefined },
    { form: 'a key ARN', keyId: KEY_ARN, region: 'eu-west-1' },
    { form: 'an alias ARN', keyId: ALIAS_ARN, region: 'eu-west-1' },
    {
      form: 'an ARN in China',
      keyId: `arn:aws-cn:kms:cn-north-1:111122223333:key/${UUID}`,
      region: 'cn-north-1',
    },
    {
      form: 'an ARN in GovCloud',
      keyId: `arn:aws-us-gov:kms:us-gov-west-1:111122223333:key/${MRK}`,
      region: 'us-gov-west-1',
    },
    {
      form: 'an ARN in an isolated partition',
      keyId: `arn:aws-iso-b:kms:us-isob-east-1:111122223333:alias/a`,
      region: 'us-isob-east-1',
    },
  ])('reads $form, with and without an endpoint', ({ keyId, region }) => {
    const known = region === undefined ? {} : { region }
    expect(parseKmsReference(`awskms:///${keyId}`)).toEqual({ keyId, ...known })
    expect(parseKmsReference(`awskms://KMS.test:4566/${keyId}`)).toEqual({
      endpoint: 'kms.test:4566',
      keyId,
      ...known,
    })
  })

  test.each([
    { spelling: 'kms.test:443', endpoint: 'kms.test' },
    { spelling: '127.0.0.1:4566', endpoint: '127.0.0.1:4566' },
    { spelling: '0x7f.1:4566', endpoint: '127.0.0.1:4566' },
    { spelling: '[::1]:4566', endpoint: '[::1]:4566' },
  ])('normalises the endpoint $spelling, so that a list of hosts can be trusted', (row) => {
    expect(parseKmsReference(`awskms://${row.spelling}/alias/a`)).toEqual({
      endpoint: row.endpoint,
      keyId: 'alias/a',
    })
  })

  test.each([
    {
      name: 'two slashes before an alias',
      text: 'awskms://alias/sign',
      reason: 'write awskms:/// with three slashes',
    },
    {
      name: 'two slashes before an ARN',
      text: `awskms://${KEY_ARN}`,
      reason: 'write awskms:/// with three slashes',
    },
    {
      name: 'no slash',
      text: 'awskms://kms.test',
      reason: 'no / after the endpoint; without one write awskms:///',
    },
    {
      name: 'another word',
      text: 'alias/sign',
      reason: 'does not start with awskms://, azurekms://, gcpkms:// or hashivault://',
    },
    {
      name: 'an empty reference',
      text: '',
      reason: 'does not start with awskms://, azurekms://, gcpkms:// or hashivault://',
    },
    {
      name: 'an unknown scheme',
      text: 'awskm:///alias/sign',
      reason: 'does not start with awskms://, azurekms://, gcpkms:// or hashivault://',
    },
    {
      name: 'a scheme in capitals',
      text: 'AWSKMS:///alias/sign',
      reason: 'does not start with awskms://, azurekms://, gcpkms:// or hashivault://',
    },
    ...['cosign.pub', './keys/release', '../release', '/etc/keys/release.pem', '~/release'].map(
      (text) => ({
        name: `the path ${text}`,
        text,
        reason:
          'it is the path of a file, and functions cannot read files; put the public key into cosign.key.data as PEM',
      }),
    ),
    ...[
      'hashivault:///release',
      'hashivault://team/release',
      'hashivault://vault.test:8200/release',
    ]
      .concat(['hashivault://', 'hashivault://a b', 'hashivault://..', 'hashivault://a?version=1'])
      .concat(['hashivault://release.', 'hashivault://-release', 'hashivault://ключ'])
      .map((text) => ({
        name: `the Vault reference ${text}`,
        text,
        reason:
          'expected hashivault://<name of a transit key>; address and mount of Vault are in the config (kms.vault)',
      })),
    {
      name: 'no key',
      text: 'awskms:///',
      reason: '"" is not a key id, mrk- id, alias/name, key ARN or alias ARN',
    },
    {
      name: 'a bare name',
      text: 'awskms:///sign',
      reason: '"sign" is not a key id, mrk- id, alias/name, key ARN or alias ARN',
    },
    {
      name: 'a space after the key',
      text: `awskms:///${UUID} `,
      reason: `"${UUID} " is not a key id, mrk- id, alias/name, key ARN or alias ARN`,
    },
    {
      name: 'an ARN of another service',
      text: 'awskms:///arn:aws:s3:eu-west-1:111122223333:alias/a',
      reason:
        '"arn:aws:s3:eu-west-1:111122223333:alias/a" is not a key id, mrk- id, alias/name, key ARN or alias ARN',
    },
    {
      name: 'an ARN with a host for a region',
      text: 'awskms:///arn:aws:kms:evil.test/:111122223333:alias/a',
      reason:
        '"arn:aws:kms:evil.test/:111122223333:alias/a" is not a key id, mrk- id, alias/name, key ARN or alias ARN',
    },
    {
      name: 'an endpoint with a user',
      text: `awskms://a@kms.test/${UUID}`,
      reason: 'endpoint "a@kms.test" is not host[:port]',
    },
    {
      name: 'an endpoint with a query',
      text: `awskms://kms.test?x/${UUID}`,
      reason: 'endpoint "kms.test?x" is not host[:port]',
    },
    {
      name: 'an impossible port',
      text: `awskms://kms.test:99999/${UUID}`,
      reason: 'endpoint "kms.test:99999" is not host[:port]',
    },
  ])('refuses $name', ({ text, reason }) => {
    expect(() => parseKmsReference(text)).toThrow(
      expect.objectContaining({
        code: 'KMS_REFERENCE_INVALID',
        message: `KMS reference ${JSON.stringify(text)}: ${reason}`,
      }),
    )
  })

  test.each(['hashivault', 'openbao'])('reads the name of a transit key from %s://', (scheme) => {
    for (const name of ['release', 'a', 'team.release_key-2']) {
      expect(parseKmsReference(`${scheme}://${name}`)).toEqual({ vaultKey: name })
    }
  })

  test.each([
    {
      text: 'k8s://cosign-system/cosign-key',
      reason: 'keys in Kubernetes Secrets are not read, functions have no access to the cluster',
    },
    {
      text: 'gitlab://group/project',
      reason: 'keys in variables of a GitLab project are not read',
    },
    {
      text: 'pkcs11://token?pin-value=1234',
      reason: 'hardware tokens are not supported',
    },
    {
      text: 'https://keys.test/cosign.pub?token=abc',
      reason: 'keys are not downloaded, because the server could replace them',
    },
    {
      text: 'http://keys.test/cosign.pub',
      reason: 'keys are not downloaded, because the server could replace them',
    },
    { text: 'file:///cosign.pub', reason: 'functions cannot read files' },
    { text: 'env://COSIGN_PUB', reason: 'keys in environment variables are not supported' },
  ])('refuses $text and says what to do, without repeating what is in it', ({ text, reason }) => {
    const [scheme] = text.split('://')
    expect(() => parseKmsReference(text)).toThrow(
      expect.objectContaining({
        code: 'POLICY_UNSUPPORTED',
        message: `KMS reference ${scheme}://…: ${reason}; put the public key into cosign.key.data as PEM`,
      }),
    )
  })

  const hex = (length: number) =>
    fc.string({
      unit: fc.constantFrom(...'0123456789abcdef'),
      minLength: length,
      maxLength: length,
    })
  const name = fc.string({ unit: fc.constantFrom(...'abcXYZ019/_-'), minLength: 1, maxLength: 40 })
  const uuid = fc.tuple(hex(8), hex(4), hex(4), hex(4), hex(12)).map((parts) => parts.join('-'))
  const id = fc.oneof(
    uuid,
    hex(32).map((text) => `mrk-${text}`),
  )
  const alias = name.map((text) => `alias/${text}`)
  const region = fc.constantFrom('eu-west-1', 'us-gov-east-1', 'cn-northwest-1', 'ap-southeast-12')
  const partition = fc.constantFrom('aws', 'aws-cn', 'aws-us-gov', 'aws-iso')
  const arn = fc
    .tuple(
      partition,
      region,
      fc.oneof(
        id.map((text) => `key/${text}`),
        alias,
      ),
    )
    .map(([p, r, resource]) => ({ keyId: `arn:${p}:kms:${r}:111122223333:${resource}`, region: r }))
  const key = fc.oneof(
    fc.oneof(id, alias).map((keyId) => ({ keyId })),
    arn,
  )
  const endpoint = fc.constantFrom('kms.test', 'kms.test:4566', '127.0.0.1:8080', '[::1]:4566')
  const aws = fc
    .tuple(key, fc.option(endpoint, { nil: undefined }))
    .map(([parts, host]) => (host === undefined ? parts : { ...parts, endpoint: host }))
  const vault = fc.stringMatching(/^[A-Za-z0-9_]([A-Za-z0-9_.-]{0,30}[A-Za-z0-9_])?$/)
  const reference = fc.oneof(
    aws,
    vault.map((vaultKey) => ({ vaultKey })),
  )

  test('reads back whatever was formatted', async () => {
    await fc.assert(
      fc.property(reference, (parts) => {
        expect(parseKmsReference(formatKmsReference(parts))).toEqual(parts)
      }),
    )
  })

  test('fails with AdmissionError only, and gives only what formats to the same key', async () => {
    const near = fc
      .tuple(reference, fc.nat(), fc.string({ maxLength: 3 }))
      .map(([parts, at, text]) => {
        const whole = formatKmsReference(parts)
        const cut = at % (whole.length + 1)
        return whole.slice(0, cut) + text + whole.slice(cut)
      })
    await fc.assert(
      fc.property(fc.oneof(fc.string(), near), (text) => {
        try {
          const parts = parseKmsReference(text)
          expect(parseKmsReference(formatKmsReference(parts))).toEqual(parts)
        } catch (error) {
          expect(error).toBeInstanceOf(AdmissionError)
        }
      }),
    )
  })
})
