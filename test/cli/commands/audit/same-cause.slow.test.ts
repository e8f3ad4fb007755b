import { expect, test } from 'vitest'
import { runningPod } from '#test/fakes/running.ts'
import { storedWorkload } from '#test/fakes/workloads.ts'
import { AUDIT, createDocuments } from '#test/functions/default-deny/setup.ts'
import { runs, type Setup, startAudits } from './setup.ts'

const { world, run, audit } = await startAudits()
const { signer, defaultDeny } = createDocuments(world)
const unsigned = await world.push('shop/unsigned', [])
const stranger = await world.push('stranger/miner', [])

const shop = signer('shop', 'release')
const policies = [shop, defaultDeny()]
const POD = runningPod('web', [runs(unsigned)])

test.each<[name: string, object, Setup, headings: string[], flags?: string[]]>([
  ['once for a Pod', POD, { policies }, ['shop, default-deny']],
  [
    'once for a workload without Pods',
    storedWorkload('CronJob', 'nightly', [unsigned.tagged]),
    { policies },
    ['shop, default-deny'],
  ],
  ['for each policy with --verbose', POD, { policies }, ['default-deny', 'shop'], ['--verbose']],
  [
    'for each policy if default deny also fails a stranger',
    runningPod('web', [runs(unsigned), runs(stranger)]),
    { policies },
    ['default-deny', 'shop'],
  ],
  [
    "for default deny alone if the signer's is not new",
    POD,
    { policies: [shop, defaultDeny(AUDIT)], proposed: policies },
    ['default-deny  (new)'],
  ],
])('audit prints a failure %s', async (...[, object, setup, headings, flags = []]) => {
  const { code, out } = await run([object], setup, ...flags)
  expect([code, out.match(/(?<=^ {2}fail .* policy ).*/gm)], out).toEqual([1, headings])
})

test('the JSON keeps both findings, and says which one repeats the other', async () => {
  const { workloads } = await audit([POD], { policies })
  expect(workloads[0]?.findings.map(({ policy, sameCauseAs }) => [policy, sameCauseAs])).toEqual([
    ['default-deny', ['shop']],
    ['shop', undefined],
  ])
})
