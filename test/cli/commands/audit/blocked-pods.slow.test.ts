import { expect, test } from 'vitest'
import { printedBlock } from '#test/fakes/block.ts'
import { runningPod, storedNamespace } from '#test/fakes/running.ts'
import { createDocuments } from '#test/functions/default-deny/setup.ts'
import { runs, startAudits } from './setup.ts'

const { world, run } = await startAudits()
const { signer, defaultDeny } = createDocuments(world)
const [bad, good] = [await world.push('tools/bad', []), await world.push('tools/good', [])]
const policies = [signer('shop', 'release'), printedBlock([bad.digest], [bad.reference])]
const runningAs = (image: string, namespace = 'shop') => [
  storedNamespace(namespace),
  runningPod('cache', [[image, `${bad.reference}@${bad.digest}`]], { namespace }),
]

test.each<[string, object[]]>([
  ['by its tag', runningAs(bad.tagged)],
  ['by a tag that is deleted', runningAs(`${bad.reference}:gone`)],
  ['under another name', runningAs(good.tagged)],
  ['under another digest', runningAs(good.pinned)],
  ['in a namespace that the webhooks leave out', runningAs(bad.tagged, 'kube-system')],
])('a Pod that runs a blocked digest %s fails, and gets no exception', async (_, objects) => {
  const { code, out } = await run(objects, { policies })
  expect([code, out]).toEqual([1, expect.stringContaining('it runs the blocked digest')])
  expect(out).toContain('1 running image: 1 failing')
  const date = new Date(Date.now() + 30 * 24 * 60 * 60 * 1000).toISOString().slice(0, 10)
  const closed = { policies: [...policies, defaultDeny()] }
  const printed = await run(objects, closed, '--print-exceptions', '--expires', date)
  expect([printed.code, printed.out]).toEqual([1, ''])
})

test('another digest passes', async () => {
  expect((await run([runningPod('cache', [runs(good)])], { policies })).code).toBe(0)
})

test('a tag of its repository is unknown if the node reports no digest', async () => {
  const pod = runningPod('cache', [[bad.tagged, '']])
  expect((await run([pod], { policies })).code).toBe(2)
})

const GONE = `${world.registry.host}/shop/gone`

test.each([
  ['1 by itself', ['0'], 1],
  ['2 beside another image that is unknown', ['0', '1'], 2],
])('a blocked image that its signer has deleted gives %s', async (_, digits, exitCode) => {
  const pod = runningPod(
    'web',
    digits.map((each) => [`${GONE}:${each}`, `${GONE}@sha256:${each.repeat(64)}`]),
  )
  const own = [signer('shop', 'release'), printedBlock([`sha256:${'0'.repeat(64)}`])]
  const { code, out } = await run([pod], { policies: own })
  expect([code, out]).toEqual([exitCode, expect.stringContaining('it runs the blocked digest')])
})
