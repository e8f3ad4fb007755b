import { expect } from 'vitest'
import type { Story } from '../story/story.ts'
import { succeeded } from '../workspace.ts'
import { uploadBundle, waitForBundle } from './bundle.ts'
import { expectControllerAtRest, getController, runController } from './controller.ts'
import { DEPLOY, replacePackedFile, run, waitUntilInForce } from './project.ts'

/**
 * Runs commands of the manual, and does what its text says beside them. The controller's schedule may
 * fall at any moment, so it runs after each command that changes the functions, the bundle or the webhooks.
 * The runbook goes on as soon as the store serves a bundle, and the other pages wait for the functions.
 * Returns what the commands have printed.
 */
export async function follow(
  story: Story,
  commands: readonly string[],
  { waitsForBundle = true } = {},
): Promise<string> {
  let printed = ''
  async function expectPaused(command: string, controller = getController(story)) {
    const { sync, errors } = await runController(story, controller)
    const message = `the controller after ${command}: ${errors}`
    expect.soft(sync?.outcome, message).toBe('paused')
  }

  for (const command of commands) {
    const earlier = getController(story)
    const publishes = command.startsWith('countersign bundle')
    if (command.startsWith('npm install')) await replacePackedFile(story)
    const { stdout, stderr } = succeeded(await run(story, command))
    printed += stdout + stderr
    await waitUntilInForce(story)
    if (publishes) uploadBundle(story)
    // The controller's alias may move later than those of the functions.
    if (command === DEPLOY) await expectPaused(command, earlier)
    if (publishes || command === DEPLOY || command === 'countersign sync')
      await expectPaused(command)
    if (publishes && waitsForBundle) await waitForBundle(story)
    if (command.endsWith('paused-')) await expectControllerAtRest(story)
  }
  return printed
}
