import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { bundleFunctions } from '#cli/common/build/functions.ts'
import { parseConfig } from '#cli/config/parse.ts'
import { having } from '#test/cli/config/parse-setup.ts'
import { COMPATIBILITY } from '#test/contract/runtimes/workerd.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { ROOT, run, suite, tool, withoutTools } from './tools.ts'

const CONFIG = 'infra/cloudflare'
const CONTROLLER = { server: 'https://api.example.com', tokenEnv: 'TOKEN', audit: true }

test.each([
  ['wrangler.jsonc', { observability: { logs: { invocation_logs: false } } }],
  ['wrangler.controller.jsonc', {}],
])('%s runs as in the tests, and neither opens nor logs another address', async (name, own) => {
  const config = await readFile(`${ROOT}${CONFIG}/${name}`, 'utf8')
  // Comments are whole lines.
  const settings = JSON.parse(config.replace(/^\s*\/\/.*$/gm, ''))
  expect(settings).toMatchObject({
    compatibility_date: COMPATIBILITY.compatibilityDate,
    compatibility_flags: COMPATIBILITY.compatibilityFlags,
    no_bundle: true,
    workers_dev: false,
    preview_urls: false,
    ...own,
  })
})

describe.skipIf(withoutTools)(suite('wrangler.jsonc'), () => {
  let folder: string
  beforeAll(async () => {
    folder = await mkdtemp(path.join(tmpdir(), 'countersign-worker-'))
  })
  afterAll(() => rm(folder, { recursive: true, force: true }))

  test('deploys the bundle as it is', async () => {
    const out = path.join(folder, 'out')
    const args = ['deploy', '--dry-run', '--outdir', out]
    const ended = await run(tool('wrangler'), args, { cwd: CONFIG })
    expect(ended, ended.text).toMatchObject({ code: 0 })
    expect(ended.text).not.toContain('Unexpected fields')
    const [built, uploaded] = await Promise.all(
      [`${ROOT}dist/worker`, out].map((each) => readFile(path.join(each, 'index.mjs'), 'utf8')),
    )
    expect(uploaded).toBe(built)
  }, 120_000)

  test('binds a bucket of policies where that line counts', FULL_ONLY, async () => {
    const text = await readFile(`${ROOT}${CONFIG}/wrangler.jsonc`, 'utf8')
    const variant = text
      .replace('// "r2_buckets"', '"r2_buckets"')
      .replaceAll('../../dist/worker', `${ROOT}dist/worker`)
    const file = path.join(folder, 'wrangler.jsonc')
    await writeFile(file, variant)
    const args = ['deploy', '--dry-run', '--config', file, '--outdir', path.join(folder, 'r2')]
    const ended = await run(tool('wrangler'), args, { cwd: CONFIG })
    expect(ended, ended.text).toMatchObject({ code: 0 })
    expect(ended.text).toMatch(/env\.POLICIES \(countersign-policies\)\s+R2 Bucket/)
    expect(ended.text).not.toContain('Unexpected fields')
  })

  test('deploys the controller as a Worker of its own', {
    ...FULL_ONLY,
    timeout: 120_000,
  }, async () => {
    const config = parseConfig(having('clusters.0.controller', CONTROLLER))
    const deployment = { config, policies: [], hash: 'a' }
    await bundleFunctions({ deployment, outDir: folder, names: ['controller-worker'] })
    const text = await readFile(`${ROOT}${CONFIG}/wrangler.controller.jsonc`, 'utf8')
    const file = path.join(folder, 'wrangler.controller.jsonc')
    await writeFile(file, text.replaceAll('../../dist', folder))
    const args = ['deploy', '--dry-run', '--config', file, '--outdir', path.join(folder, 'cron')]
    const ended = await run(tool('wrangler'), args, { cwd: CONFIG })
    expect(ended, ended.text).toMatchObject({ code: 0 })
    expect(ended.text).not.toContain('Unexpected fields')
  })

  test('is a Worker that starts', { ...FULL_ONLY, timeout: 120_000 }, async () => {
    const profile = path.join(folder, 'startup.cpuprofile')
    const args = ['check', 'startup', '--outfile', profile]
    const ended = await run(tool('wrangler'), args, { cwd: CONFIG })
    expect(ended, ended.text).toMatchObject({ code: 0 })
    expect((await stat(profile)).size).toBeGreaterThan(0)
  })
})
