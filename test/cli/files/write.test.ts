import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { planText, redoIfChanged } from '#cli/files/edit.ts'
import { readText, readTextIfThere } from '#cli/files/read.ts'
import { ChangedFileError, type NewContent, writeWhole } from '#cli/files/write.ts'

let folder: string

beforeEach(() => {
  folder = fs.mkdtempSync(path.join(tmpdir(), 'countersign-'))
  fs.writeFileSync(at('a.yaml'), 'old')
})

afterEach(() => fs.rmSync(folder, { recursive: true }))

const at = (name: string) => path.join(folder, name)
const read = (name: string) => fs.readFileSync(at(name), 'utf8')
const modeOf = (name: string) => fs.statSync(at(name)).mode & 0o777
const list = () => fs.readdirSync(folder).sort()
const write = (name: string, more: Partial<NewContent> = {}) =>
  writeWhole([{ file: at(name), content: 'new', ...more }])

test.each<[string, string, NewContent['replaces']]>([
  ['other text', 'a.yaml', 'older'],
  ['other bytes', 'a.yaml', Buffer.from('older')],
  ['a file where there was none', 'a.yaml', null],
  ['a file that has gone', 'gone.yaml', ''],
])('no file is written if the command finds %s', async (_, name, replaces) => {
  const files = [
    { file: at('new/first'), content: 'new' },
    { file: at(name), content: 'new', replaces },
  ]
  await expect(writeWhole(files)).rejects.toThrow(ChangedFileError)
  expect([list(), read('a.yaml')]).toEqual([['a.yaml'], 'old'])
})

test.each([
  ['a byte order mark', Buffer.from('\uFEFFold'), 'old'],
  ['UTF-16', Buffer.from('\uFEFFold', 'utf16le'), 'old'],
  ['Latin-1', Buffer.from('öld', 'latin1'), '\uFFFDld'],
])('an optional file with %s is read, and is not taken for changed', async (_, bytes, text) => {
  fs.writeFileSync(at('a.yaml'), bytes)
  expect(await readTextIfThere(at('a.yaml'))).toBe(text)
  await write('a.yaml', { replaces: text })
  expect(read('a.yaml')).toBe('new')
})

test('content that fails halfway leaves the file as it was', async () => {
  function* content() {
    yield 'half'
    throw new Error('interrupted')
  }
  await expect(write('a.yaml', { content: content() })).rejects.toThrow(/^interrupted$/)
  expect([list(), read('a.yaml')]).toEqual([['a.yaml'], 'old'])
})

test('edits at the same time are all kept', async () => {
  const append = (more: string) =>
    redoIfChanged(async () => {
      const before = await readText(at('a.yaml'), 'CONFIG_INVALID')
      await writeWhole([await planText(before, `${before.text} ${more}`)])
    })
  await Promise.all(['a', 'b', 'c'].map(append))
  expect(read('a.yaml').split(' ').sort()).toEqual(['a', 'b', 'c', 'old'])
  expect(list()).toEqual(['a.yaml'])
})

test('the lock of a killed command is taken over', async () => {
  fs.mkdirSync(at('.countersign-lock'))
  fs.utimesSync(at('.countersign-lock'), 1, 1)
  await write('a.yaml', { replaces: 'old' })
  expect([list(), read('a.yaml')]).toEqual([['a.yaml'], 'new'])
})

test.each([
  ['a file', 'a.yaml', 'a.yaml'],
  ['nothing', 'b.yaml', 'b.yaml'],
  ['a place above a linked folder', 'short/../b.yaml', 'sub/b.yaml'],
])('a link to %s stays, and its target is written', async (_, target, written) => {
  fs.mkdirSync(at('sub/deep'), { recursive: true })
  fs.symlinkSync('sub/deep', at('short'))
  fs.symlinkSync(target, at('link'))
  await write('link')
  expect([fs.readlinkSync(at('link')), read(written)]).toEqual([target, 'new'])
})

test('a loop of links is refused', async () => {
  fs.symlinkSync('link', at('link'))
  await expect(write('link')).rejects.toThrow('too many levels of symbolic links')
})

test.each([
  ['keeps its mode', 0o640, undefined, 0o640],
  ['gets the mode of a secret', 0o644, 0o600, 0o600],
])('a file %s, and its copy is private and ignored by Git', async (_, before, mode, after) => {
  fs.chmodSync(at('a.yaml'), before)
  const copies: unknown[] = []
  function* content() {
    yield 'secret'
    copies.push(...list().flatMap((name) => (name === 'a.yaml' ? [] : [name, modeOf(name)])))
  }
  await write('a.yaml', { content: content(), mode })
  expect(copies).toEqual([expect.stringMatching(/\.token\..*\.tmp$/), 0o600])
  expect(modeOf('a.yaml')).toBe(after)
})

test('a file with the longest name is written', async () => {
  await write('x'.repeat(255), { replaces: null })
  expect(read('x'.repeat(255))).toBe('new')
})

test('a pipe is written into', async () => {
  execFileSync('mkfifo', [at('pipe')])
  const [text] = await Promise.all([readFile(at('pipe'), 'utf8'), write('pipe')])
  expect([text, fs.statSync(at('pipe')).isFIFO()]).toEqual(['new', true])
})

test('a link to an open descriptor adds to what that has got', async () => {
  const descriptor = fs.openSync(at('a.yaml'), 'a')
  fs.symlinkSync(`/dev/fd/${descriptor}`, at('link'))
  await write('link')
  fs.writeSync(descriptor, ' more')
  fs.closeSync(descriptor)
  expect(read('a.yaml')).toBe('oldnew more')
})
