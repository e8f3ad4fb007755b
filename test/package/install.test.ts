import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { INSTALL_MS, installsIn } from './installs.ts'
import { copyPackedFile, type Scratch, scratch } from './scratch.ts'
import { initProject, readPin } from './targets.ts'

const home = scratch()
const { folder, globally, expectWorking } = installsIn(home)
const { version } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'))

let tarball: string
let prefix: Scratch
/** A project for a server from the packed file. */
let deployment: Scratch

beforeAll(() => {
  tarball = home.path(copyPackedFile(home))
  prefix = globally(home, 'install', '--global', tarball)
  deployment = initProject(home, prefix.path('bin/countersign'), 'server')
})

describe('the packed file', () => {
  const installed = (name: string) => prefix.path(`lib/node_modules/countersign/${name}`)
  const kept = `countersign-${version}.tgz`

  test('installs a command that builds a project', () => {
    expectWorking(prefix.path('bin/countersign'))
  })

  test('has the same files as the copy that init packs, from an install or from a clone', () => {
    const list = (file: string) => home.output('tar', '-tzf', file).split('\n').sort()
    const fromClone = initProject(home, `${ROOT}/dist/cli/countersign.mjs`, 'server')
    expect(list(deployment.path(kept))).toEqual(list(tarball))
    expect(list(fromClone.path(kept))).toEqual(list(tarball))
  })

  test('is upgraded in a project by one command, even to a build of the same version', () => {
    deployment.output('npm', 'install')
    const next = folder('next')
    next.output('tar', '-xzf', tarball)
    next.write({ 'package/docs/new.md': 'new' })
    next.output('tar', '-czf', deployment.path(kept), 'package')
    const steps = readFileSync(deployment.path('COUNTERSIGN.md'), 'utf8')
    const [upgrade = ''] = /^npm install --save-dev .*/m.exec(steps) ?? []
    deployment.output('sh', '-c', upgrade.replace('VERSION', version))
    expect(readPin(deployment)).toBe(`file:${kept}`)
    expect(existsSync(deployment.path('node_modules/countersign/docs/new.md'))).toBe(true)
  })

  test('has what the demo and the playground need', () => {
    const project = folder('project')
    project.output(prefix.path('bin/countersign'), 'demo')
    project.output(prefix.path('bin/countersign'), 'playground')
    expect(existsSync(project.path('countersign-playground.html'))).toBe(true)
  })

  test('runs through npx', { ...FULL_ONLY, timeout: INSTALL_MS }, () => {
    const args = ['--yes', `--package=${tarball}`, 'countersign', '--version']
    const ran = folder('empty').run('npx', args, { npm_config_cache: folder('cache').folder })
    expect(succeeded(ran).stdout.trim()).toBe(version)
  })

  test('has every template for deploying', () => {
    const tracked = home.output('git', '-C', ROOT, 'ls-files', 'infra').split('\n')
    const templates = tracked.filter((file) =>
      /^infra\/(?!scripts|github-action)[^/]+\//.test(file),
    )
    expect(templates).not.toEqual([])
    expect(templates.filter((file) => !existsSync(installed(file)))).toEqual([])
  })

  test('brings no other package, no test and no source of the engine', () => {
    const needless = ['node_modules', 'infra/node_modules', 'test', 'shared', 'functions']
    expect(needless.filter((name) => existsSync(installed(name)))).toEqual([])
  })

  test('is at most 9 MB, and 40 MB on disk', () => {
    expect(statSync(tarball).size).toBeLessThan(9e6)
    const blocks = readdirSync(installed(''), { recursive: true, encoding: 'utf8' }).map(
      (name) => statSync(installed(name)).blocks,
    )
    expect(blocks.reduce((sum, each) => sum + each) * 512).toBeLessThan(40e6)
  })

  describe('names the libraries in it', () => {
    const read = (name: string) => readFileSync(installed(name), 'utf8')
    const listComponents = (): Record<string, string>[] =>
      JSON.parse(read('dist/sbom.cdx.json')).components
    const listNames = () => listComponents().map(({ name }) => name)

    test('in its SBOM, with the locked versions', () => {
      const { packages } = JSON.parse(readFileSync(`${ROOT}/package-lock.json`, 'utf8'))
      const locked = Object.entries<{ version: string }>(packages).map(
        ([at, each]) => `${at.replace(/.*node_modules\//, '')}@${each.version}`,
      )
      const listed = listComponents().map((each) => `${each.name}@${each.version}`)
      expect(listed.filter((each) => !locked.includes(each))).toEqual([])
      // These are of the functions, the command, a library's library and the playground.
      const some = ['hono', '@aws-sdk/client-lambda', '@smithy/core', '@codemirror/view']
      expect(listNames()).toEqual(expect.arrayContaining(some))
      expect(listNames().filter((name) => /^(vitest|esbuild|re2js)$/.test(name!))).toEqual([])
    })

    // esbuild leaves the path of each module that it has to wrap in the code.
    test('also those that its code shows, and those of the module', () => {
      const code = readdirSync(installed('dist/cli')).filter((name) => /\.[cm]js$/.test(name))
      const shown = code
        .map((name) => read(`dist/cli/${name}`).replaceAll('\\\n', ''))
        .flatMap(
          (text) => text.match(/(?<="node_modules\/)(@[^/"]+\/)?[^/"]+(?=\/[^"]*"\()/g) ?? [],
        )
      const ofModule = read('dist/module/LICENSES.txt').match(/^\S+(?= \d+\.\d+\.\d+$)/gm) ?? []
      expect([shown, ofModule]).toEqual([
        expect.arrayContaining(['tuf-js']),
        expect.arrayContaining(['yaml']),
      ])
      const names = listNames()
      expect([...shown, ...ofModule].filter((name) => !names.includes(name))).toEqual([])
    })

    test('in a package.json for each, which scanners of images read', () => {
      const listed = listComponents().map(({ name, version }) => ({ name, version }))
      const found = listed.map((each) =>
        JSON.parse(read(`dist/libraries/${each.name}-${each.version}/package.json`)),
      )
      expect(found).toMatchObject(listed)
    })

    test('with the address of the source of each', () => {
      const entries = read('dist/LICENSES.txt').split(/\n-{80}\n\n(?=\S+ \d\S+\n)/)
      expect(entries.length).toBeGreaterThanOrEqual(listComponents().length)
      expect(entries.filter((each) => !/^Source: https:\/\/\S+$/m.test(each))).toEqual([])
    })

    test('with a licence for each', () => {
      const licences = read('dist/LICENSES.txt')
      const hasLicence = (each: Record<string, string>) =>
        /licen[cs]e|copyright/i.test(
          licences.split(`${each.name} ${each.version}\n\n`)[1]?.split('-'.repeat(80))[0] ?? '',
        )
      expect(listComponents().filter((each) => !hasLicence(each))).toEqual([])
    })
  })
})
