import { expect, onTestFinished, test } from 'vitest'
import { Workspace } from '#test/cluster/parts/workspace.ts'
import { startLambda } from '#test/contract/runtimes/lambda.ts'
import { createClock } from './clock.ts'

const DAY_MS = 86_400_000

/** The product keeps `Date.now` in variables as it loads, so this function does too. */
const FUNCTION = `
const { now } = Date
const startedAt = now()
const days = (ms) => Math.round((ms - startedAt) / ${DAY_MS})
export const handler = () => ({
  kept: days(now()),
  constructed: days(new Date().getTime()),
  given: new Date(5).getTime(),
  isDate: new Date() instanceof Date,
})`

test('a running instance sees its clock move, and dates that it names stay', async () => {
  const workspace = new Workspace()
  onTestFinished(() => workspace.close())
  const entry = workspace.write('index.mjs', FUNCTION)
  const clock = createClock({ entry, frontDoor: 'function-url' })
  const instance = await startLambda(clock.options)
  workspace.onClose(instance.close)
  for (const days of [0, 3]) {
    clock.setAhead(days * DAY_MS)
    expect(await instance.invoke({})).toEqual({
      status: 'result',
      result: { kept: days, constructed: days, given: 5, isDate: true },
    })
  }
})
