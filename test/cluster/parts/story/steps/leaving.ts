import { expect } from 'vitest'
import { readBlocks } from '../../guide.ts'
import { imagesOf } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { listFailing } from '../invariants.ts'
import { POLICY } from '../project.ts'
import type { Story } from '../story.ts'
import { locateKind, VENDORS } from '../workloads.ts'
import { VENDOR_EXCEPTION } from './arriving.ts'

/** Somebody deletes the vendors' exception, and deploys although the what-if fails. */
export async function denyTooMuch(story: Story): Promise<void> {
  story.project.remove(VENDOR_EXCEPTION)
  const whatIf = await story.whatIf()
  expect(whatIf.exitCode).toBe(1)
  story.forecasts.push({ source: 'the what-if', failing: listFailing(whatIf) })
  await story.deploy({ exempt: undefined })
}

/** Follows "A policy denies too much" in the runbook, after a workload has lost its Pod. */
export async function goBackToAudit(story: Story): Promise<void> {
  const { plane } = story.stage
  await plane.send('DELETE', `${locateKind('Pod', VENDORS)}?labelSelector=app=ingress`)
  await expect
    .poll(() => plane.api('GET', `/api/v1/namespaces/${VENDORS}/events?fieldSelector=type=Warning`))
    .toContain('not signed by the key')

  story.project.edit(POLICY, (policy) => policy.setIn(['spec', 'validationActions'], ['Audit']))
  story.ask(story.find('ingress'))
  await story.deploy({ denies: false })
  await story.replacePods(story.pick('postgres', 'web', 'report'))
}

/** Follows the guide to leaving. From then on the functions are not needed. */
export async function leave(story: Story): Promise<void> {
  const { project, functions, neighbours } = story.stage
  // The guide says that the next apply of a tag replaces a stored digest, and restarts the Pods.
  for (const each of story.workloads.filter(
    ({ kind }) => kind !== 'Database' && kind !== 'CronJob',
  ))
    if (imagesOf(await story.read(each))[0] !== each.image) story.ask(each)
  if (story.pin === 'pods') expect(story.asked).toEqual([])

  succeeded(await project.shell(readBlocks('leaving.md', 'Remove a cluster', 'sh')[0]))
  await neighbours.inForce()
  story.intent = undefined
  await Promise.all(Object.values(story.tools).map((tool) => tool.applyAgain()))
  await story.settle()

  const calls = functions.calls.length
  await story.replacePods(story.workloads)
  expect(functions.calls.slice(calls)).toEqual([])
}
