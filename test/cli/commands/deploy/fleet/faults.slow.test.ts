import { describe, expect, onTestFinished, test } from 'vitest'
import type { InjectedFailure } from '#cli/emulators/registry/failures.ts'
import type { Files } from './files.ts'
import { type Fleet, openFleet } from './fleet.ts'
import { useRegistries, world } from './registries.ts'
import { type Row, type Scenario, testRows, WEB } from './rows.ts'

useRegistries()

describe('a fault that passes excuses nothing', () => {
  const removed: Omit<Scenario, 'prepare'> = {
    after: { keys: ['other'] },
    workloads: [{ name: 'old', image: 'old' }],
  }
  /** Runs the serving version's calls inside `during`, until the new version is published. */
  const disturb =
    (during: (call: () => Promise<unknown>) => Promise<unknown>) => (fleet: Fleet) => {
      const serving = fleet.getServing()
      const { invoke } = serving
      serving.invoke = (...call) =>
        fleet.account.lambda.versions.length === 1 ? during(() => invoke(...call)) : invoke(...call)
    }
  const failRegistry = (failure: InjectedFailure) => (call: () => Promise<unknown>) =>
    call().finally(world.registry.failures.add(failure))
  testRows([
    [
      'if the serving version has crashed',
      { ...removed, prepare: disturb(() => Promise.reject(new Error('crash'))) },
      2,
      /the serving version was down when the check began.* answers again/,
    ],
    [
      'if its registry was throttled',
      { ...removed, prepare: disturb(failRegistry({ kind: 'status', status: 429 })) },
      1,
      /denies Deployment shop\/old, which the serving version may admit/,
    ],
  ])
})

describe('an emergency passes without --force, while the registry and a login are down', () => {
  const ENDED = '2020-01-01T00:00:00Z'
  const prepare = (fleet: Fleet) => {
    onTestFinished(world.registry.failures.add({ kind: 'down' }))
    Object.assign(fleet.clusters.west!, { refuse: () => 401 })
  }
  const clusters = { east: {}, west: {} }
  const said = /does not answer the functions.*Deployed/s
  const toRow = (name: string, after: Files, before: Files = {}): Row => [
    name,
    { before: { clusters, ...before }, after: { clusters, ...after }, prepare },
    0,
    said,
  ]
  testRows([
    toRow('with a new exception', { exempt: { unsigned: true } }),
    toRow(
      'with an exception that is extended',
      { exempt: { unsigned: '2999-01-01T00:00:00Z' } },
      { exempt: { unsigned: ENDED } },
    ),
    toRow('with a policy that goes back to Audit', { action: 'Audit' }),
    toRow('with clusters that go back to auditing', {
      clusters: { east: { mode: 'audit' }, west: { mode: 'audit' } },
    }),
  ])
})

test.each([
  ['a new exception', { exempt: { unsigned: true } }, 0, 'warning'],
  ['a removed key', { keys: ['other'] }, 2, 'error'],
] satisfies [string, Files, number, string][])(
  'a workload that the new version has not evaluated is named after %s',
  async (_, files, code, label) => {
    const fleet = await openFleet({}, { east: [{ ...WEB, kind: 'CronJob', isLocked: true }] })
    const build = await fleet.edit(files)
    const { invoke } = build
    build.invoke = (...call) =>
      JSON.stringify(call).includes('shop/both')
        ? Promise.reject(new Error('crash'))
        : invoke(...call)
    expect(await fleet.deploy()).toMatchObject({
      code,
      said: expect.stringContaining(
        `${label}: east: the new version has not evaluated CronJob shop/web`,
      ),
    })
  },
)

test('--force never accepts a version that cannot use its key', async () => {
  const fleet = await openFleet({}, { east: [WEB] })
  await fleet.edit({ env: { SEAL: '' } })
  const { said, ...result } = await fleet.deploy({ isForced: true })
  expect(result).toEqual({ code: 1, hasMoved: false })
  expect(said).not.toContain('--force')
})
