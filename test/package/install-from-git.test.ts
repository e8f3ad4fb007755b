// @module-tag full
import { beforeAll, describe, expect, test } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { commitSources, INSTALL_MS, installsIn } from './installs.ts'
import { type Scratch, scratch } from './scratch.ts'

const home = scratch()
const { folder, globally, expectWorking } = installsIn(home)

// projects.test.ts installs from git into a project, and pre-commit.test.ts globally.
describe('a repository with nothing built', { timeout: INSTALL_MS }, () => {
  let clone: Scratch
  let url: string

  beforeAll(() => {
    clone = commitSources(home)
    url = `git+file://${clone.folder}`
  })

  test('names the flag without which npm would leave a dead link', () => {
    const env = { npm_config_prefix: folder('prefix').folder }
    const { code, stderr } = home.run('npm', ['install', '--global', url], env)
    expect(code).not.toBe(0)
    expect(stderr).toContain('unless you add --install-links')
  })

  test('can be linked, and the link outlives a build', () => {
    const program = globally(clone, 'link').path('bin/countersign')
    expect(home.output(program, '--version')).toBe(packageVersion())
    clone.output('npm', 'run', 'build')
    expectWorking(program)
  })
})
