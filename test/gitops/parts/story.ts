import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { workload } from '../../cluster/parts/objects.ts'
import { Workspace } from '../../cluster/parts/workspace.ts'
import { canRun } from './programs.ts'
import type { StartTool, Tool } from './tool.ts'
import { startWorld, type World } from './world.ts'

export interface Story {
  world: World
  tool: Tool
}

export interface Telling {
  /** What the tool consists of. The story is skipped without them. */
  programs: readonly string[]
  start: StartTool
  /** Adds tests after the last step. `story` has its members once they run. */
  epilogue?: (story: Story) => void
}

/** Tells the story to one tool, on a cluster of its own. The steps build on each other. */
export function tellStory(name: string, { programs, start, epilogue }: Telling): void {
  describe.skipIf(!canRun(programs))(name, () => {
    const story = {} as Story
    let workspace: Workspace
    beforeAll(async () => {
      workspace = new Workspace()
      story.world = await startWorld(workspace)
      story.tool = await start(story.world)
    })
    afterAll(() => workspace.close())

    test('a signed release is applied', async () => {
      const web = workload('Deployment', story.world.stage.images.signed.tag)
      expect(await story.tool.release([web])).toMatchObject({ isApplied: true })
    })
    epilogue?.(story)
  })
}
