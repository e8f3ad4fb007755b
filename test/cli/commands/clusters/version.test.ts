import { expect, test } from 'vitest'
import { warnOfOldVersion } from '#cli/commands/clusters/add/describe.ts'

test.each(['1.30', '1.34'])('a cluster with Kubernetes %s is told what it cannot do', (version) => {
  expect(warnOfOldVersion(version)).toEqual([
    expect.stringContaining(
      `Kubernetes ${version} cannot load static webhooks, and lacks newer CEL`,
    ),
  ])
})

test.each(['1.35', '1.37', '1.45'])('a cluster with Kubernetes %s gets no warning', (version) => {
  expect(warnOfOldVersion(version)).toEqual([])
})

test('a cluster that is too old for every other command is refused', () => {
  expect(() => warnOfOldVersion('1.29')).toThrow('the oldest supported version is 1.30')
})
