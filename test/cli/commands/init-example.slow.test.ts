import { readdirSync, readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ROOT } from '#test/docs/pages.ts'
import { countersign } from '../harness.ts'
import { scratch } from './simulate/scratch.ts'

const list = (folder: string) => readdirSync(folder, { recursive: true }).sort()

test.each(readdirSync(`${ROOT}/examples`))('init --example %s copies every file', async (name) => {
  const folder = scratch({}).at('copy')
  expect(await countersign(['init', folder, '--example', name])).toMatchObject({ code: 0, err: '' })
  expect(list(folder)).toEqual(list(`${ROOT}/examples/${name}`))
})

test.each([
  ['a file that exists', 'key', 'would be overwritten'],
  ['a name that is no example', '../docs', 'Allowed choices are key,'],
  ['a flag that it would ignore', 'key --target aws', 'cannot be used with'],
])('init --example refuses %s, and writes nothing', async (_, words, says) => {
  const folder = scratch({ 'denied.yaml': 'mine' }).at('.')
  const { code, err } = await countersign(['init', folder, '--example', ...words.split(' ')])
  expect([code, list(folder)]).toEqual([2, ['denied.yaml']])
  expect(err).toContain(says)
  expect(readFileSync(`${folder}/denied.yaml`, 'utf8')).toBe('mine')
})
