import { expect, test } from 'vitest'
import { GOOGLE_KEY } from '#test/fakes/cloud-keys.ts'
import { keyAttestor, load, policyDocument, said } from '../documents.ts'

const AZURE_KEY = 'azurekms://shop.vault.azure.net/release'

function loadWith(kms: string | undefined, names?: string) {
  const attestors = [
    keyAttestor('release', kms ? { kms } : undefined),
    keyAttestor('other', { kms: GOOGLE_KEY }),
  ]
  const annotations = names === undefined ? {} : { 'countersign.dev/all-key-versions': names }
  const document = { ...policyDocument({ attestors }), metadata: { name: 'signed', annotations } }
  return load([document], { kmsRegion: 'eu-west-1', kmsVault: { address: 'https://vault.test' } })
}

test.each([AZURE_KEY, `${AZURE_KEY}/`, GOOGLE_KEY, 'hashivault://release'])(
  'only the named attestors trust every version of %s, and no seal carries over',
  async (kms) => {
    const loaded = await Promise.all(
      [undefined, 'release', 'release, other'].map((names) => loadWith(kms, names)),
    )
    const policies = loaded.map((each) => each.policies[0]!)
    expect(policies.map(({ attestors }) => attestors.map((each) => 'allVersions' in each))).toEqual(
      [
        [false, false],
        [true, false],
        [true, true],
      ],
    )
    expect(new Set(policies.map(({ hash }) => hash)).size).toBe(3)
  },
)

test.each([
  ['an unknown name', GOOGLE_KEY, 'true', '"true": not the name of an attestor'],
  ['no name', GOOGLE_KEY, '', '"": not the name of an attestor'],
  ['a PEM key', undefined, 'release', 'only keys in Vault, Azure'],
  ['a key in AWS KMS', 'awskms:///alias/release', 'release', 'only keys in Vault, Azure'],
  ['one version in Azure', `${AZURE_KEY}/0123abcd`, 'release', 'names one version'],
  ['one version in Google Cloud', `${GOOGLE_KEY}/versions/2`, 'release', 'names one version'],
])('the annotation is refused with %s', async (_, kms, names, message) => {
  const { policies, errors } = await loadWith(kms, names)
  expect(policies).toEqual([])
  expect(said(errors)).toMatchObject([
    {
      path: expect.stringContaining('all-key-versions'),
      message: expect.stringContaining(message),
    },
  ])
})
