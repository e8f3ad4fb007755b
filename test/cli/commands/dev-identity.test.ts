import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { loadIdentity } from '#cli/commands/dev/identity.ts'

test.each([
  ['a new folder is ignored whole', undefined, '*\n'],
  ["a user's .gitignore keeps its rules", 'mine', 'mine\n/dev.json\n'],
  ['a rule in Latin-1 keeps its bytes', 'Entwürfe\n', 'Entwürfe\n/dev.json\n'],
  ['Git does not read a rule in UTF-16', '\xff\xfe*\0', '\xff\xfe*\0\n/dev.json\n'],
])('the keys of dev stay out of Git: %s', async (_, before, after) => {
  await using folder = await mkdtempDisposable(path.join(tmpdir(), 'countersign-'))
  const file = path.join(folder.path, '.gitignore')
  if (before !== undefined) await writeFile(file, before, 'latin1')
  await loadIdentity(folder.path, ['localhost'])
  expect(await readFile(file, 'latin1')).toBe(after)
})
