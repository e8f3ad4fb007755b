import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { readDeployment } from '#cli/common/deployment.ts'
import { nodeHash } from '#functions/adapters/hash-node.ts'
import { getClusterPolicies } from '#shared/deployment/deployment.ts'
import {
  hashAccess,
  hashAdmissionSettings,
  hashSettings,
  hashVerdictSettings,
} from '#shared/deployment/settings-hash.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { forbids } from '#test/functions/policy-bundle/setup.ts'
import { countersign } from '../harness.ts'
import { writeProject } from './bundle-project.ts'

let folder: string
const at = (name: string) => path.join(folder, name)

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
})
afterEach(() => rm(folder, { recursive: true }))

const inDays = (days: number) => new Date(Date.now() + days * 86_400_000).toISOString()

/** Writes a project with one exception, and these settings for exceptions. */
function write(exceptions: object | undefined, expiresAt?: string) {
  const exception = {
    apiVersion: 'policies.kyverno.io/v1',
    kind: 'PolicyException',
    metadata: { name: 'legacy', namespace: 'shop' },
    spec: {
      policyRefs: [{ name: 'tags', kind: 'ImageValidatingPolicy' }],
      matchConditions: [{ name: 'shop', expression: "request.namespace == 'shop'" }],
      expiresAt,
    },
  }
  return writeProject(folder, { members: { exceptions }, policies: [forbids('latest'), exception] })
}

// No program can be found, so that a command which should stop cannot start a tool.
const run = async (...args: string[]) => {
  const { code, out, err } = await countersign([...args, '--config', at('countersign.yaml')], {
    env: { PATH: folder },
  })
  return { code, said: out + err }
}
const makeBundle = () => ['bundle', '--key', at('policies.key'), '--out', at('bundle.json')]

describe('under exceptions.maxDays, lint', () => {
  test.each([
    ['accepts an exception that ends within the limit', inDays(29.9), 0, /no errors/],
    ['accepts one that has expired', inDays(-400), 0, /no errors/],
    ['refuses one that ends later', inDays(30.1), 1, /expiresAt: is more than 30 days from now/],
    ['refuses one that never ends', undefined, 1, /expiresAt: is missing, .* within 30 days/],
    ['reports a date that it cannot read only as that', 'next year', 1, /: 1 error,/],
  ])('%s', async (_, expiresAt, code, text) => {
    await write({ maxDays: 30 }, expiresAt)
    expect(await run('lint')).toEqual({ code, said: expect.stringMatching(text) })
  })

  test('accepts the date that it advises', async () => {
    await write({ maxDays: 1 })
    const [, advised] = /set it to "(.+?)"/.exec((await run('lint')).said) ?? []
    await write({ maxDays: 1 }, advised)
    const { code, said } = await run('lint')
    expect([code, said]).toEqual([0, expect.not.stringContaining('has expired')])
  })

  test('does not mind an exception that exceptions.namespaces leaves out', async () => {
    await write({ maxDays: 30, namespaces: ['platform'] })
    expect((await run('lint')).code).toBe(0)
  })

  test.each([0, 1.5, '30d'])('refuses the limit %j', async (maxDays) => {
    await write({ maxDays }, inDays(-1))
    const said = expect.stringMatching(/exceptions.maxDays: expected a whole number/)
    expect(await run('lint')).toEqual({ code: 1, said })
  })
})

describe('an exception that never ends', () => {
  test.each<[string, () => string[]]>([
    ['build', () => ['build', '--out', at('dist')]],
    ['bundle', makeBundle],
    ['deploy of the server, which has no build', () => ['deploy', '--target', 'server']],
    ['deploy with Terraform and --force', () => ['deploy', '--target', 'terraform', '--force']],
  ])('stops %s, which names the file and writes nothing', async (_, getArgs) => {
    await write({ maxDays: 30 })
    const before = await readdir(folder)
    const said = expect.stringMatching(/policies\.json:1:\d+.*expiresAt.*is missing.*set it to/s)
    expect(await run(...getArgs())).toEqual({ code: 2, said })
    expect(await readdir(folder)).toEqual(before)
  })

  test.each<[string, () => string[]]>([
    ['audit', () => ['audit', '-f', at('dump.json')]],
    ['a what-if', () => ['audit', '-f', at('dump.json'), '--policies', at('policies.json')]],
    ['scan', () => ['scan', at('dump.json')]],
    ['bundle --inspect', () => ['bundle', '--inspect', at('bundle.json')]],
  ])('does not stop %s', async (_, getArgs) => {
    await write(undefined)
    expect((await run(...makeBundle())).code).toBe(0)
    await write({ maxDays: 30 })
    const items = [storedNamespace('shop'), runningPod('web', [['a.example/web:latest', '']])]
    await writeFile(at('dump.json'), JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
    expect(await run(...getArgs())).toEqual({ code: 0, said: expect.not.stringMatching(/maxDays/) })
  })
})

// `serve`, the controller, `sync` and `status` read a project in the same way.
test.each([
  ['alone', undefined],
  ['beside other settings', { namespaces: ['shop'] }],
])('exceptions.maxDays %s changes neither the deployment nor any hash', async (_, others) => {
  const read = async (exceptions: object | undefined) => {
    await write(exceptions)
    const { deployment } = await readDeployment(at('countersign.yaml'))
    const { config } = deployment
    const hashes = config.clusters.flatMap((cluster) => [
      getClusterPolicies(deployment, cluster, nodeHash).policySet,
      ...[hashSettings, hashAdmissionSettings, hashVerdictSettings, hashAccess].map((hash) =>
        hash(config, cluster, nodeHash),
      ),
    ])
    return { config, hashes: [deployment.hash, ...hashes] }
  }
  expect(await read({ ...others, maxDays: 30 })).toEqual(await read(others))
})
