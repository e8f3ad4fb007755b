import { afterAll, beforeAll, beforeEach, describe } from 'vitest'
import type { Namespace } from './namespace.ts'
import { type Outside, startOutside } from './outside.ts'
import { MISSING } from './programs.ts'
import type { Setup } from './project.ts'
import { type Borrowed, borrowControlPlane } from './shared-plane.ts'
import { joinStage, type Stage, startStage } from './stage.ts'
import { Workspace } from './workspace.ts'

/** The cluster of the file that runs, and what is around it. */
export let stage: Stage
/** The images in its registry. */
export let images: Stage['images']
/** A new namespace for each test. */
export let ns: Namespace

/**
 * Tests that have a cluster to themselves; skipped where a program is missing. Its control plane may have served an earlier file, unless there
 * is a `prepare`. That runs before the API server starts, and gives further flags for it.
 */
export function describeCluster(
  name: string,
  tests: () => void,
  prepare?: (outside: Outside) => Promise<string[]>,
): void {
  describe.skipIf(MISSING.length > 0)(name, () => {
    let workspace: Workspace
    let borrowed: Borrowed | undefined
    beforeAll(async () => {
      workspace = new Workspace()
      if (prepare === undefined) {
        borrowed = await borrowControlPlane(workspace)
        stage = await joinStage(await startOutside(workspace, borrowed.tls), borrowed.plane)
      } else {
        const outside = await startOutside(workspace)
        stage = await startStage(outside, await prepare(outside))
      }
      images = stage.images
    })
    afterAll(async () => {
      await workspace.close()
      await borrowed?.giveBack()
    })
    beforeEach(async () => {
      ns = await stage.namespace()
    })
    tests()
  })
}

/** The setup of tests about the digests in templates. */
export const PINNING_WORKLOADS = { cluster: { pin: 'workloads' } }

/** Installs Countersign for the tests of a block: with one policy, `signed`, unless the setup has others. */
export function installed(setup: () => Partial<Setup> = () => ({})): void {
  beforeAll(() => stage.install({ policies: [stage.policy('signed')], ...setup() }))
}
