import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { loadPublicGoodSeed } from '#cli/config/trust/seed.ts'
import { keylessSigner } from '#cli/emulators/publish/evidence.ts'
import { signImage } from '#cli/emulators/publish/sign.ts'
import { ISSUER, LocalSigstore, SUBJECT } from '#cli/emulators/sigstore/authority.ts'
import { PUBLIC_GOOD } from '#shared/signature/sigstore/mirror.ts'
import { blocksOf, patternOf, readPage } from '#test/docs/pages.ts'
import { setDateAroundPackagedRoot } from '#test/fakes/packaged-root.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld } from '#test/fakes/world.ts'
import { policyDocument } from '#test/shared/policy/documents.ts'
import { countersign } from '../harness.ts'
import {
  at,
  contents,
  mirror,
  OTHER,
  ROOT,
  repository,
  rootOf,
  TARGET,
  useMirror,
} from './trust-mirror.ts'

useMirror()
useHeldTimers()

// The local mirror stands in for that of the public-good instance.
beforeEach(() => {
  const real = fetch
  vi.stubGlobal('fetch', (url: string | URL, init: RequestInit) =>
    real(`${url}`.replace(PUBLIC_GOOD, mirror.url), init),
  )
})
afterEach(() => vi.unstubAllGlobals())

const CONFIG = `# Our project
policies: policies
endpoint: https://admission.example.com
outcomes: { key: { secrets: [{ id: a, env: SEAL }] } }
clusters: [{ name: prod, tokens: [${'a'.repeat(64)}] }]
`

/** Writes a project with one keyless policy. */
async function writeProject(more = '', cosign: object = {}): Promise<void> {
  const keyless = { identities: [{ issuer: ISSUER, subject: SUBJECT }] }
  const expression = 'images.containers.all(i, verifyImageSignatures(i, [attestors.a]) > 0)'
  const policy = policyDocument({
    attestors: [{ name: 'a', cosign: { keyless, ...cosign } }],
    validations: [{ expression }],
  })
  await mkdir(at('policies'))
  await writeFile(at('policies/a.json'), JSON.stringify(policy))
  await writeFile(at('countersign.yaml'), CONFIG + more)
}

const run = (...args: string[]) => countersign([...args, '--config', at('countersign.yaml')])
const withRoot = () => ['--root', at('root.json')]
const readList = async () => parse(await readFile(at('countersign.yaml'), 'utf8')).trust

async function report(...args: string[]) {
  const { code, out, err } = await run('trust', '-o', 'json', ...args)
  expect(out, err).not.toBe('')
  return { code, reports: JSON.parse(out).trust }
}

