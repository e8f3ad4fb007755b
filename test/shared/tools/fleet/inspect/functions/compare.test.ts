import { expect, test } from 'vitest'
import {
  compareWithFiles,
  type Deployed,
  type Difference,
} from '#shared/tools/fleet/inspect/functions/compare.ts'

const REQUIRED = { cluster: 'prod', policySet: 'p', mode: 'enforce' }
const FILES = { ...REQUIRED, version: '1.0.0', build: 'aa', config: 'c', settings: 's', keys: 'k' }

test.each<[string, Partial<Deployed>, Difference[]]>([
  ['runs the files', {}, []],
  ['takes the caller for another cluster', { cluster: 'lab' }, ['cluster']],
  [
    'has other policies and another mode',
    { policySet: 'x', mode: 'audit' },
    ['policy-set', 'mode'],
  ],
  ['is another version', { version: '1.1.0', build: 'bb' }, ['version']],
  ['is another build', { build: 'bb' }, ['build']],
  ['has other tokens', { config: 'x', settings: 'x' }, ['access', 'settings']],
  ['has pinned other keys', { keys: 'x' }, ['pinned-keys']],
  ['has pinned no key', { keys: undefined }, ['pinned-keys']],
  ['mutates, and so reports no keys', { phase: 'mutate', keys: undefined }, []],
  ['reports neither cluster nor build', { cluster: undefined, build: undefined }, []],
  [
    'reports no mode and no settings',
    { mode: undefined, settings: undefined },
    ['mode', 'settings'],
  ],
])('the differences of a function that %s', (_, change, expected) => {
  expect(compareWithFiles({ ...FILES, phase: 'validate', ...change }, FILES)).toEqual(expected)
})

test('a field that the files leave out is not compared', () => {
  expect(compareWithFiles({ ...FILES, phase: 'validate' }, REQUIRED)).toEqual([])
})
