import { chmodSync, existsSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { helpTexts } from '#test/docs/help.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { countersign } from '../harness.ts'
import { type Files, scratch } from './simulate/scratch.ts'

/** Enters `at` in a folder with these files. */
function enter(files: Files, at: string) {
  const folder = scratch({ [`${at}/.keep`]: '', ...files })
  const before = process.cwd()
  process.chdir(folder.at(at))
  onTestFinished(() => process.chdir(before))
  return folder
}

/** A config that is refused by name, which shows that it was the one read. */
const BROKEN = 'clusters: 5\n'
const broken = (...names: string[]) => Object.fromEntries(names.map((name) => [name, BROKEN]))
const TOKENS = ['tokens', 'new', '--cluster', 'a']
const NONE = 'no countersign.yaml or infra/countersign.yaml found in this folder or its parents'

test.each<[string, string[], string, string, string?]>([
  ['the one here', ['countersign.yaml'], '.', 'countersign.yaml'],
  ['that of a checkout', ['infra/countersign.yaml'], '.', 'infra/countersign.yaml'],
  [
    'that of a checkout before the other',
    ['countersign.yaml', 'infra/countersign.yaml'],
    '.',
    'infra/countersign.yaml',
    'using infra/countersign.yaml, not countersign.yaml',
  ],
  [
    'one at the root of the repository',
    ['.git/HEAD', 'infra/countersign.yaml'],
    'a/b',
    '../../infra/countersign.yaml',
    'using ../../infra/countersign.yaml',
  ],
  [
    'the nearer of two',
    ['infra/countersign.yaml', 'a/countersign.yaml'],
    'a/b',
    '../countersign.yaml',
    'using ../countersign.yaml',
  ],
])('without --config, %s is read', async (_, names, at, read, note) => {
  enter(broken(...names), at)
  const { err } = await countersign(TOKENS)
  expect(err).toContain(`\n  ${read}:1:`)
  expect(/^countersign tokens new: (using .*)/.exec(err)?.[1]).toBe(note)
})

test.each([
  ['the root of a repository', 'a/.git/HEAD'],
  ['the root of a worktree', 'a/.git'],
])('the search ends at %s', async (_, marker) => {
  enter(broken('countersign.yaml', marker), 'a/b')
  expect(await countersign(TOKENS)).toMatchObject({ code: 2, err: expect.stringContaining(NONE) })
})

test('the search ends at the home folder', async () => {
  const folder = enter(broken('countersign.yaml'), 'a/b')
  expect((await countersign(TOKENS, { env: { HOME: folder.at('a') } })).err).toContain(NONE)
})

test('a config that any user could have put above is not read', async () => {
  const folder = enter(broken('countersign.yaml'), 'a/b')
  chmodSync(folder.at('.'), 0o1777)
  expect((await countersign(TOKENS)).err).toContain(NONE)
})

test.each([
  ['goes before the search', 'x.yaml', [], 'using x.yaml, from COUNTERSIGN_CONFIG'],
  ['gives way to --config', 'x.yaml', ['--config', 'y.yaml'], '\n  y.yaml:1:'],
  ['counts as unset if it is empty', '', [], '\n  countersign.yaml:1:'],
  ['is not passed over if its file is missing', 'z.yaml', [], 'COUNTERSIGN_CONFIG names z.yaml'],
])('the variable %s', async (_, COUNTERSIGN_CONFIG, args, says) => {
  enter(broken('countersign.yaml', 'x.yaml', 'y.yaml'), '.')
  const { err } = await countersign([...TOKENS, ...args], { env: { COUNTERSIGN_CONFIG } })
  expect(err).toContain(says)
})

const MAP = { 'a/map.yaml': 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\n' }

testVariants(
  [
    ['lint', true],
    ['trust --offline --check', true],
    ['scan map.yaml', true],
    ['scan map.yaml --no-project', false],
    ['simulate -f map.yaml', true],
    ['simulate -f map.yaml --no-project', false],
    ['verify 127.0.0.1:1/api', true],
    ['verify 127.0.0.1:1/api --key none.pub', false],
  ],
  oneIn(3),
)('`%s` reads the config above: %s', async (line, isRead) => {
  enter({ ...broken('countersign.yaml'), ...MAP }, 'a')
  const { out, err } = await countersign(line.split(' '))
  expect(`${out}${err}`.includes('../countersign.yaml:1:')).toBe(isRead)
})

test('from a subfolder, what is built goes to the project unless --out says otherwise', async () => {
  const folder = enter({}, 'a')
  await countersign(['init', '..', '--local-key', '--endpoint', 'https://localhost:8443'])
  const { code, err } = await countersign(['build'])
  expect(code, err).toBe(0)
  expect([existsSync(folder.at('dist')), existsSync('dist')]).toEqual([true, false])
  await countersign(['build', '--out', 'dist'])
  expect(existsSync('dist')).toBe(true)
}, 120_000)

test('every --config says where its default comes from', async () => {
  const having = (await helpTexts()).filter(([, help]) => /^ {2}--config /m.test(help))
  expect(having).not.toEqual([])
  const silent = having.filter(([, help]) => !help.includes('$COUNTERSIGN_CONFIG'))
  expect(silent.map(([name]) => name)).toEqual([])
})
