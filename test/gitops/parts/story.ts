import { afterAll, beforeAll, describe, test } from 'vitest'
import { Workspace } from '../../cluster/parts/workspace.ts'
import { canRun } from './programs.ts'
import { outliveOutage, releaseSigned, releaseUnsigned, undoHandEdits } from './story-releases.ts'
import {
  goBackToAudit,
  handOver,
  removeWebhooks,
  rotateToken,
  takeBack,
  turnOnList,
} from './story-webhooks.ts'
import type { StartTool, Story } from './tool.ts'
import { startWorld } from './world.ts'

export type { Story }

export interface Telling {
  /** What the tool consists of. The story is skipped without them. */
  programs: readonly string[]
  start: StartTool
  /**
   * Adds the tool's own tests. They run while the webhooks come from Git, deny and use the verified
   * list, and they have to leave them so. `story` has its members by then.
   */
  epilogue?: (story: Story) => void
}

/** Tells the story to one tool, on a cluster of its own. The steps build on each other. */
export function tellStory(name: string, { programs, start, epilogue }: Telling): void {
  describe.skipIf(!canRun(programs))(name, () => {
    const story = {} as Story
    const step = (title: string, take: (story: Story) => Promise<void>) =>
      test(title, () => take(story))
    let workspace: Workspace
    beforeAll(async () => {
      workspace = new Workspace()
      story.world = await startWorld(workspace)
      story.tool = await start(story.world)
    })
    afterAll(() => workspace.close())

    step('a signed release runs pinned, and comparing it changes nothing', releaseSigned)
    step("an unsigned release is denied, and the tool's status says why", releaseUnsigned)
    step('self-healing undoes an image and a digest that were set by hand', undoHandEdits)
    step('the webhooks that sync has written are handed over to Git', handOver)
    step('going back to Audit through Git leaves nothing that blocks in an outage', goBackToAudit)
    step('a new token reaches the webhooks through the tool', rotateToken)
    step('the verified list is turned on through Git', turnOnList)
    step('an outage stops only the new release, until the steps after an outage', outliveOutage)
    epilogue?.(story)
    step('sync takes the webhooks back, and can remove one again', takeBack)
    step("the guide's command removes the webhooks", removeWebhooks)
  })
}
