import { expect, vi } from 'vitest'
import type { ControllerRun } from '#functions/fleet/run-record.ts'
import type { Lambda } from '#test/contract/runtimes/lambda.ts'
import type { Story } from '../story/story.ts'
import { record, waitUntilInForce } from './project.ts'

export const getController = ({ stage }: Story): Lambda => stage.functions.get('controller')

/** Invokes a deployed controller as its schedule does, and returns the log line of that run. */
export async function runController(story: Story, controller = getController(story)) {
  const earlier = controller.lines.length
  await controller.invoke({ cluster: 'prod-eu' })
  // The line may arrive after the answer.
  const line = await vi.waitUntil(
    () => controller.lines.slice(earlier).find((each) => each.includes('"event":"controller"')),
    60_000,
  )
  const { _aws, ...run }: ControllerRun & { _aws?: unknown; version: string } = JSON.parse(line)
  record(`The controller has run: ${JSON.stringify(run)}`)
  await waitUntilInForce(story)
  return run
}

/** The controller has the project's version, is not paused, and finds nothing to do or to report. */
export async function expectControllerAtRest(story: Story): Promise<void> {
  const { version } = JSON.parse(story.project.read('node_modules/countersign/package.json'))
  expect.soft(await runController(story)).toMatchObject({
    version,
    errors: [],
    functions: 'current',
    sync: { outcome: 'unchanged', isPaused: false },
    audit: { findings: 0, unknown: 0 },
  })
}
