import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { onTestFinished } from 'vitest'
import type { Io } from '#cli/common/io.ts'
import { countersign } from '#test/cli/harness.ts'
import { yamlOf } from '#test/shared/tools/apiserver/input/manifests.ts'

export type Files = Record<string, string | Uint8Array | object[]>

/** A temporary folder with these files. In a command line, `@name` is a path in it. */
export function scratch(files: Files) {
  const folder = mkdtempSync(path.join(tmpdir(), 'cs-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const at = (name: string) => path.join(folder, name)
  const write = (name: string, content: Files[string]) => {
    mkdirSync(path.dirname(at(name)), { recursive: true })
    writeFileSync(at(name), Array.isArray(content) ? yamlOf(...content) : content)
  }
  for (const [name, content] of Object.entries(files)) write(name, content)

  async function run(line: string, io: Partial<Io> = {}) {
    const args = line
      .trim()
      .split(/ +/)
      .map((word) => word.replace(/^@/, at('/')))
    const ran = await countersign(args, { env: { HOME: folder }, ...io })
    // Independent of the folder's name, and so of where lines wrap.
    const said = (ran.out + ran.err).replaceAll(at('/'), '').replaceAll(/\s+/g, ' ')
    return { ...ran, said }
  }
  return {
    at,
    write,
    run,
    read: (name: string) => readFileSync(at(name), 'utf8'),
    /** Never picks up this repository's own config. */
    simulate: (line: string, io?: Partial<Io>) =>
      run(`simulate ${line} ${/--config|--bundles/.test(line) ? '' : '--no-project'}`, io),
  }
}
