import { setImmediate } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { ServerLog } from '#cli/commands/serve/log.ts'
import { MAX_LOG_BACKLOG_CHARS } from '#shared/limits/server.ts'
import { recordsOf } from '#test/fakes/served.ts'

test('a log that nobody reads drops lines, and says how many', async () => {
  let out = ''
  let resume = () => {}
  const stalled = new Promise<void>((resolve) => {
    resume = resolve
  })
  const output = new ServerLog({
    out: (text) => {
      out += text
    },
    drained: () => stalled,
  })
  output.log({ event: 'first' })
  await setImmediate()
  output.log({ event: 'large', text: 'x'.repeat(MAX_LOG_BACKLOG_CHARS) })
  output.write('{}\n{}\n')
  resume()
  await setImmediate()
  expect(recordsOf(out).map(({ event, dropped }) => dropped ?? event)).toEqual([
    'first',
    'large',
    2,
  ])
})
