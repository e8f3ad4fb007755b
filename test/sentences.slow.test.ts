import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'

// The tables in sentences/ hold those of our sentences that a test on a real part has to match,
// because no code or JSON member tells the causes apart. A quick test of the message uses the same
// entry, so a reworded message fails there first, and is corrected in one place.

const QUICK = ['cli', 'functions', 'shared']
const REAL_PARTS = ['clients', 'cluster', 'node']

function readFolders(folders: readonly string[]): string {
  const files = folders.flatMap((name) => {
    const folder = path.join(import.meta.dirname, name)
    const names = readdirSync(folder, { withFileTypes: true })
    return names.flatMap((each) => {
      if (each.isDirectory())
        return each.name === 'node_modules' ? [] : readFolders([`${name}/${each.name}`])
      return each.name.endsWith('.ts') ? readFileSync(path.join(folder, each.name), 'utf8') : []
    })
  })
  return files.join('\n')
}

const listUsed = (folders: readonly string[]) =>
  new Set(readFolders(folders).match(/\w+_SAYS\.\w+/g))

test('a sentence that a test on a real part matches has a quick test too', () => {
  const [real, quick] = [listUsed(REAL_PARTS), listUsed(QUICK)]
  expect(real.size).toBeGreaterThan(100)
  expect([...real].filter((name) => !quick.has(name))).toEqual([])
})
