import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect } from 'vitest'
import { packageBuild, packageVersion } from '#cli/common/package.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { blocksOf, readPage } from '#test/docs/pages.ts'
import { copySources, Scratch } from './scratch.ts'

export const INSTALL_MS = 600_000

/** Ways to install and to try an install, each in a new folder below `home`. */
export function installsIn(home: Scratch) {
  const folder = (name: string) => new Scratch(home.folder, `${name} `)

  /** Runs npm with a global folder of its own, and returns that. */
  function globally(from: Scratch, ...args: string[]): Scratch {
    const prefix = folder('prefix')
    succeeded(from.run('npm', args, { npm_config_prefix: prefix.folder }))
    return prefix
  }

  /** `build` needs the package's compiled functions, which `--version` does not. */
  function expectWorking(program: string): void {
    const project = folder('project')
    expect(project.output(program, '--version')).toBe(packageVersion())
    project.output(program, 'init', '--local-key', '--endpoint', 'https://localhost:8443')
    project.output(program, 'build')
    // However the package was installed, its functions are the build that this checkout makes.
    const built = project.path('dist/lambda/validate')
    const holding = readdirSync(built).filter((name) =>
      readFileSync(path.join(built, name), 'utf8').includes(`"${packageBuild()}"`),
    )
    expect(readdirSync(built)).toContain('index.mjs')
    expect(holding).toHaveLength(1)
    expectQuickStart(program)
  }

  /** Pastes the README's blocks into one shell, in an empty folder. */
  function expectQuickStart(program: string): void {
    const blocks = blocksOf(readPage('README.md')).filter(
      ({ heading }) => heading === 'Quick start',
    )
    const script = blocks.map(({ text }) => text).join("printf '\\0'\n")
    const PATH = `${path.dirname(program)}${path.delimiter}${process.env.PATH}`
    // The last command is a scan that finds a failure.
    const checked = `${script}test $? = 1`
    const { stdout } = succeeded(folder('reader').run('bash', ['-c', checked], { PATH }))
    expect(stdout.split('\0')).toEqual(blocks.map(({ output }) => expect.stringMatching(output!)))
  }

  return { folder, globally, expectWorking }
}

/** A repository below `home` whose one commit holds the working tree. */
export function commitSources(home: Scratch): Scratch {
  const clone = new Scratch(home.folder, 'clone-')
  copySources(clone)
  clone.output('git', 'init')
  clone.output('git', 'add', '--all')
  clone.output('git', 'commit', '--message=all')
  return clone
}
