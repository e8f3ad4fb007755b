import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { HOUR_MS } from '#shared/tools/fleet/verified-list/role.ts'
import { FULL_ONLY } from '#test/runner/full.ts'
import { AGE, IS_RECENT, useScannedProject } from './time-setup.ts'

const project = await useScannedProject()
const { world, host, shop, defaultDeny, openCluster, pod, web, scannedPod } = project

test(
  "under the example's policy, a scan is listed for six of its seven days",
  FULL_ONLY,
  async () => {
    const scanned = parse(readFileSync('examples/pipeline/policies/scanned.yaml', 'utf8'))
    scanned.spec.matchImageReferences = [{ glob: `${host}/shop/*` }]
    scanned.spec.attestors[0].cosign.key.data = world.keys.other
    const cluster = openCluster([await scannedPod(0), await scannedPod(143), await scannedPod(145)])
    const exempt = project.exemptingAllOf([`${host}/shop/x`], ['scanned'])
    const { comeBack } = await cluster.deploy([shop(), defaultDeny(), scanned, exempt])
    expect(await comeBack()).toEqual([true, true, false])
  },
)

test.each([
  ['with the time added twice', `(${AGE}) + (${AGE}) < duration('96h')`, 1],
  ['if it gets too old before its entry expires', IS_RECENT, 40],
])('%s, a scan passes and is not listed', async (_, check, hours) => {
  const documents = project.requiring(check)
  const { run, comeBack } = await openCluster([await scannedPod(hours)]).deploy(documents)
  expect([await run(), await comeBack()]).toEqual([[true], [false]])
})

test('a match condition that reads the time needs the functions', async () => {
  const matchConditions = [
    {
      name: 'begun',
      expression: `time.now() > timestamp('${new Date(world.clock.now - HOUR_MS).toISOString()}')`,
    },
  ]
  const { run, comeBack } = await openCluster([pod(web.pinned)]).deploy([shop({ matchConditions })])
  expect([await run(), await comeBack()]).toEqual([[true], [false]])
})
