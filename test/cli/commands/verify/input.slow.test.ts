import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { describe, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { byKey, byPolicy, folder, policy, useSignedImages, verify } from './setup.ts'

useHeldTimers()
useSignedImages()

const EITHER = 'give either --policies or a signer: --key, --certificate-identity or --certificate'

describe('verify', () => {
  test.each([
    {
      name: 'both policy and key',
      args: [...byKey, ...byPolicy],
      says: EITHER,
    },
    {
      name: 'both a key and an identity',
      args: [...byKey, '--certificate-identity', 'a'],
      says: 'give only one of --key, --certificate-identity and --certificate',
    },
    {
      name: 'an identity without an issuer',
      args: ['--certificate-identity', 'a'],
      says: 'identity: an identity needs either issuer or issuerRegExp',
    },
    {
      name: 'an annotation without a signer',
      args: [...byPolicy, '--annotation', 'a=b'],
      says: '--annotation and --insecure-… need a signer: --key, --certificate-identity or --certificate',
    },
    {
      name: 'an annotation without a value',
      args: [...byKey, '--annotation', 'a'],
      says: '--annotation "a": expected key=value',
    },
    {
      name: 'a certificate that is none',
      args: ['--certificate', '$/release.pub'],
      says: /certificate\.cert: /,
    },
    {
      name: 'a trusted root that is none',
      args: [...byKey, '--trusted-root', '$/policy.yaml'],
      says: /trusted root: /,
    },
    {
      name: 'a key file that is not there',
      args: ['--key', '$/none.pub'],
      says: 'cannot read $/none.pub: no such file or folder',
    },
    {
      name: 'an attestor that is not there',
      args: [...byPolicy, '--attestor', 'qa'],
      says: '$/policy.yaml has no attestor qa, only release, staging',
    },
    {
      name: 'an attestor whose key only a request gives',
      args: ['--policies', '$/asking.json'],
      says: 'policy asking: attestor asked has its key from an expression, which only a request to a cluster can evaluate; choose another one with --attestor, or give the signer with --key, --certificate or --certificate-identity',
    },
    {
      name: 'a KMS key without a region',
      args: ['--key', 'awskms:///alias/release'],
      says: /no region/,
    },
    {
      name: 'a key service that is not supported',
      args: ['--key', 'gcpkms://a/b'],
      says: /gcpkms/,
    },
    {
      name: 'a key file that holds something else',
      args: ['--key', '$/policy.yaml'],
      says: /PEM|key/,
    },
  ])('$name is bad input', async ({ args, says }) => {
    const { code, out, err } = await verify('released', ...args)
    expect({ code, out }).toEqual({ code: 2, out: '' })
    const expected =
      typeof says === 'string' ? `countersign verify: ${says.replace('$', folder)}\n` : says
    if (typeof expected === 'string') expect(err).toBe(expected)
    else expect(err).toMatch(expected)
    expect(err.trim().split('\n')).toHaveLength(1)
  })

  test('a reference that is none is bad input', async () => {
    const { code, err } = await countersign([
      'verify',
      'UPPER CASE',
      ...byKey.map((arg) => arg.replace('$', folder)),
    ])
    expect(code).toBe(2)
    expect(err).toMatch(/^countersign verify: .*UPPER CASE/)
  })

  test('a policy with errors lists each with file, line and column', async () => {
    const broken = path.join(folder, 'broken.yaml')
    await writeFile(
      broken,
      policy().replace('validations:', 'validationz:').replace('[CREATE]', '[MAKE]'),
    )
    const { code, err } = await verify('released', '--policies', '$/broken.yaml')
    expect(code).toBe(2)
    const [head, ...errors] = err.trim().split('\n')
    expect(head).toMatch(/^countersign verify: .*broken\.yaml: \d errors$/)
    expect(errors.length).toBeGreaterThan(1)
    for (const error of errors) expect(error).toMatch(/broken\.yaml:\d+:\d+ {2}\S/)
  })
})
