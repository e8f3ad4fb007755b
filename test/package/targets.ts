import { existsSync, readFileSync, symlinkSync } from 'node:fs'
import { expect } from 'vitest'
import { TARGET_NAMES } from '#cli/commands/init/options.ts'
import { succeeded } from '#test/cluster/parts/workspace.ts'
import { linkDependencies } from '#test/fakes/install.ts'
import type { Install } from './projects.ts'
import { Scratch } from './scratch.ts'

/** Runs `init --target` of an installed command in a new folder. */
export function initProject(home: Scratch, program: string, target: string): Scratch {
  const project = new Scratch(home.folder, `${target} `)
  const endpoint = target === 'server' ? ['--endpoint=https://localhost:8443'] : []
  project.output(program, 'init', `--target=${target}`, ...endpoint)
  return project
}

export function readPin(project: Scratch): string {
  return JSON.parse(readFileSync(project.path('package.json'), 'utf8')).devDependencies.countersign
}

/** Checks that the project which this install writes for each target pins `spec`, and builds with that install. */
export async function expectEveryTargetBuilds(
  home: Scratch,
  install: Install,
  spec: string,
): Promise<void> {
  // A command on the PATH must not stand in for the project's own.
  const decoy = new Scratch(home.folder, 'decoy-')
  symlinkSync('/bin/false', decoy.path('countersign'))
  const env = { PATH: `${decoy.folder}:${process.env.PATH}` }
  for (const target of TARGET_NAMES) {
    const project = initProject(home, install.program, target)
    expect(readPin(project), target).toEqual(spec)
    await linkDependencies(project.folder, install.root)
    succeeded(project.run('npm', ['run', 'build'], env))
    expect(existsSync(project.path('dist/requirements.json')), target).toBe(true)

    const texts = project.output('grep', '-rhI', '', '--exclude-dir=dist', '.')
    const referred = texts.match(/node_modules\/countersign\/[\w./-]*\w/g) ?? []
    expect(referred.filter((name) => !existsSync(project.path(name)))).toEqual([])
    expect(texts, target).not.toContain('npx countersign')
  }
}
