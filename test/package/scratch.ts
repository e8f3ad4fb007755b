import { execFile, spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, inject } from 'vitest'
import { AWS_ENV, type Result, succeeded } from '#test/cluster/parts/workspace.ts'
import { blocksOf, ROOT, readPage } from '#test/docs/pages.ts'

/** What would tie a program to the npm script, repository or CI job that runs the tests. */
const OUTER = /^(npm_(?!config_(registry|cache))|GIT_|GITHUB_|VITEST)/
const ENV = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OUTER.test(name))),
  ...AWS_ENV,
  NO_COLOR: '1',
  GIT_CONFIG_GLOBAL: '/dev/null',
  // Git's maintenance runs in the background, and would write into a folder that is being removed.
  GIT_CONFIG_PARAMETERS: "'maintenance.auto=false' 'gc.auto=0'",
  GIT_AUTHOR_NAME: 'Test',
  GIT_AUTHOR_EMAIL: 'test@example.com',
  GIT_COMMITTER_NAME: 'Test',
  GIT_COMMITTER_EMAIL: 'test@example.com',
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
}

/** A folder to run programs in. Unlike a `Workspace`, it keeps the user's settings, which npm needs. */
export class Scratch {
  readonly folder: string

  constructor(parent: string, prefix: string) {
    this.folder = mkdtempSync(path.join(parent, prefix))
  }

  path(name: string): string {
    return path.resolve(this.folder, name)
  }

  /** Null removes a file. */
  write(files: Record<string, string | null>): this {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(path.dirname(this.path(name)), { recursive: true })
      if (text === null) rmSync(this.path(name))
      else writeFileSync(this.path(name), text)
    }
    return this
  }

  run(program: string, args: readonly string[], env: Record<string, string> = {}): Result {
    const { status, stdout, stderr, error } = spawnSync(program, args, {
      cwd: this.folder,
      env: { ...ENV, ...env },
      encoding: 'utf8',
      timeout: 600_000,
    })
    if (error)
      throw new Error(`cannot run ${program}, see docs/development/testing.md`, { cause: error })
    return { code: status, stdout, stderr }
  }

  /** Like `run`, for a program that calls a server in this process. */
  start(program: string, args: readonly string[], env: Record<string, string>): Promise<Result> {
    return new Promise((resolve) => {
      const options = { cwd: this.folder, env: { ...ENV, ...env }, timeout: 600_000 }
      const child = execFile(program, args, options, (_, stdout, stderr) =>
        resolve({ code: child.exitCode, stdout, stderr }),
      )
    })
  }

  /** The output of a command that has to succeed. */
  output(program: string, ...args: string[]): string {
    return succeeded(this.run(program, args)).stdout.trim()
  }
}

/** A folder that lasts as long as the test file. */
export function scratch(prefix = 'countersign-'): Scratch {
  const made = new Scratch(tmpdir(), prefix)
  afterAll(() => rmSync(made.folder, { recursive: true, force: true }))
  return made
}

/** Copies what a commit of the working tree would hold: no dependencies, and nothing built. */
export function copySources(to: Scratch): void {
  const listed = to.output('git', '-C', ROOT, 'ls-files', '-zco', '--exclude-standard')
  for (const name of listed.split('\0'))
    if (name && existsSync(path.join(ROOT, name))) cpSync(path.join(ROOT, name), to.path(name))
}

declare module 'vitest' {
  interface ProvidedContext {
    packedFile: string
  }
}

/** Copies the file that the suite's global setup made with `npm pack`, and returns its name. */
export function copyPackedFile(to: Scratch): string {
  const name = path.basename(inject('packedFile'))
  cpSync(inject('packedFile'), to.path(name))
  return name
}

export function installPackage(project: Scratch): void {
  const tarball = copyPackedFile(project)
  project.write({ 'package.json': '{"type": "module"}' }).output('npm', 'install', `./${tarball}`)
}

/** The examples of the module's page as one program, and the lines that they say it prints. */
export function moduleExamples(): { program: string; printed: string[] } {
  const blocks = blocksOf(readPage('docs/reference/module.md')).filter(
    ({ language }) => language === 'js',
  )
  const program = blocks.map(({ text }) => text).join('\n')
  return { program, printed: [...program.match(/(?<=\/\/ → ).*/g)!] }
}

/** The example under a heading of the page about CI. */
export function recipe(heading: string): string {
  return blocksOf(readPage('docs/guides/scan-in-ci.md')).find((block) => block.heading === heading)!
    .text
}
