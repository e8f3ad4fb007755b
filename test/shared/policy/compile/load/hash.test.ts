import { describe, expect, test } from 'vitest'
import { keyAttestor, load, PEM, policyDocument } from '../../documents.ts'

describe('the hash of a policy', () => {
  async function hashOf(spec: object, kmsRegion?: string): Promise<string> {
    const { policies } = await load(
      [policyDocument(spec)],
      kmsRegion === undefined ? {} : { kmsRegion },
    )
    return policies[0]!.hash
  }
  const kms = { attestors: [keyAttestor('release', { kms: 'awskms:///alias/a' })] }
  const arn = {
    attestors: [
      keyAttestor('release', { kms: 'awskms:///arn:aws:kms:eu-west-1:111122223333:alias/a' }),
    ],
  }

  test('is the same for documents that mean the same', async () => {
    const defaults = {
      failurePolicy: 'Fail',
      validationActions: ['Deny'],
      variables: [],
      validationConfigurations: { required: true },
    }
    expect(await hashOf({})).toBe(await hashOf(defaults))
  })

  test.each<{ name: string; spec: object }>([
    { name: 'an expression', spec: { validations: [{ expression: 'true || false' }] } },
    { name: 'a message', spec: { validations: [{ expression: 'true', message: 'm' }] } },
    { name: 'a rule', spec: { matchImageReferences: [{ glob: '*' }] } },
    { name: 'a setting', spec: { validationConfigurations: { verifyDigest: false } } },
    { name: 'the name of an attestor', spec: { attestors: [keyAttestor('other')] } },
    {
      name: 'a hash algorithm',
      spec: { attestors: [keyAttestor('release', { data: PEM, hashAlgorithm: 'sha512' })] },
    },
  ])('changes with $name', async ({ spec }) => {
    expect(await hashOf(spec)).not.toBe(await hashOf({}))
  })

  test('changes with the region that an alias is looked up in', async () => {
    expect(await hashOf(kms, 'eu-west-1')).not.toBe(await hashOf(kms, 'us-east-1'))
    expect(await hashOf(arn, 'eu-west-1')).toBe(await hashOf(arn, 'us-east-1'))
  })
})
