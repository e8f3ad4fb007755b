import { setTimeout as sleep } from 'node:timers/promises'
import { expect, vi } from 'vitest'
import { pod } from './objects.ts'
import { UNSIGNED } from './policies.ts'
import { images, ns, stage } from './suite.ts'

const CLIENTS = 2
const PAUSE_MS = 100
/** Ends the load of a step that hangs. */
const MAX_ROUNDS = 5000

/** Takes the steps while clients ask for signed and unsigned Pods, during each step and after it, and expects no wrong verdict at any time. */
export async function underLoad(...steps: (() => Promise<unknown>)[]): Promise<void> {
  const url = `${ns.pathOf('Pod')}?dryRun=All`
  const ask = (image: string) =>
    stage.plane.api('POST', url, pod(image)).then(() => 'admitted', String)
  const wrong = new Set<string>()
  let rounds = 0
  let isOver = false
  const clients = Array.from({ length: CLIENTS }, async () => {
    for (; !isOver && rounds < MAX_ROUNDS; rounds++) {
      const [signed, unsigned] = await Promise.all([
        ask(images.signed.tag),
        ask(images.unsigned.tag),
      ])
      if (signed !== 'admitted') wrong.add(`signed: ${signed}`)
      if (!unsigned.includes(UNSIGNED)) wrong.add(`unsigned: ${unsigned}`)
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
