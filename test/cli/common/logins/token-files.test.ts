import { execFileSync } from 'node:child_process'
import { mkdir, mkdtemp, readdir, readFile, rm, stat, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { readSavedTokens, removeTokens, saveToken } from '#cli/common/logins/token-files.ts'
import { confirm } from '#cli/common/output/confirm.ts'
import { recorder } from '#test/cli/harness.ts'

let folder: string
let config: string

beforeEach(async () => {
  folder = await mkdtemp(path.join(tmpdir(), 'countersign-'))
  config = path.join(folder, 'countersign.yaml')
})

afterEach(() => rm(folder, { recursive: true }))

const at = (name: string) => path.join(folder, name)
const git = (...args: string[]) => execFileSync('git', args, { cwd: folder, stdio: 'pipe' })
const saved = async (name: string) =>
  (await readSavedTokens(config, name, expect.unreachable)).map(({ token }) => token)

describe('saved tokens', () => {
  test('a token is saved beside the config, for its owner alone', async () => {
    await mkdir(at('tokens'))
    await writeFile(at('tokens/east.token'), 'one', { mode: 0o644 })
    expect(await saveToken(config, 'east', 'two')).toBe(at('tokens/east.token'))
    expect(await readFile(at('tokens/east.token'), 'utf8')).toBe('two\n')
    const files = await readSavedTokens(config, 'east', expect.unreachable)
    const modes = await Promise.all(files.map(async ({ file }) => (await stat(file)).mode & 0o777))
    expect(modes).toEqual([0o600, 0o600])
  })

  test('a replaced token is kept, and the file of an earlier init is found last', async () => {
    await writeFile(at('east.token'), 'first\n')
    for (const token of ['one', 'two', 'two']) await saveToken(config, 'east', token)
    await saveToken(config, 'east.b', 'other')
    expect(await saved('east')).toEqual(['two', 'one', 'first'])
  })

  test.each([
    ['no .gitignore', undefined, []],
    ['a .gitignore without a last line break', 'build', ['tokens/.gitignore']],
    ['a .gitignore in UTF-16', Buffer.from('\uFEFF*.token\n', 'utf16le'), ['tokens/.gitignore']],
    ['a .gitignore that takes tokens back in', '*.token\n!east*\n', ['tokens/.gitignore']],
  ])("Git ignores tokens in the user's own folder with %s", async (_, ignored, more) => {
    git('init')
    await mkdir(at('tokens'))
    await writeFile(at('tokens/colours.json'), '{}')
    if (ignored !== undefined) await writeFile(at('tokens/.gitignore'), ignored)
    for (const token of ['one', 'two']) await saveToken(config, 'east', token)
    const files = String(git('ls-files', '--others', '--exclude-standard'))
      .trim()
      .split('\n')
    expect(files).toEqual([...more, 'tokens/colours.json'])
  })

  test('nothing is saved where .gitignore is a link, which Git does not follow', async () => {
    await mkdir(at('tokens'))
    await symlink('../rules', at('tokens/.gitignore'))
    await expect(saveToken(config, 'east', 'one')).rejects.toThrow('Git would not ignore')
    expect(await readdir(at('tokens'))).toEqual(['.gitignore'])
  })

  test('all tokens of a cluster are removed, and those of other clusters stay', async () => {
    await writeFile(at('east.token'), 'first\n')
    for (const token of ['one', 'two']) await saveToken(config, 'east', token)
    await saveToken(config, 'west', 'one')
    await removeTokens(config, 'east')
    expect([await saved('east'), await saved('west')]).toEqual([[], ['one']])
  })
})

test.each([
  ['y', true],
  [' YES ', true],
  ['', false],
  ['yesterday', false],
  [undefined, undefined],
])('confirm takes the answer %j as %s', async (answer, expected) => {
  const { io } = recorder({ ask: answer === undefined ? undefined : async () => answer })
  expect(await confirm(io, 'Go on?')).toBe(expected)
})

test.each([
  ['follows a rotation, and adds no token', ['one', 'two'], ['two', 'one']],
  ['causes no warning once tokens/ is deleted', [], []],
])('a stored link NAME.token %s', async (_, tokens, expected) => {
  await symlink('tokens/east.token', at('east.token'))
  for (const token of tokens) await saveToken(config, 'east', token)
  expect(await saved('east')).toEqual(expected)
  await removeTokens(config, 'east')
  expect(await readdir(folder)).not.toContain('east.token')
})
