import { expect } from 'vitest'
import { readSection } from '../guide.ts'
import type { Story } from '../story/story.ts'
import { uploadBundle, waitForBundle } from './bundle.ts'
import { expectControllerAtRest, getController, runController } from './controller.ts'
import { DEPLOY, replacePackedFile, runAll, waitUntilInForce } from './project.ts'

interface Options {
  /** The outcomes that the controller's sync may have between the commands. */
  outcome?: RegExp
  /** The runbook goes on as soon as the store serves a bundle, and the other pages wait for the functions. */
  waitsForBundle?: boolean
}

/**
 * Runs commands of the manual, and does what its text says beside them. The controller's schedule may
 * fall at any moment, so it runs after each command that changes the functions, the bundle or the webhooks.
 */
export async function follow(
  story: Story,
  commands: readonly string[],
  { outcome = /^paused$/, waitsForBundle = true }: Options = {},
): Promise<void> {
  async function expectOutcome(command: string, controller = getController(story)) {
    const run = await runController(story, controller)
    const message = `the controller after ${command}: ${JSON.stringify(run)}`
    expect.soft(run.sync?.outcome ?? 'none', message).toMatch(outcome)
  }

  for (const command of commands) {
    const earlier = getController(story)
    const publishes = command.startsWith('countersign bundle')
    if (command.startsWith('npm install')) await replacePackedFile(story)
    await runAll(story, command)
    await waitUntilInForce(story)
    if (publishes) uploadBundle(story)
    // The controller's alias may move later than those of the functions.
    if (command === DEPLOY) await expectOutcome(command, earlier)
    if (publishes || command === DEPLOY || command === 'countersign sync')
      await expectOutcome(command)
    if (publishes && waitsForBundle) await waitForBundle(story)
    if (command.endsWith('paused-')) await expectControllerAtRest(story)
  }
}

/** The commands in the text of a numbered step to the new defaults. */
export function listDefaultsCommands(step: number): string[] {
  const lines = readSection('upgrading.md', 'Change to the new defaults').split('\n')
  const text = lines.find((line) => line.startsWith(`${step}. `)) ?? ''
  const commands = text.match(/(?<=`)(countersign|npm) [^`]+/g)
  if (commands === null) throw new Error(`step ${step} to the new defaults has no command`)
  return commands
}
