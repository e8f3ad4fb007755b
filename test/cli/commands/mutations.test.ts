import { describe, expect, test } from 'vitest'
import { describeDifferences } from '#cli/commands/test/patched.ts'
import { rewriting } from '#test/fakes/pod-mutations.ts'
import { mutatingPolicy, webPod } from '#test/shared/tools/scan/mutations.ts'
import { ADD } from './mutations-setup.ts'
import { scratch } from './simulate/scratch.ts'

test('lint warns that the namespace of a MutatingPolicy is ignored', async () => {
  const { run } = scratch({
    'add.yaml': [{ ...ADD, metadata: { name: 'add', namespace: 'shop' } }],
  })
  expect(await run('lint @add.yaml')).toMatchObject({
    code: 0,
    said: expect.stringContaining('applies to the whole cluster'),
  })
})

describe.each([
  ['lint @policies.yaml'],
  ['simulate -f @pod.yaml --existing @policies.yaml --no-project --offline'],
  ['scan @pod.yaml -p @policies.yaml --no-project'],
])('%s', (line) => {
  const verifying = (globs: string[], index: number) => ({
    ...ADD,
    kind: 'ImageValidatingPolicy',
    metadata: { name: `signed-${index}` },
    spec: {
      matchConstraints: ADD.spec.matchConstraints,
      matchImageReferences: globs.map((glob) => ({ glob })),
      validationConfigurations: { mutateDigest: false, verifyDigest: false, required: false },
      attestors: [
        {
          name: 'a',
          cosign: { key: { kms: 'awskms:///arn:aws:kms:eu-central-1:111122223333:alias/a' } },
        },
      ],
      validations: [
        { expression: 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)' },
      ],
    },
  })
  test.each([
    ['fails a rewrite that leaves the image policy', [['origin.test/*']], true],
    ['fails although another policy matches every image', [['origin.test/*'], ['*']], true],
    ['accepts a policy with both names', [['origin.test/*', 'cache.test/*']], false],
    ['accepts a policy for each name', [['origin.test/*'], ['cache.test/*']], false],
    ['accepts the rewrite of an image that was not verified', [['other.test/*']], false],
  ])('%s', async (_, globs, fails) => {
    const { code, said } = await scratch({
      'policies.yaml': [rewriting('origin.test', 'cache.test'), ...globs.map(verifying)],
      'pod.yaml': [
        { ...webPod(), spec: { containers: [{ name: 'a', image: 'origin.test/app' }] } },
      ],
    }).run(line)
    const isNamed = /by\s+signed-0:\s+add\s+a\s+glob\s+such\s+as\s+cache.test\/\*/.test(said)
    // Where the new name is covered, only a registry could tell whether the Pod is admitted.
    expect(isNamed, said).toBe(fails)
    if (fails || line.startsWith('lint')) expect(code, said).toBe(fails ? 1 : 0)
  })
})

test('lint finds the MutatingPolicies of a folder', async () => {
  const ran = await scratch({ 'add.yaml': [ADD], 'bad.yaml': [mutatingPolicy('bad', '1')] }).run(
    'lint @',
  )
  expect(ran).toMatchObject({ code: 1, said: expect.stringMatching(/bad.yaml.*mutations\[0\]/) })
})

test("a test that fails names a Secret's field, and neither of its values", () => {
  const secret = (key: string) => ({ kind: 'Secret', data: { key } })
  expect(describeDifferences(secret('YQ=='), secret('Yg=='))).toBe('data.key differs (hidden)')
})