describe('in a project without a trust list', () => {
  test('a refresh makes an image from a new log verify', async () => {
    const world = await createWorld()
    try {
      const sigstore = new LocalSigstore(Math.floor(Date.now() / 1000) - 60)
      const image = await world.push('app', [])
      await signImage(image.target, image, [keylessSigner(sigstore)], 'dsse')
      await writeProject(`registries: { plainHttp: ["${world.registry.host}"] }\n`)
      repository.publish({ [TARGET]: rootOf(sigstore) })
      expect((await run('verify', image.tagged)).out).toMatch(/unknown transparency log/)
      expect(await run('trust', ...withRoot())).toMatchObject({
        code: 0,
        out: expect.stringContaining(`added to the trust list of ${at('countersign.yaml')}`),
      })
      expect(await run('verify', image.tagged)).toMatchObject({ code: 0 })
    } finally {
      await world.close()
    }
  })

  test('the entry is added once, and the rest of the config stays as written', async () => {
    await writeProject()
    expect((await report('--offline')).reports).toMatchObject([{ use: 'added' }])
    const written = await readFile(at('countersign.yaml'), 'utf8')
    expect(written).toBe(`${CONFIG}trust:\n  - trustedRoot: trusted_root.json\n`)
    expect((await report('--offline')).reports).toMatchObject([{ use: 'listed' }])
    expect(await readFile(at('countersign.yaml'), 'utf8')).toBe(written)
  })

  test.each([
    { name: 'fails if the packaged root is outdated', published: () => ROOT, code: 1 },
    {
      name: 'passes if that is current',
      published: () => loadPublicGoodSeed().trustedRoot,
      code: 0,
    },
  ])('--check $name, whatever an unlisted file holds', async ({ published, code }) => {
    await writeProject()
    await writeFile(at(TARGET), ROOT)
    repository.publish({ [TARGET]: published() })
    const before = await contents()
    expect(await report('--check', ...withRoot())).toMatchObject({
      code,
      reports: [{ status: code === 0 ? 'unchanged' : 'outdated', use: 'packaged' }],
    })
    expect(await contents()).toEqual(before)
  })

  test('--check --offline tells the age of the packaged root', async () => {
    setDateAroundPackagedRoot('expired')
    await writeProject()
    const { code, out } = await run('trust', '--check', '--offline')
    expect(code).toBe(1)
    expect(out).toMatch(
      /^the trusted root in this package: .*metadata expired.*run countersign trust/s,
    )
  })

  test('a current file from an earlier refresh is added too, but not unseen', async () => {
    await writeProject()
    await writeFile(at(TARGET), ROOT)
    expect((await report('--offline')).reports).toMatchObject([{ use: 'unlisted' }])
    const { reports } = await report(...withRoot())
    expect(reports).toMatchObject([{ status: 'unchanged', use: 'added' }])
  })

  test.each<[string, () => Promise<string[]>]>([
    ['does not verify', async () => []],
    [
      'does not answer',
      async () => {
        mirror.errors.set('timestamp.json', 503)
        return withRoot()
      },
    ],
  ])('nothing is added if the repository %s', async (_, prepare) => {
    await writeProject()
    expect((await report(...(await prepare()))).code).toBe(1)
    expect(await readList()).toBeUndefined()
  })

  test('another mirror is added with its root, unless its file is outside the project', async () => {
    await writeProject()
    const named = ['--mirror', mirror.url, ...withRoot(), '--out']
    await mkdir(at('inner'))
    await writeFile(at('inner/countersign.yaml'), CONFIG)
    const inner = ['trust', '--config', at('inner/countersign.yaml'), ...named, at('a.json')]
    expect((await countersign(inner)).out).toContain('no policy uses this file')
    expect(await readFile(at('inner/countersign.yaml'), 'utf8')).toBe(CONFIG)
    await report(...named, at('trust/a.json'))
    const entry = { mirror: mirror.url, trustedRoot: 'trust/a.json', root: 'root.json' }
    expect(await readList()).toEqual([entry])
  })
})

describe('in a project that lists only another mirror', () => {
  const list = () => `trust: [{ mirror: "${mirror.url}", trustedRoot: ${TARGET}, root: root.json }]`

  test.each([
    { name: 'is checked if a policy needs it', isOwn: false, uses: ['listed', 'packaged'] },
    { name: 'is left alone if none does', isOwn: true, uses: ['listed'] },
  ])('the public-good root $name', async ({ isOwn, uses }) => {
    await writeProject(list(), isOwn ? { tuf: { mirror: mirror.url } } : {})
    const { reports } = await report('--check', '--offline')
    expect(reports).toMatchObject(uses.map((use) => ({ use })))
  })

  test("no refresh writes over the other mirror's file", async () => {
    await writeProject(list())
    await writeFile(at(TARGET), OTHER)
    await report('--offline')
    expect((await readList())[1]).toEqual({ trustedRoot: 'public_good_root.json' })
    expect(await run('trust', '--mirror', 'http://127.0.0.1:1', ...withRoot())).toMatchObject({
      code: 2,
      err: expect.stringContaining('name another file'),
    })
    expect(new Uint8Array(await readFile(at(TARGET)))).toEqual(new Uint8Array(OTHER))
  })

  test('a file beside the listed one is written, and named as unused', async () => {
    await writeProject(list())
    const { reports } = await report('--mirror', mirror.url, '--out', at('copy.json'))
    expect([reports[0].use, existsSync(at('copy.json'))]).toEqual(['unlisted', true])
    expect(await readList()).toHaveLength(1)
  })
})

test("the pipeline's daily check fails with the guide's output, until its advice is followed", async () => {
  const [workflow, shown] = blocksOf(readPage('docs/guides/pipeline.md')).filter(
    ({ heading }) => heading === 'Check the trusted roots every day',
  )
  const { on, jobs } = parse(workflow!.text)
  expect(on.schedule).toEqual([{ cron: expect.stringMatching(/^\d+ \d+ \* \* \*$/) }])
  const check = () => run(...jobs.trust.steps.at(-1).run.split(' ').slice(1))
  await writeProject()
  await run('trust', ...withRoot())
  expect((await check()).code).toBe(0)
  repository.publish({ [TARGET]: OTHER })
  const out = expect.stringMatching(patternOf(`…${shown!.text.trim()}…`))
  expect(await check()).toMatchObject({ code: 1, out })
  await run('trust')
  expect((await check()).code).toBe(0)
})
