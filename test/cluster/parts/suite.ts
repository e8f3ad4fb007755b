import { afterAll, beforeAll, beforeEach, describe } from 'vitest'
import type { Namespace } from './namespace.ts'
import { type Outside, startOutside } from './outside.ts'
import { MISSING } from './programs.ts'
import type { Setup } from './project.ts'
import { type Stage, startStage } from './stage.ts'
import { Workspace } from './workspace.ts'

/** The cluster of the file that runs, and what is around it. */
export let stage: Stage
/** The images in its registry. */
export let images: Stage['images']
/** A new namespace for each test. */
export let ns: Namespace

/**
 * Tests with a cluster of their own; skipped where a program is missing. `prepare` runs before the API server starts, and gives further flags
 * for it.
 */
export function describeCluster(
  name: string,
  tests: () => void,
  prepare?: (outside: Outside) => Promise<string[]>,
): void {
  describe.skipIf(MISSING.length > 0)(name, () => {
    let workspace: Workspace
    beforeAll(async () => {
      workspace = new Workspace()
      const outside = await startOutside(workspace)
      stage = await startStage(outside, (await prepare?.(outside)) ?? [])
      images = stage.images
    })
    afterAll(() => workspace.close())
    beforeEach(async () => {
      ns = await stage.namespace()
    })
    tests()
  })
}

/** Installs Countersign for the tests of a block: with one policy, `signed`, unless the setup has others. */
export function installed(setup: () => Partial<Setup> = () => ({})): void {
  beforeAll(() => stage.install({ policies: [stage.policy('signed')], ...setup() }))
}
