import { expect, test } from 'vitest'
import { deploymentWith } from '#test/fakes/workloads.ts'
import { admit, podWith } from '#test/fakes/world.ts'
import { scan, scanned } from './recheck-setup.ts'
import { image, useWorld, world } from './setup.ts'

useWorld()

const AUTOGEN = { podControllers: { controllers: ['deployments'] } }
const WARNING = /^Deployment web will fail policy built from .*time passes: it is false; attest/

const READS_SECRET = "true || has(resource.Get('v1', 'secrets', 'shop', 'end').data)"

test.each([
  ['a workload is warned before its scan runs out', 25, deploymentWith, 'true', [WARNING]],
  ['a workload with a recent scan is not', 5, deploymentWith, 'true', []],
  ['a Pod is not', 25, podWith, 'true', []],
  ['a date that may come from a Secret is not told', 25, deploymentWith, READS_SECRET, []],
])('%s', async (_, seconds, create, expression, expected) => {
  const { pinned } = await scan(await image(), true)
  world.clock.now += seconds * 1000
  const policy = JSON.parse(scanned({ isDated: true, autogen: AUTOGEN }).join())
  policy.spec.validations.push({ expression })
  const engine = await world.engine([JSON.stringify(policy)])
  const { allowed, warnings } = (await admit(engine, create([pinned]))).validated
  expect([allowed, warnings]).toEqual([true, expected.map((each) => expect.stringMatching(each))])
})
