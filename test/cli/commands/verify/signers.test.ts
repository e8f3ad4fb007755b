import { describe } from 'vitest'
import { ISSUER } from '#cli/emulators/sigstore/authority.ts'
import { byKey, chain, identity, root, testRows, useImages } from './signers-setup.ts'

useImages()

describe('verify without a policy', () => {
  testRows([
    {
      name: 'another identity',
      repository: 'keyless',
      args: ['--certificate-identity', 'me', '--certificate-oidc-issuer', ISSUER, ...root],
      code: 1,
      last: 'certificate',
    },
    {
      name: 'an identity against the public-good root, which has not seen it',
      repository: 'keyless',
      args: identity,
      code: 1,
      last: 'log',
      failure: 'inconclusive',
    },
    {
      name: 'something else beside the image',
      repository: 'plain',
      args: [...byKey, '--annotations', 'stage=ci', 'stage=dev'],
      code: 1,
      last: 'annotations',
    },
    { name: 'a key alone', repository: 'plain', args: byKey, last: 'signature' },
    {
      name: 'a key that no log has seen',
      repository: 'plain',
      args: [...byKey, ...root],
      code: 1,
      last: 'log',
    },
    {
      name: 'a certificate of another authority',
      repository: 'strange',
      args: chain,
      code: 1,
      last: 'certificate',
    },
  ])
})
