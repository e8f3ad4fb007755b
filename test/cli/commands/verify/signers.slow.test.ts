import { describe } from 'vitest'
import { byKey, chain, identity, root, testRows, useImages } from './signers-setup.ts'

useImages()

describe('verify without a policy', () => {
  testRows([
    {
      name: 'an identity whose signature is under the tag',
      repository: 'keyless',
      args: [...identity, ...root],
      last: 'certificate',
    },
    ...['keyless', 'keyless-bundle'].map((repository) => ({
      name: `an identity under the second of two trusted roots, for ${repository}`,
      repository,
      args: [...identity, '--trusted-root', '$/roots.jsonl'],
      last: 'certificate',
    })),
    {
      name: 'an identity by regular expressions',
      repository: 'keyless',
      args: [
        '--certificate-identity-regexp',
        '^https://ci\\.example\\.com/shop/',
        '--certificate-oidc-issuer-regexp',
        'issuer',
        ...root,
      ],
      last: 'certificate',
    },
    {
      name: 'what a bundle says beside the image',
      repository: 'keyless-bundle',
      args: [...identity, ...root, '--annotation', 'stage=ci'],
      last: 'annotations',
    },
    {
      name: 'what a payload says beside the image',
      repository: 'plain',
      args: [...byKey, '-a', 'stage=ci'],
      last: 'annotations',
    },
    {
      name: 'a key that a log has to have seen',
      repository: 'logged',
      args: [...byKey, ...root],
      last: 'certificate',
    },
    {
      name: 'a key that no log needs to have seen',
      repository: 'plain',
      args: [...byKey, ...root, '--insecure-ignore-tlog'],
      last: 'signature',
    },
    { name: 'a chain', repository: 'certified', args: chain, last: 'certificate' },
    {
      name: 'a certificate and its chain',
      repository: 'certified',
      args: ['--certificate', '$/leaf.pem', ...chain],
      last: 'certificate',
    },
  ])
})
