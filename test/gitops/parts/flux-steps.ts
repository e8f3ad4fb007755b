import { expect } from 'vitest'
import { readBlocks } from '../../cluster/parts/guide.ts'
import type { Story } from './tool.ts'

/** Follows the lines of "Let workloads in now" for one kind. They fail where there is no such object. */
export async function suspendAndResume({ world, tool }: Story, kind: string): Promise<void> {
  const lines = readBlocks('operations.md', 'Let workloads in now', 'sh').join('').split('\n')
  const follow = (verb: string) =>
    world.follow(lines.filter((line) => line.startsWith(`flux ${verb} ${kind} `)).join('\n'))
  const readReplicas = async () => (await world.shop.get('Deployment')).spec.replicas
  const committed = await readReplicas()

  await follow('suspend')
  await world.shop.kubectl('scale deployment/web --replicas=0')
  await tool.heal()
  expect(await readReplicas()).toBe(0)
  await follow('resume')
  // With `--all`, the command does not wait for the controller.
  await expect.poll(readReplicas).toBe(committed)
}
