import { describe, expect, test } from 'vitest'
import {
  type CertificateOptions,
  extension,
  type Minted,
  mint,
  mintIntermediate,
  mintRoot,
} from '#test/fakes/pki.ts'
import { CHAIN, intermediate, leaf, root, verdict, verify } from './setup.ts'

describe('the chain', () => {
  const issued = (options: CertificateOptions) => [
    mint({ issuer: intermediate, ...options }),
    intermediate,
    root,
  ]
  const signer = 'C=US, ST=WA, O=Example, CN=signer'
  const middle = 'C=US, ST=WA, O=Example, CN=intermediate'
  const under = (options: CertificateOptions) => {
    const authority = mintIntermediate(root, options)
    return [mint({ issuer: authority }), authority, root]
  }

  test.each<{ name: string; chain: () => readonly Minted[]; expected: string }>([
    {
      name: 'without its root is rejected',
      chain: () => [leaf, intermediate],
      expected: `rejected: the chain ends with ${middle}, which is not self-signed`,
    },
    {
      name: 'without its middle is rejected',
      chain: () => [leaf, root],
      expected: `rejected: ${signer} is not issued by C=US, ST=WA, O=Example, CN=root`,
    },
    {
      name: 'with its root twice is rejected',
      chain: () => [...CHAIN, root],
      expected:
        'rejected: C=US, ST=WA, O=Example, CN=root is self-signed but not the end of the chain',
    },
    {
      name: 'of another order is rejected',
      chain: () => [leaf, root, intermediate],
      expected: `rejected: the chain ends with ${middle}, which is not self-signed`,
    },
    {
      name: 'with a leaf signed with SHA-1 is not supported',
      chain: () => issued({ hash: 'sha1' }),
      expected: `inconclusive: SIGNATURE_MALFORMED: ${signer} is signed with ECDSA and SHA-1, which is not supported`,
    },
    {
      name: 'with a leaf that is an authority is rejected',
      chain: () => issued({ ca: {} }),
      expected: `rejected: ${signer} is a certificate authority`,
    },
    {
      name: 'with a leaf without key usage is rejected',
      chain: () => issued({ usages: null }),
      expected: `rejected: ${signer} has no key usage`,
    },
    {
      name: 'with a leaf for certificates is rejected',
      chain: () => issued({ usages: [0, 5] }),
      expected: `rejected: ${signer} has key usage keyCertSign`,
    },
    {
      name: 'with a leaf for encryption is rejected',
      chain: () => issued({ usages: [2] }),
      expected: `rejected: ${signer} is not for signatures`,
    },
    {
      name: 'with a leaf that decipherOnly marks is rejected',
      chain: () => issued({ usages: [0, 8] }),
      expected: `rejected: ${signer} has key usage decipherOnly`,
    },
    {
      name: 'with a leaf whose key usage is not critical is rejected',
      chain: () => issued({ usageCritical: false }),
      expected: `rejected: the key usage of ${signer} is not critical`,
    },
    {
      name: 'with a leaf for every purpose is rejected',
      chain: () => issued({ purposes: ['2.5.29.37.0'] }),
      expected: `rejected: ${signer} has extended key usage 2.5.29.37.0`,
    },
    {
      name: 'with a leaf for servers too is rejected',
      chain: () => issued({ purposes: ['1.3.6.1.5.5.7.3.3', '1.3.6.1.5.5.7.3.1'] }),
      expected: `rejected: ${signer} has extended key usage 1.3.6.1.5.5.7.3.1`,
    },
    {
      name: 'with a leaf for timestamps is rejected',
      chain: () => issued({ purposes: ['1.3.6.1.5.5.7.3.8'] }),
      expected: `rejected: ${signer} has extended key usage 1.3.6.1.5.5.7.3.8`,
    },
    {
      name: 'with a leaf without purposes verifies',
      chain: () => issued({ purposes: null }),
      expected: 'verified',
    },
    {
      name: 'with a leaf for content commitment too verifies',
      chain: () => issued({ usages: [0, 1] }),
      expected: 'verified',
    },
    {
      name: 'with an unknown critical extension verifies',
      chain: () => issued({ extra: [extension('1.2.3', new Uint8Array(), true)] }),
      expected: 'verified',
    },
    {
      name: 'with an unknown extension verifies',
      chain: () => issued({ extra: [extension('1.2.3', new Uint8Array())] }),
      expected: 'verified',
    },
    {
      name: 'with an RSA key that is too short is inconclusive',
      chain: () => issued({ spec: 'RSA 1024' }),
      expected:
        'inconclusive: KEY_INVALID: public key: found an RSA key of 1024 bits, expected 2048 to 8192',
    },
    {
      name: 'with an intermediate that is not a CA is rejected',
      chain: () => under({ ca: null }),
      expected: `rejected: ${middle} is not a certificate authority`,
    },
    {
      name: 'with an authority whose constraints are not critical is rejected',
      chain: () => under({ ca: { critical: false } }),
      expected: `rejected: the basic constraints of ${middle} are not critical`,
    },
    {
      name: 'with an authority that may not sign certificates is rejected',
      chain: () => under({ usages: [6] }),
      expected: `rejected: ${middle} may not sign certificates`,
    },
    {
      name: 'with an authority without key usage is rejected',
      chain: () => under({ usages: null }),
      expected: `rejected: the key usage of ${middle} is not critical`,
    },
    {
      name: 'with name constraints verifies',
      chain: () => under({ extra: [extension('2.5.29.30', new Uint8Array())] }),
      expected: 'verified',
    },
  ])('$name', async ({ chain, expected }) => {
    const rules = { ca: [root, intermediate] }
    expect(verdict(await verify({ chain: chain() }, rules))).toBe(expected)
  })

  test('longer than its root allows is rejected', async () => {
    const short = mintRoot({ ca: { pathLength: 0 } })
    const middleOne = mintIntermediate(short)
    const chain = [mint({ issuer: middleOne }), middleOne, short]
    expect(verdict(await verify({ chain }, { ca: [short] }))).toBe(
      'rejected: C=US, ST=WA, O=Example, CN=root has a path length limit that the chain exceeds',
    )
  })

  test('with a middle of the same name but another key is rejected', async () => {
    const impostor = mintIntermediate(root, { keyName: 'impostor' })
    const chain = [leaf, impostor, root]
    expect(verdict(await verify({ chain }))).toBe(`rejected: ${signer} is not issued by ${middle}`)
  })
})
