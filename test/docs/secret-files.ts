import { execFileSync } from 'node:child_process'
import { mkdtemp, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { FILE_NAMES } from '#cli/commands/webhooks/files.ts'
import { countersign } from '#test/cli/harness.ts'
import { blocksOf, commandsOf, PAGES, readPage } from './pages.ts'

/** A relative path in a command or in back quotes, whose ending says that it is a secret. */
const NAMED = /(?<=[\s`=])(?:\.\/)?\w[\w/-]*\.(?:key|token|env)(?=[\s`]|$)/gm

/** Keys of the config and of the chart end like files. */
const SETTING = /^(?:outcomes|policyBundle)\.key$/

/** A flag whose value is a file with a secret, whatever its name. */
const FLAG = /(?:--(?:token-file|tls-key|secrets-file|(?:from-)?env-file)|-keyout) (\w\S*)/g

/** The files with secrets that a command reads or writes. */
function findInCommand(command: string): string[] {
  const find = (pattern: RegExp) => [...command.matchAll(pattern)].map(([, name = '']) => name)
  const hasToken =
    /^countersign webhooks (?!.*--token-placeholder)|^kubectl get \S*webhookconf/.test(command)
  return [
    ...find(FLAG),
    ...find(/^openssl genpkey .*-out (\S+)/g),
    ...find(/--token-dir (\S+)/g).map((folder) => `${folder}/prod-eu.token`),
    ...(hasToken ? find(/ > (\S+)/g) : []),
    ...(hasToken ? find(/--out (\S+)/g) : []).flatMap((folder) =>
      FILE_NAMES.map((name) => `${folder}/${name}`),
    ),
  ]
}

function findInPage(markdown: string): string[] {
  const examples = [...markdown.matchAll(/^ *\$ (countersign .*)/gm)].map(([, line = '']) => line)
  const commands = [...blocksOf(markdown).flatMap(commandsOf), ...examples]
  const named = (markdown.match(NAMED) ?? []).filter((name) => !SETTING.test(name))
  return [...named, ...commands.flatMap(findInCommand)].map((name) => path.posix.normalize(name))
}

export const SECRETS = [...new Set(PAGES.map(readPage).flatMap(findInPage))]

export function testIgnored(rows: [options: string, before: string | undefined][]): void {
  test.each(rows)(
    'after init %s beside the .gitignore %s, Git ignores every secret',
    async (options, before) => {
      const folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
      onTestFinished(() => rm(folder, { recursive: true }))
      if (before !== undefined) await writeFile(path.join(folder, '.gitignore'), before)
      expect((await countersign(['init', folder, ...options.split(' ')])).code).toBe(0)
      const [own, others]: [string[], string[]] = [[], []]
      for (const name of await readdir(folder, { recursive: true }))
        (((await stat(path.join(folder, name))).mode & 0o777) === 0o600 ? own : others).push(name)
      // The user's own ignore file must not help.
      const env = { PATH: process.env.PATH, HOME: folder, GIT_CONFIG_NOSYSTEM: '1' }
      const git = (...args: string[]) =>
        execFileSync('git', args, { cwd: folder, env, encoding: 'utf8', stdio: 'pipe' })
      git('init')
      const secrets = [...SECRETS, ...own, 'tokens/.gitignore']
      const ignored = git('check-ignore', ...new Set([...secrets, ...others]))
      expect(ignored.trim().split('\n')).toEqual([...new Set(secrets)])
    },
  )
}
