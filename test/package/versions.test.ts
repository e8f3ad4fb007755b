import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import semver from 'semver'
import { afterAll, beforeAll, expect } from 'vitest'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { testVariants } from '#test/runner/variants.ts'
import { commitSources, INSTALL_MS } from './installs.ts'
import { isUnpinned, listPinnable, readLock, TESTED } from './locked.ts'
import { copyPackedFile, Scratch, scratch } from './scratch.ts'

const home = scratch()

/** An npm registry on the day after every dependency has had a new release. It holds no files. */
const registry = createServer((request, response) => {
  const name = decodeURIComponent(request.url!.slice(1))
  const releases = TESTED.filter((each) => each.name === name).flatMap(({ at: _, ...tested }) =>
    [tested.version, semver.inc(tested.version, 'patch')!].map((version) => ({
      ...tested,
      version,
      dist: { tarball: `http://${request.headers.host}/${name}/-/${version}.tgz` },
    })),
  )
  const versions = Object.fromEntries(releases.map((each) => [each.version, each]))
  response.writeHead(releases.length > 0 ? 200 : 404).end(JSON.stringify({ name, versions }))
})

beforeAll(() => once(registry.listen(0, '127.0.0.1'), 'listening'))
afterAll(() => void registry.close())

testVariants<[string, () => string]>([
  ['the packed file', () => home.path(copyPackedFile(home))],
  ['a git URL', () => `git+file://${commitSources(home).folder}`],
])(
  'a project that installs %s locks the tested versions, although newer ones exist',
  async (_, makeSpec) => {
    const project = new Scratch(home.folder, 'project-').write({ 'package.json': '{}' })
    const args = ['install', '--package-lock-only', '--no-update-notifier', makeSpec()]
    const ended = await project.start('npm', args, {
      npm_config_registry: `http://127.0.0.1:${(registry.address() as AddressInfo).port}`,
      npm_config_noproxy: '127.0.0.1',
      npm_config_cache: project.path('cache'),
    })
    succeeded(ended)
    const locked = readLock(project.path('package-lock.json'))
    expect(listPinnable(locked)).toEqual(listPinnable(TESTED))
    // Where no pin holds it back, npm does take the new release.
    const getUnpinned = (from: typeof locked) => from.find(isUnpinned)?.version
    expect(getUnpinned(locked)).toBe(semver.inc(getUnpinned(TESTED)!, 'patch'))
  },
  INSTALL_MS,
)
