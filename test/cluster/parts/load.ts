import { setTimeout as sleep } from 'node:timers/promises'
import { expect, vi } from 'vitest'
import { type Workload, workload } from './objects.ts'
import { UNSIGNED } from './policies.ts'
import { images, ns, stage } from './suite.ts'

const CLIENTS = 2
const PAUSE_MS = 100
/** Ends the load of a step that hangs. */
const MAX_ROUNDS = 5000

type Step = () => Promise<unknown>

/** Creates the object as a dry run, and gives `admitted` or the refusal. */
export function tryCreating(kind: Workload, image: string): Promise<string> {
  const object = workload(kind, image, { name: 'load' })
  return stage.plane
    .api('POST', `${ns.pathOf(kind)}?dryRun=All`, object)
    .then(() => 'admitted', String)
}

/** Takes the steps while clients ask for signed and unsigned Pods, during each step and after it, and expects no wrong verdict at any time. */
export function underLoad(...steps: Step[]): Promise<void> {
  return whileAsking(steps, async () => {
    const [signed, unsigned] = await Promise.all([
      tryCreating('Pod', images.signed.tag),
      tryCreating('Pod', images.unsigned.tag),
    ])
    return [
      ...(signed === 'admitted' ? [] : [`signed: ${signed}`]),
      ...(unsigned.includes(UNSIGNED) ? [] : [`unsigned: ${unsigned}`]),
    ]
  })
}

/** The same with other questions. `ask` gives the wrong verdicts of one round. */
export async function whileAsking(
  steps: readonly Step[],
  ask: () => Promise<string[]>,
): Promise<void> {
  const wrong = new Set<string>()
  let rounds = 0
  let isOver = false
  const clients = Array.from({ length: CLIENTS }, async () => {
    for (; !isOver && rounds < MAX_ROUNDS; rounds++) {
      for (const verdict of await ask()) wrong.add(verdict)
      await sleep(PAUSE_MS)
    }
  })
  try {
    for (const step of steps) {
      await step()
      // As many rounds as there are clients may have begun before the step ended.
      const enough = rounds + 2 * CLIENTS
      await vi.waitUntil(() => rounds >= enough, 60_000)
    }
  } finally {
    isOver = true
    await Promise.all(clients)
  }
  expect(wrong.size, [...wrong].join('\n')).toBe(0)
}
