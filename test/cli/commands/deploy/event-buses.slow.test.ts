import { json } from 'node:stream/consumers'
import { expect } from 'vitest'
import { REGION } from '#test/fakes/lambda/service.ts'
import { oneIn, testVariants } from '#test/runner/variants.ts'
import { openDeployed, type Target, useRegistry } from './lambda-setup.ts'
import { listen } from './setup.ts'

useRegistry()

const toArn = (region: string, account = '111122223333') =>
  `arn:aws:events:${region}:${account}:event-bus/audit`
const SHARED = toArn('us-east-2', '444455556666')

/** Deploys a sink for which EventBridge has this answer, and returns what was asked and said. */
async function deploy(target: Target, sink: object, status = 200, error?: string) {
  const asked: string[] = []
  const url = await listen(async (request, response) => {
    const { authorization = '', 'x-amz-target': call } = request.headers
    asked.push(`${call} ${Object(await json(request)).Name} ${authorization.split('/')[2]}`)
    response.writeHead(status).end(JSON.stringify({ __type: error }))
  })
  const sinks = [{ kind: 'eventbridge', bus: 'audit', ...sink }]
  const { project } = await openDeployed(target, { config: { events: { sinks } } })
  const { said, ...rest } = await project.deploy([], { env: { AWS_ENDPOINT_URL_EVENTBRIDGE: url } })
  expect(rest, said).toEqual({ code: 0, serving: 'new new' })
  return { asked, lines: said.match(/^.*event bus.*/gm) ?? [] }
}

testVariants<[string, Target, object, string, string]>(
  [
    ["a name, in the functions' account and region", 'terraform', {}, toArn(REGION), REGION],
    [
      "a name, in the sink's region",
      'aws',
      { region: 'us-west-2' },
      toArn('us-west-2'),
      'us-west-2',
    ],
    ['an ARN, in its region', 'aws', { bus: SHARED }, SHARED, 'us-east-2'],
  ],
  oneIn(3),
)('deploy looks up the event bus of %s', async (_, target, sink, arn, region) => {
  expect(await deploy(target, sink)).toEqual({
    asked: [`AWSEvents.DescribeEventBus ${arn} ${region}`],
    lines: [],
  })
})

testVariants(
  [
    [
      'does not exist gets a warning',
      400,
      'ResourceNotFoundException',
      /^warning: .*audit does not exist .* events\.sinks\[0\]/,
    ],
    [
      'the login may not describe gets a note',
      400,
      'AccessDeniedException',
      /^note: .* was not checked: events:DescribeEventBus: answered 400 AccessDeniedException$/,
    ],
    ['cannot be looked up gets a note', 500, 'InternalException', /^note: .* was not checked/],
  ],
  oneIn(3),
)('an event bus that %s', async (_, status, error, line) => {
  const { lines } = await deploy('terraform', {}, status, error)
  expect(lines).toEqual([expect.stringMatching(line)])
})
