import { chmodSync, existsSync, readdirSync, symlinkSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { ToolRunner } from '#cli/render/tools.ts'
import { type Files, scratch } from '../simulate/scratch.ts'
import { listLoaders, repositoryWith } from './kustomizations.ts'
import { K, PATCHED, UNKNOWN } from './kustomize-setup.ts'
import { good } from './samples.ts'

/** A folder with a `kustomize` that runs this script. */
function toolWith(script: string) {
  const folder = scratch({ kustomize: `#!/bin/sh\n${script}\n` })
  chmodSync(folder.at('kustomize'), 0o755)
  return folder
}

describe('the guard', () => {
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

  test.each(listLoaders('../../outside.yaml'))(
    'refuses a path out of the repository in %s',
    async (_, text, more) => {
      expect(await refuse({ [K]: text, ...more })).toMatch(
        /outside the repository|unknown field|plugin|changes them|Helm chart/,
      )
    },
  )

  test.each([
    ['https://a.invalid/a.yaml', 'is remote'],
    ['git@a.invalid:a/b', 'is remote'],
    ['git::a.invalid/a/b', 'is remote'],
    ['GitHub.com/a/b', 'is remote'],
    ['file:///a', 'is remote'],
    ['/a.yaml', 'is an absolute path'],
    ['../.git/config', 'is in .git'],
    ['gone.yaml', 'does not exist'],
  ])('refuses the resource %s', async (resource, why) => {
    expect(await refuse({ [K]: `resources: ["${resource}"]` })).toContain(why)
  })

  test.each([
    ['an unknown field', 'imports: [a]', 'unknown field "imports"'],
    ['a plugin', 'generators: ["{ apiVersion: a/v1, kind: ksops }"]', 'plugins are not run'],
    ['damaged YAML', 'resources: [', 'cannot be read'],
    ['a chart', 'helmCharts: [{ name: a }]', 'kustomize build --enable-helm app'],
  ])('refuses %s', async (_, text, why) => {
    expect(await refuse({ [K]: text })).toContain(why)
  })

  test.each([
    ['a file', 'resources: [link]', 'a.txt'],
    ['a folder', 'resources: [link]', '.'],
    ['a folder on the way', 'secretGenerator: [{ name: a, files: [link/a.txt] }]', '.'],
  ])('refuses a link to %s outside', async (_, text, target) => {
    const outside = scratch({ 'a.txt': good() })
    expect(await refuse({ [K]: text }, { 'app/link': outside.at(target) })).toContain(
      'a link that leaves the repository',
    )
  })
})

describe('the tool', () => {
  test.each([
    ['a relative folder', () => 'bin'],
    ['a folder of the repository', (absolute: string) => absolute],
  ])('is not taken from %s', async (_, toPath) => {
    const repository = repositoryWith({ ...PATCHED, 'bin/kustomize': '#!/bin/sh\n' })
    chmodSync(repository.at('bin/kustomize'), 0o755)
    const { objects, said } = await repository.judge('app --render', toPath(repository.at('bin')))
    expect(objects).toEqual([UNKNOWN])
    expect(said).toContain('neither kustomize nor kubectl')
  })

  test.each([
    ['fails', 'echo "# Warning\nError: no match" >&2; exit 1', 'kustomize failed: no match'],
    ['never ends', 'while :; do :; done', 'kustomize did not finish within 0.2 s'],
    ['prints without end', 'exec /bin/cat /dev/zero', 'kustomize printed more than 64 MiB'],
    ['looks for a token', 'echo "token=$TOKEN." >&2; exit 1', 'kustomize failed: token=.'],
  ])('has no output if it %s', async (name, script, failure) => {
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
})
