import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { byKey, byPolicy, digests, kms, registry, useSignedImages, verify } from './setup.ts'

useHeldTimers()
useSignedImages()

describe('verify', () => {
  test.each([
    {
      name: 'a .sig signature by the key',
      repository: 'released',
      args: byKey,
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'a bundle by the key',
      repository: 'bundled',
      args: byKey,
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'a signature by another key',
      repository: 'staged',
      args: byKey,
      code: 1,
      verdict: 'rejected',
    },
    { name: 'no signature', repository: 'bare', args: byKey, code: 1, verdict: 'rejected' },
    {
      name: 'signatures of both attestors',
      repository: 'double',
      args: byPolicy,
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'a signature of one of two attestors, which is enough for the policy',
      repository: 'released',
      args: byPolicy,
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'a signature of one of two with --any',
      repository: 'released',
      args: [...byPolicy, '--any'],
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'a signature of neither with --any',
      repository: 'kms',
      args: [...byPolicy, '--any'],
      code: 1,
      verdict: 'rejected',
    },
    {
      name: 'the attestor that was chosen, beside one that only a request makes one',
      repository: 'released',
      args: ['--policies', '$/asking.json', '--attestor', 'release'],
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'the attestor that was chosen',
      repository: 'staged',
      args: [...byPolicy, '--attestor', 'staging'],
      code: 0,
      verdict: 'verified',
    },
    {
      name: 'an attestor that was not chosen',
      repository: 'staged',
      args: [...byPolicy, '--attestor', 'release'],
      code: 1,
      verdict: 'rejected',
    },
  ])('$name', async ({ repository, args, code, verdict }) => {
    const ran = await verify(repository, ...args, '--output', 'json')
    expect({ code: ran.code, err: ran.err }).toEqual({ code, err: '' })
    expect(JSON.parse(ran.out)).toMatchObject({
      image: `${registry.host}/${repository}:1`,
      digest: digests[repository],
      verdict,
    })
  })

  test('says of every signature what it said', async () => {
    const { out } = await verify('double', ...byKey, '--output', 'yaml')
    const { attestors } = parse(out)
    const signer = expect.stringMatching(/^ECDSA P-256 key sha256:/)
    expect(attestors).toEqual([
      {
        attestor: 'key',
        key: 'PEM',
        status: 'verified',
        detail: expect.stringMatching(/^signed by /),
        signer,
        signatures: [
          {
            source: 'tag',
            location: expect.stringMatching(/^sha256:[0-9a-f]{64} layer 0$/),
            verified: false,
            detail: 'signature does not match this ECDSA P-256 key',
            checks: [
              { check: 'content', passed: true, detail: 'about this image' },
              {
                check: 'signature',
                passed: false,
                detail: 'signature does not match this ECDSA P-256 key',
              },
            ],
          },
          {
            source: 'tag',
            location: expect.stringMatching(/^sha256:[0-9a-f]{64} layer 1$/),
            verified: true,
            signer,
            detail: 'signature verifies (ECDSA, sha256)',
            checks: [
              { check: 'content', passed: true, detail: 'about this image' },
              { check: 'signature', passed: true, detail: 'signature verifies (ECDSA, sha256)' },
            ],
          },
        ],
      },
    ])
  })

  test('prints the same for people', async () => {
    const { out } = await verify('double', ...byPolicy, '--attestor', 'release')
    const lines = out.split('\n')
    expect(lines.slice(0, 2)).toEqual([`verified: ${registry.host}/double:1`, digests.double])
    expect(out).toMatch(/^verified {2}signed\/release {2}PEM$/m)
    expect(out).toMatch(/^ {2}✗ tag .*\n {6}✓ content .*\n {6}✗ signature /m)
    expect(out).toMatch(/^ {2}✓ tag .*\n {6}✓ content .*\n {6}✓ signature /m)
    expect(out).toMatch(/\nverified\n$/)
  })

  test('a key in KMS', async () => {
    const { host } = new URL(kms.url)
    const key = [
      '--key',
      `awskms://${host}/alias/release`,
      '--kms-endpoint',
      kms.url,
      '--region',
      kms.region,
    ]
    expect(await verify('kms', ...key)).toMatchObject({ code: 0, err: '' })
    expect(await verify('released', ...key)).toMatchObject({ code: 1, err: '' })
  })

  test('a no says of each signature once what is wrong with it', async () => {
    const { code, out } = await verify(
      'released',
      '--policies',
      '$/policy.yaml',
      '--attestor',
      'staging',
    )
    expect(code).toBe(1)
    expect(out).toContain('  no valid signature (1 checked)\n')
    expect(out.match(/signature does not match this/g)).toHaveLength(1)
  })
})
