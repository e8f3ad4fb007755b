import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createDevCertificates } from '#cli/emulators/tls.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { ROOT } from '#test/docs/pages.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { commitSources, INSTALL_MS, installsIn } from './installs.ts'
import { copyPackedFile, type Scratch, scratch } from './scratch.ts'
import { expectEveryTargetBuilds, initProject, readPin } from './targets.ts'

const home = scratch()
const { folder, globally, expectWorking } = installsIn(home)
const { version, devDependencies } = JSON.parse(readFileSync(`${ROOT}/package.json`, 'utf8'))

let tarball: string
let prefix: Scratch
/** A project for Cloudflare from the packed file. */
let deployment: Scratch

/** Installs the project's dependencies, unless a test before has. Its build needs wrangler. */
function installDependencies(): void {
  if (!existsSync(deployment.path('node_modules'))) deployment.output('npm', 'install')
}

function dependency(name: string): string {
  installDependencies()
  return deployment.path(`node_modules/${name}`)
}

beforeAll(() => {
  tarball = home.path(copyPackedFile(home))
  prefix = globally(home, 'install', '--global', tarball)
  deployment = initProject(home, prefix.path('bin/countersign'), 'cloudflare')
})

describe('the packed file', () => {
  const installed = (name: string) => prefix.path(`lib/node_modules/countersign/${name}`)
  const kept = `countersign-${version}.tgz`

  test('installs a command that builds a project', () => {
    expectWorking(prefix.path('bin/countersign'))
  })

  test('makes a project for every target that builds with its own copy', {
    ...FULL_ONLY,
    timeout: INSTALL_MS,
  }, () => {
    expectEveryTargetBuilds(home, prefix.path('bin/countersign'), `file:${kept}`, {
      countersign: dependency('countersign'),
      wrangler: dependency('wrangler'),
    })
  })

  test('has the same files as the copy that init packs, from an install or from a clone', () => {
    const list = (file: string) => home.output('tar', '-tzf', file).split('\n').sort()
    const fromClone = initProject(home, `${ROOT}/dist/cli/countersign.mjs`, 'server')
    expect(list(deployment.path(kept))).toEqual(list(tarball))
    expect(list(fromClone.path(kept))).toEqual(list(tarball))
  })

  test('is upgraded in a project by one command, even to a build of the same version', {
    ...FULL_ONLY,
    timeout: INSTALL_MS,
  }, () => {
    installDependencies()
    const next = folder('next')
    next.output('tar', '-xzf', tarball)
    next.write({ 'package/docs/new.md': 'new' })
    next.output('tar', '-czf', deployment.path(kept), 'package')
    const steps = readFileSync(deployment.path('COUNTERSIGN.md'), 'utf8')
    const [upgrade = ''] = /^npm install --save-dev .*/m.exec(steps) ?? []
    deployment.output('sh', '-c', upgrade.replace('VERSION', version))
    expect(readPin(deployment)).toBe(`file:${kept}`)
    expect(existsSync(dependency('countersign/docs/new.md'))).toBe(true)
  })

  test('has what the demo and the playground need', FULL_ONLY, () => {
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

  test('brings no test, emulator or deploy tool', () => {
    const tools = [...Object.keys(devDependencies), 'workerd', 'wrangler', 'aws-cdk-lib']
    const needless = ['test', 'infra/node_modules', ...tools.map((name) => `node_modules/${name}`)]
    expect(needless.filter((name) => existsSync(installed(name)))).toEqual([])
  })

  test('takes under 80 MB with its dependencies', () => {
    // By inode, since esbuild's program has two names.
    const files = readdirSync(installed(''), { recursive: true, encoding: 'utf8' })
      // The builds of earlier tests left this, not the install.
      .filter((name) => !name.startsWith('node_modules/.cache/'))
      .map((name) => statSync(installed(name)))
      .filter((each) => each.isFile())
    const sizes = new Map(files.map(({ ino, size }) => [ino, size]))
    expect([...sizes.values()].reduce((sum, size) => sum + size)).toBeLessThan(80e6)
  })
})

// Here and not in install-from-git.test.ts, because it needs the wrangler that this file installs.
test('installs a commit over HTTPS, whose projects pin that commit and build', {
  ...FULL_ONLY,
  timeout: INSTALL_MS,
}, async () => {
  const clone = commitSources(home)
  const { key, cert, ca } = await createDevCertificates({ hosts: ['127.0.0.1'] })
  const host = folder('host').write({ key, cert, ca })
  host.output('git', 'clone', '--bare', clone.folder, 'team/countersign.git')
  const args = [`${ROOT}/test/package/git-server.mjs`, host.folder, 'key', 'cert']
  const server = spawn(process.execPath, args, { cwd: host.folder })
  onTestFinished(() => void server.kill())
  const [port] = await once(createInterface(server.stdout), 'line')
  const commit = clone.output('git', 'rev-parse', 'HEAD')
  const remote = `git+https://127.0.0.1:${port}/team/countersign.git#${commit}`

  const project = folder('user').write({ 'package.json': '{}' })
  const env = { GIT_SSL_CAINFO: host.path('ca') }
  succeeded(project.run('npm', ['install', remote], env))
  expect(readFileSync(project.path('package-lock.json'), 'utf8')).toContain(remote)
  expectWorking(project.path('node_modules/.bin/countersign'))
  expectEveryTargetBuilds(home, project.path('node_modules/.bin/countersign'), remote, {
    countersign: project.path('node_modules/countersign'),
    wrangler: dependency('wrangler'),
  })
})
