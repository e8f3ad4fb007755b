import { expect, test } from 'vitest'
import { importsOf, sources } from '#test/architecture/imports.ts'
import { manifests } from './manifests.ts'

test('every library that the product imports is declared', async () => {
  const files = (await Promise.all(['shared', 'functions', 'cli'].map(sources))).flat()
  const imported = (await Promise.all(files.map(importsOf))).flat().map(({ to }) => to)
  const libraries = imported.filter(
    (to) => !/^((shared|functions|cli)\/|\w+:|package\.json$)/.test(to),
  )
  expect(libraries).toContain('hono')
  expect(libraries.filter((name) => !(name in manifests[0].devDependencies))).toEqual([])
})
