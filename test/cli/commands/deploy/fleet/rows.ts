import { expect } from 'vitest'
import { firstOfEach, testVariants } from '#test/runner/variants.ts'
import { DEPLOY_SAYS } from '#test/sentences/deploy.ts'
import type { Workload } from './cluster.ts'
import type { ClusterFiles, Files } from './files.ts'
import { type Fleet, openFleet } from './fleet.ts'

export const WEB: Workload = { name: 'web', image: 'both' }

export interface Scenario {
  before?: Files
  after: Files
  workloads?: Workload[]
  /** Runs after the first files were deployed and synced. */
  prepare?: (fleet: Fleet) => unknown
  isForced?: boolean
}

export type Row = [name: string, scenario: Scenario, code: number, said: RegExp]

/** Each row deploys twice, so only a full run has them all. Every run has the first row for each exit code. */
export function testRows(rows: Row[]): void {
  const isMain = firstOfEach<Row>(([, , code]) => code)
  testVariants(rows, isMain)('%s', async (_, scenario, code, said) => {
    const { before = {}, after, workloads = [WEB], prepare, isForced } = scenario
    const fleet = await openFleet(before, { east: workloads, west: [WEB] })
    await prepare?.(fleet)
    await fleet.edit(after)
    expect(await fleet.deploy({ ...(isForced && { isForced }) })).toEqual({
      code,
      hasMoved: code === 0,
      said: expect.stringMatching(said),
    })
  })
}

export const east = (files: ClusterFiles): Files => ({ clusters: { east: files } })
export const change = (changes: object) => (fleet: Fleet) =>
  Object.assign(fleet.clusters.east!, changes)
export const expireLogin = change({ refuse: () => 401 })
export const forbid = (text: string) =>
  change({ refuse: (path: string) => (path.includes(text) ? 403 : undefined) })
export const makeStatic = change({ isStatic: true })
export const DEPLOYED = new RegExp(`${DEPLOY_SAYS.deployed}\\.`)
