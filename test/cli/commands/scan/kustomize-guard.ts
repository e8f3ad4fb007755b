import { chmodSync, existsSync, readdirSync, symlinkSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ToolRunner } from '#cli/render/tools.ts'
import { type Files, scratch } from '../simulate/scratch.ts'
import { listLoaders, repositoryWith } from './kustomizations.ts'
import { K, UNKNOWN } from './kustomize-setup.ts'
import { good } from './samples.ts'

/** A folder with a `kustomize` that runs this script. */
function toolWith(script: string) {
  const folder = scratch({ kustomize: `#!/bin/sh\n${script}\n` })
  chmodSync(folder.at('kustomize'), 0o755)
  return folder
}

/** Returns the message, after it has checked that no tool ran. */
async function refuse(files: Files, links: Record<string, string> = {}) {
  const tool = toolWith(': > "$0.ran"')
  const repository = repositoryWith(files, tool.at('.'))
  for (const [name, target] of Object.entries(links)) symlinkSync(target, repository.at(name))
  const { objects, said } = await repository.judge('. --render')
  expect(objects).toContain(UNKNOWN)
  expect(existsSync(tool.at('kustomize.ran'))).toBe(false)
  return said
}

export function testPaths(rows: ReturnType<typeof listLoaders>[number][]): void {
  test.each(rows)('refuses a path out of the repository in %s', async (_, text, more) => {
    expect(await refuse({ [K]: text, ...more })).toMatch(
      /outside the repository|unknown field|plugin|changes them|Helm chart/,
    )
  })
}

export function testResources(rows: [string, string][]): void {
  test.each(rows)('refuses the resource %s', async (resource, why) => {
    expect(await refuse({ [K]: `resources: ["${resource}"]` })).toContain(why)
  })
}

export function testFields(rows: [string, string, string][]): void {
  test.each(rows)('refuses %s', async (_, text, why) => {
    expect(await refuse({ [K]: text })).toContain(why)
  })
}

export function testLinks(rows: [string, string, string][]): void {
  test.each(rows)('refuses a link to %s outside', async (_, text, target) => {
    const outside = scratch({ 'a.txt': good() })
    expect(await refuse({ [K]: text }, { 'app/link': outside.at(target) })).toContain(
      'a link that leaves the repository',
    )
  })
}

export function testFailures(rows: [string, string, string][]): void {
  test.each(rows)('has no output if it %s', async (name, script, failure) => {
    const tool = toolWith(script)
    const tools = new ToolRunner({
      env: { PATH: tool.at('.'), TOKEN: 'secret' },
      signal: new AbortController().signal,
      repositories: [],
      ...(name === 'never ends' && { timeoutMs: 200 }),
    })
    const program = tools.find('kustomize') ?? ''
    const [result, used] = await tools.inFolder(
      async (folder) => [await tools.run({ program, args: [], folder }), folder] as const,
    )
    expect(result).toEqual({ failure })
    expect(() => readdirSync(used)).toThrow('ENOENT')
  })
}

export const LOADERS = listLoaders('../../outside.yaml')
