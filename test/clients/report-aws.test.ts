// @module-tag full
import { afterAll, beforeAll, describe, expect } from 'vitest'
import { streamOf } from '#test/cli/commands/report-logs.ts'
import { countersign } from '#test/cli/harness.ts'
import { isMissing } from '#test/cluster/parts/programs.ts'
import { succeeded, Workspace } from '#test/cluster/parts/workspace.ts'
import { eventWith } from '#test/fakes/sink.ts'
import { testVariants } from '#test/runner/variants.ts'
import { serveMoto } from './parts/moto.ts'

const GROUP = '/aws/lambda/countersign-prod-validate'
const STREAM = '2026/11/30/[$LATEST]0a1b'

const EVENTS = ['api', 'cart', 'web'].map((name) =>
  eventWith({
    uid: name,
    resource: { ...eventWith().resource, name },
    status: 'fail',
    action: 'deny',
    verdict: 'deny',
    message: `${name}: café "}{" \\ 😀\n\tis not signed`,
  }),
)

/** As Lambda logs them, between lines of its own. */
const MESSAGES = EVENTS.flatMap((event) => [
  `START RequestId: ${event.uid} Version: $LATEST\n`,
  `${JSON.stringify({ level: 'warn', ...event })}\n`,
  `REPORT RequestId: ${event.uid}\tDuration: 1.20 ms\t\n`,
])

describe.skipIf(['aws', 'moto_server'].some(isMissing))('report on what the AWS CLI prints', () => {
  let workspace: Workspace
  let url: string

  async function logs(line: string): Promise<string> {
    const args = ['--endpoint-url', url, 'logs', ...line.split(' ')]
    return succeeded(await workspace.run('aws', args, { env: { LANG: 'C.UTF-8' } })).stdout
  }

  const report = (log: string) =>
    countersign(['report', '-o', 'json', '--fail-on', 'error'], { input: streamOf(log) })

  beforeAll(async () => {
    workspace = new Workspace()
    url = await serveMoto(workspace)
    const start = Date.now() - 60_000
    const events = MESSAGES.map((message, at) => ({ timestamp: start + at, message }))
    workspace.write('events.json', events)
    const stream = `--log-group-name ${GROUP} --log-stream-name ${STREAM}`
    await logs(`create-log-group --log-group-name ${GROUP}`)
    await logs(`create-log-stream ${stream}`)
    await logs(`put-log-events ${stream} --log-events file://events.json`)
  })
  afterAll(() => workspace.close())

  const FILTER = `filter-log-events --log-group-name ${GROUP}`

  testVariants(
    [
      FILTER,
      `${FILTER} --query events[].message`,
      `${FILTER} --output text`,
      `get-log-events --log-group-name ${GROUP} --log-stream-name ${STREAM}`,
      `tail ${GROUP} --since 1d`,
      `tail ${GROUP} --since 1d --format json`,
    ],
    (line, at) => at === 0 || line.endsWith('--since 1d'),
  )('has every event of logs %s', async (line) => {
    const { code, out, err } = await report(await logs(line))
    expect([code, err]).toEqual([0, ''])
    expect(JSON.parse(out).results).toMatchObject(EVENTS)
  })

  testVariants([
    `${FILTER} --max-items 4`,
    `${FILTER} --max-items 4 --output text`,
    `${FILTER} --limit 4`,
  ])('fails --fail-on where pages are left after logs %s', async (line) => {
    const { code, err } = await report(await logs(line))
    expect([code, err]).toEqual([2, expect.stringContaining('NextToken')])
  })
})
