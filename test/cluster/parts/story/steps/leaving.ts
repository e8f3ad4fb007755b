import { expect } from 'vitest'
import { readBlocks } from '../../guide.ts'
import { imagesOf } from '../../objects.ts'
import { succeeded } from '../../workspace.ts'
import { checkToolsApplyAgain } from '../invariants.ts'
import type { Story } from '../story.ts'

/** Follows the guide to leaving. From then on the functions are not needed. */
export async function leave(story: Story): Promise<void> {
  const { project, functions, neighbours } = story.stage
  // The guide says that the next apply of a tag replaces a stored digest, and restarts the Pods.
  for (const each of story.workloads.filter(
    ({ kind }) => kind !== 'Database' && kind !== 'CronJob',
  ))
    if (imagesOf(await story.read(each))[0] !== each.image) story.ask(each)

  // The GitOps tool may start a Pod as soon as the first webhook is gone.
  story.intent = undefined
  succeeded(await project.shell(readBlocks('leaving.md', 'Remove a cluster', 'sh')[0]))
  await neighbours.inForce()
  const left = await story.stage.plane.kubectl(
    'get clusterroles,mutatingadmissionpolicies,mutatingadmissionpolicybindings -o name',
  )
  expect.soft(succeeded(left).stdout, 'what is left behind').not.toContain('countersign')
  await checkToolsApplyAgain(story)
  await story.settle()

  const calls = functions.calls.length
  await story.replacePods(story.workloads)
  expect(functions.calls.slice(calls)).toEqual([])
}
