import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { countersign } from '#test/cli/harness.ts'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { runningPod, writeAuditProject } from '#test/fakes/running.ts'
import { podWith } from '#test/fakes/world.ts'
import { testVariants } from '#test/runner/variants.ts'
import { policy, SLSA, useWorld, world } from '../attestations/setup.ts'
import {
  asSigner,
  BUILDKIT,
  blocking,
  counting,
  defaultDeny,
  ELSEWHERE,
  type Entry,
  failOn,
  GOOD,
  perPlatform,
  pushIndex,
} from './setup.ts'

useWorld()
const workspace = new Workspace()
afterAll(() => workspace.close())

async function run(...args: string[]) {
  const { code, out, err } = await countersign(args, { env: { HOME: workspace.folder } })
  return { code, text: out + err }
}

const verify = (image: string, text: string) =>
  run('verify', image, '--plain-http', '--policies', workspace.write('policy.json', text))

const saying = (code: number, text: string) => ({ code, text: expect.stringContaining(text) })

testVariants<[string, Entry[], number, string]>([
  ['pass attested platforms', [GOOD, GOOD, BUILDKIT], 0, ''],
  ['name a platform without an attestation', [GOOD, {}], 1, 'linux/arm64'],
  ['name a platform with a bad payload', [GOOD, ELSEWHERE], 1, 'linux/arm64'],
  ['fail an index without a platform', [BUILDKIT], 1, 'lists no platform'],
])('under default deny, all commands %s', async (_, entries, code, text) => {
  const { tagged, pinned } = await pushIndex(entries)
  const file = await writeAuditProject(
    workspace.folder,
    world.registry.host,
    [asSigner(), defaultDeny()],
    [{ name: 'prod' }],
  )
  const config = `--config=${file}`
  const pod = workspace.write('pod.json', podWith([pinned]))
  const running = workspace.write('running.json', runningPod('web', [[pinned, pinned]]))
  const expected = saying(code, text)
  expect(await run('verify', tagged, config)).toEqual(expected)
  expect(await run('audit', '-f', running, config)).toEqual(expected)

  workspace.write('built.json', asSigner())
  const result = { isImageValidatingPolicy: true, policy: 'built', kind: 'Pod', resources: ['web'] }
  const tests = workspace.write('kyverno-test.yaml', {
    apiVersion: 'cli.kyverno.io/v1alpha1',
    kind: 'Test',
    metadata: { name: 'platforms' },
    policies: ['built.json'],
    resources: ['pod.json'],
    results: [{ ...result, result: 'pass' }],
  })
  const layouts = path.join(workspace.folder, 'images')
  expect(await run('test', tests, '--record', layouts, config)).toEqual(expected)
  world.registry.requests.length = 0
  expect(await run('test', tests, '--registry', layouts, '--offline', config)).toEqual(expected)
  expect(await run('scan', pod, '--registry', layouts, config)).toEqual(expected)
  expect(await run('simulate', '-f', pod, '--registry', layouts, config)).toEqual(expected)
  expect(world.registry.requests).toEqual([])
})

test.each<[string, () => string, Entry[], number, string]>([
  [
    'passes platforms with different signers',
    () => perPlatform(counting('> 0')),
    [{ signedBy: 'release' }, { signedBy: 'other' }],
    0,
    'verified',
  ],
  [
    'requires a signer of every platform',
    () => perPlatform(counting('>= 0')),
    [{ signedBy: 'release' }, {}],
    1,
    'linux/arm64',
  ],
  ['passes an index that is not blocked', blocking, [{}, {}], 0, 'verified'],
  [
    'names a blocked platform',
    blocking,
    [{}, { signedBy: 'other' }],
    1,
    'it is false (platform "linux/arm64")',
  ],
  [
    'points to the annotation',
    policy,
    [GOOD, GOOD],
    1,
    'give policy built the annotation "countersign.dev/platforms: each"',
  ],
  ['says which platforms are attested', policy, [GOOD, {}], 1, 'has attested 1 of the 2 images'],
])('verify %s', async (_, text, entries, code, said) => {
  expect(await verify((await pushIndex(entries)).tagged, text())).toEqual(saying(code, said))
})

test('verify cannot tell if a platform does not answer', async () => {
  const { tagged, digests } = await pushIndex([GOOD, GOOD])
  failOn(digests[1])
  expect(await verify(tagged, perPlatform())).toEqual(saying(1, 'could not tell'))
})

testVariants<[string, Entry, string[]]>([
  ['signed', { signedBy: 'release' }, []],
  ['attested', GOOD, ['--type', SLSA]],
])(
  'for %s platforms, verify advises --print-policy, whose policy passes',
  async (_, entry, flags) => {
    const { tagged } = await pushIndex([entry, entry])
    const key = workspace.write('key.pub', world.keys.release)
    const config = await writeAuditProject(
      workspace.folder,
      world.registry.host,
      [defaultDeny()],
      [{ name: 'prod' }],
    )
    const line = ['verify', tagged, '--config', config, '--key', key, ...flags]
    expect(await run(...line)).toEqual(saying(1, 'add --print-policy'))
    const { code, out, err } = await countersign([...line, '--print-policy'], {
      env: { HOME: workspace.folder },
    })
    expect(code, err).toBe(0)
    const printed = workspace.write('printed.yaml', out)
    expect(await run('verify', tagged, '--plain-http', '--policies', printed)).toEqual(
      saying(0, 'linux/arm64'),
    )
  },
)
