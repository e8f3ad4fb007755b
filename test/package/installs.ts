import { existsSync } from 'node:fs'
import { expect } from 'vitest'
import { packageVersion } from '#cli/common/package.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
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

  /** `build` needs the package's sources and dependencies, which `--version` does not. */
  function expectWorking(program: string): void {
    const project = folder('project')
    expect(project.output(program, '--version')).toBe(packageVersion())
    project.output(program, 'init', '--key', '--endpoint', 'https://localhost:8443')
    project.output(program, 'build')
    expect(existsSync(project.path('dist/lambda/validate/index.mjs'))).toBe(true)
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
