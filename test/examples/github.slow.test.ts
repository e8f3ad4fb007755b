import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { witnessed } from '#cli/emulators/publish/evidence.ts'
import { type LocalRegistry, startRegistry } from '#cli/emulators/registry/server.ts'
import { LocalSigstore } from '#cli/emulators/sigstore/authority.ts'
import { utf8 } from '#shared/bytes.ts'
import { countersign } from '#test/cli/harness.ts'
import { blockUnder, commandsOf, ROOT, readPage } from '#test/docs/pages.ts'
import { attestationOf, type WorkflowRun, withoutLogs } from '#test/fakes/github.ts'
import { type PublishOptions, publish } from '#test/fakes/publish.ts'
import { createRegistries } from '#test/fakes/registries.ts'
import { startTufMirror, TufRepository } from '#test/fakes/tuf.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'

const now = Math.floor(Date.now() / 1000)
/** Every certificate has expired, so only a log entry or timestamp can date a signature. */
const newInstance = () => new LocalSigstore(now - 3600)
const INSTANCES = { public: newInstance(), private: newInstance() }
const REUSABLE = 'https://github.com/example/workflows/.github/workflows/build.yml@refs/tags/v1'
const RECIPE = commandsOf(blockUnder(readPage('examples/github/README.md'), 'Use it'))

const startFolder = process.cwd()
const folder = mkdtempSync(path.join(tmpdir(), 'countersign-github-'))
const registries = { api: await startRegistry(), tag: await startRegistry({ referrersApi: false }) }
const servers: { close(): Promise<void> }[] = Object.values(registries)
let count = 0

async function serveRoot(trustedRoot: object, file: string): Promise<string> {
  const repository = new TufRepository()
  repository.publish({ 'trusted_root.json': utf8(JSON.stringify(trustedRoot)) })
  writeFileSync(file, repository.root)
  const mirror = await startTufMirror(repository)
  servers.push(mirror)
  return mirror.url
}

// The recipe runs on a copy of the example, with local mirrors in place of the two real ones.
beforeAll(async () => {
  cpSync(path.join(ROOT, 'examples/github'), folder, { recursive: true })
  process.chdir(folder)
  const github = await serveRoot(withoutLogs(INSTANCES.private.trustedRoot()), 'github-root.json')
  const sigstore = await serveRoot(INSTANCES.public.trustedRoot(), 'sigstore-root.json')
  const toLocal = (text: string) =>
    text
      .replace('https://tuf-repo.github.com', github)
      .replace(
        '- trustedRoot:',
        `- mirror: ${sigstore}\n    root: sigstore-root.json\n    trustedRoot:`,
      )
      .replace('keyless: &build', `tuf: { mirror: "${sigstore}" }\n        $&`)
  for (const file of ['countersign.yaml', 'policies/policy.yaml']) {
    writeFileSync(file, toLocal(readFileSync(file, 'utf8')))
  }
  for (const command of RECIPE.slice(0, -1)) {
    const { code, out, err } = await countersign(toLocal(command).split(' ').slice(1))
    expect(code, out + err).toBe(0)
  }
})

afterAll(async () => {
  process.chdir(startFolder)
  rmSync(folder, { recursive: true })
  await Promise.all(servers.map((each) => each.close()))
})

/** Pushes a new image, and returns a function that runs the recipe's last command on it. */
async function push(
  attestations: Required<PublishOptions>['attestations'],
  registry: LocalRegistry,
) {
  const image = `${registry.host}/api:${++count}`
  await publish({ ...createRegistries(), at: async () => registry }, image, { attestations })
  const command = RECIPE.at(-1)!.replace('registry.example.com/api:1.0', image).split(' ').slice(1)
  return async () => {
    const ran = await countersign([...command, '--plain-http', registry.host, '-o', 'json'])
    expect(ran.code, ran.err).not.toBe(2)
    return { verdict: JSON.parse(ran.out).verdict, report: ran.out }
  }
}

const verdict = (name: string, reason = '') => ({
  verdict: name,
  report: expect.stringContaining(reason),
})

describe.each(['public', 'private'] as const)('a %s repository', (visibility) => {
  const attested = (run: Partial<WorkflowRun> = {}, instance = INSTANCES[visibility]) =>
    attestationOf(instance, { visibility, trigger: 'push', ...run })
  const sbom = { predicateType: 'https://spdx.dev/Document/v2.3' }

  test.each<[string, Partial<WorkflowRun>[], keyof typeof registries]>([
    ['its own workflow', [{}], 'api'],
    ['its own workflow, by the fallback tag', [{}], 'tag'],
    ['the reusable workflow', [{ reusable: REUSABLE }], 'api'],
    ['one attestation among others', [sbom, {}, { repository: 'stranger/shop' }], 'tag'],
  ])('is verified with %s', async (_, runs, registry) => {
    const verify = await push(
      runs.map((run) => attested(run)),
      registries[registry],
    )
    expect(await verify()).toEqual(verdict('verified'))
  })

  testVariants<[string, Partial<WorkflowRun>]>(
    [
      ['another owner', { repository: 'stranger/shop' }],
      ['another owner of the same name', { ownerId: '7654321' }],
      ['another repository', { repository: 'example/shop-fork' }],
      ['another workflow', { workflow: 'test.yml@refs/heads/main' }],
      ['another branch', { workflow: 'release.yml@refs/heads/main2' }],
      ["a stranger's pull request", { trigger: 'pull_request_target' }],
      ['a self-hosted runner', { runner: 'self-hosted' }],
      ['another reusable workflow', { reusable: REUSABLE.replace('example', 'stranger') }],
      [
        'a stranger who calls the reusable one',
        { reusable: REUSABLE, repository: 'stranger/shop' },
      ],
      [
        'another workflow that calls it',
        { reusable: REUSABLE, workflow: 'test.yml@refs/heads/main' },
      ],
    ],
    oneIn(3),
  )('is rejected with %s', async (_, run) => {
    const verify = await push([attested(run)], registries.api)
    expect(await verify()).toEqual(verdict('rejected', 'expected'))
  })

  const undated = { rekor: 'none', timestamp: null } as const
  const otherWitness = () => {
    const made = attested(undated)
    const [instance, rekor] =
      visibility === 'public'
        ? [INSTANCES.private, 'none' as const]
        : [INSTANCES.public, 'v1' as const]
    return { ...made, by: witnessed(made.by, instance, { rekor }) }
  }

  test.each([
    ['another predicate', () => attested(sbom), 'spdx.dev'],
    ['neither log entry nor timestamp', () => attested(undated), 'no timestamp'],
    ["the other instance's log or timestamp", otherWitness, 'no trusted authority issued it'],
  ])('is rejected with %s', async (_, make, reason) => {
    const verify = await push([make()], registries.api)
    expect(await verify()).toEqual(verdict('rejected', reason))
  })

  // Only a public repository's attestation has an entry in a log, which no root lists then.
  test('does not pass with a third instance', async () => {
    const verify = await push([attested({}, newInstance())], registries.api)
    const expected = visibility === 'public' ? 'inconclusive' : 'rejected'
    expect(await verify()).toEqual(verdict(expected, 'trusted'))
  })

  test('is inconclusive while the registry fails to serve the bundle', async () => {
    const verify = await push([attested()], registries.api)
    onTestFinished(
      registries.api.failures.add({ kind: 'status', status: 503 }, { on: /\/blobs\// }),
    )
    expect(await verify()).toEqual(verdict('inconclusive', registries.api.host))
  })
})
