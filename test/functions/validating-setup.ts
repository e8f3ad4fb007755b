import { afterAll, beforeAll } from 'vitest'
import { TOKEN } from '#test/contract/deploy.ts'
import { ask } from '#test/fakes/ask.ts'
import { withoutSummaries } from '#test/fakes/denial.ts'
import { pod, review } from '#test/fakes/review.ts'
import { useHeldTimers } from '#test/fakes/timers.ts'
import { createWorld, type World } from '#test/fakes/world.ts'
import { validatingDocument } from '#test/shared/policy/documents.ts'
import { type Release, signedBy } from './stale-webhooks-setup.ts'

export let world: World
export let signed: string
export let unsigned: string
export const ONE = {
  validations: [{ expression: 'size(object.spec.containers) == 1', message: 'not one' }],
}
/** The HTTP status if it is not 200, or else what the review's response says. */
export async function post(
  { app }: Release,
  route: string,
  ...images: string[]
): Promise<string | number> {
  const body = JSON.stringify(review({ object: pod(...images) }))
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body }
  const answer = await ask(app, `https://admission.example.com/v1/prod/${TOKEN}/${route}`, init, {})
  if (answer.status !== 200) return answer.status
  const { response } = JSON.parse(await answer.text())
  return response.allowed ? 'admitted' : withoutSummaries(response.status.message)
}

export const documents = () => [signedBy(world, 'release', 'rule'), validatingDocument(ONE)]

export function useImages(): void {
  useHeldTimers()

  beforeAll(async () => {
    world = await createWorld()
    signed = (await world.push('signed', ['release'])).pinned
    unsigned = (await world.push('unsigned', [])).pinned
  })
  afterAll(() => world.close())
}
